/* SPDX-License-Identifier: MIT */
/* Reads what the hosts and their servers have. Changes nothing. */
#include <string.h>

#include "lib/base/text.h"
#include "lib/data/json.h"
#include "lib/os/container.h"
#include "lib/os/host_lookup.h"
#include "lib/pg/pg_production.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/deploy/database/plan.h"
#include "orchestrator/discovery/node_access.h"

/* A rule's options may hold a password, and only Ordeal's own roles show their verifier. */
static const char server_query[] =
    "SELECT json_build_object("
    "'in_recovery', pg_is_in_recovery(),"
    "'system', (SELECT system_identifier::text FROM pg_control_system()),"
    "'delay_ms', (SELECT setting::int FROM pg_settings WHERE name = 'recovery_min_apply_delay'),"
    "'production', " PG_PRODUCTION_DATABASE ","
    "'tls', current_setting('ssl')::bool,"
    "'socket', trim(split_part(current_setting('unix_socket_directories'), ',', 1), ' \"'),"
    "'hba_file', current_setting('hba_file'),"
    "'hba', (SELECT json_agg(json_build_object('type', type, 'database', database,"
    "  'user_name', user_name, 'address', address, 'netmask', netmask, 'auth_method', auth_method,"
    "  'clientcert', options::text ~ 'clientcert=')) FROM pg_hba_file_rules WHERE error IS NULL),"
    "'hba_error', (SELECT min(line_number) FROM " HBA_INVALID_ROWS "),"
    "'roles', (SELECT json_object_agg(rolname, json_build_object('superuser', rolsuper,"
    "  'deployed', deployed, 'verifier', CASE WHEN deployed THEN rolpassword END))"
    "  FROM pg_authid, coalesce(shobj_description(oid, 'pg_authid') = '" DATABASE_MARK "', false)"
    "  AS deployed),"
    "'databases', (SELECT json_object_agg(datname, json_build_object('deployed',"
    "  datname = '" DATABASE_UNFINISHED "'"
    "  OR shobj_description(oid, 'pg_database') = '" DATABASE_MARK "',"
    "  'granted', datacl IS NOT NULL AND (SELECT rolsuper FROM pg_roles WHERE oid = datdba)))"
    "  FROM pg_database),"
    "'conninfo', current_setting('primary_conninfo'),"
    "'receives', EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming'),"
    "'senders', (SELECT json_object_agg(usename, count) FROM (SELECT usename, count(*)"
    "  FROM pg_stat_replication WHERE usename IS NOT NULL GROUP BY 1) AS senders),"
    "'standbys', (SELECT jsonb_object_agg(usename, application_name) FROM pg_stat_replication"
    "  WHERE state IN ('streaming', 'catchup') AND usename IS NOT NULL))";

static void read_accounts(struct database_plan *plan)
{
    const struct topology *topology = plan->topology;
    const struct topology_credential *workload = &topology->database.workload;

    plan->accounts[ACCOUNT_SUPERUSER] =
        (struct account){.user = topology->database.superuser.user,
                         .file = topology->database.superuser.password_file};
    plan->accounts[ACCOUNT_WORKLOAD] =
        (struct account){.user = workload->user, .file = workload->password_file};
    plan->accounts[ACCOUNT_REPLICATION] =
        (struct account){.user = topology->database.replication_user,
                         .file = topology->database.replication_password_file};
    plan->accounts[ACCOUNT_API] =
        (struct account){.user = topology->ha.api.user, .file = topology->ha.api.password_file};
    plan->database = workload->database != NULL ? workload->database : "postgres";
}

/* The records come first in the output. */
static void read_line(const struct database_plan *plan, struct database_host *host,
                      const char *line)
{
    const char *record = text_after_word(line, "record"), *file = text_after_word(line, "file");

    if (record != NULL)
        list_add(host->records, record);
    if (file == NULL || file[0] < '0' || file[0] >= '0' + ACCOUNT_COUNT || file[1] != ' ')
        return;
    size_t kind = (size_t) (file[0] - '0');
    bool recorded = json_lists(host->records,
                               arena_printf(plan->arena, "password %s", plan->accounts[kind].file));
    host->files[kind] = (struct password_file){.origin = recorded ? ORIGIN_DEPLOY : ORIGIN_OTHER,
                                               .found = file + 2};
}

static void read_files(struct database_plan *plan)
{
    struct remote_command *commands = hosts_commands(plan);
    const char *paths = "";

    for (const struct account *at = plan->accounts; at < plan->accounts + ACCOUNT_COUNT; at++)
        paths = arena_printf(plan->arena, "%s%s\n", paths, at->file != NULL ? at->file : "");
    for (size_t i = 0; i < plan->count; i++)
        commands[i] = host_files(plan, "inspect", NULL, paths);
    hosts_run(plan, commands, "could not read the password files");
    for (size_t i = 0; i < plan->count; i++) {
        char *rest = site_host_ok(plan->hosts[i].site)
                         ? arena_strdup(plan->arena, commands[i].output)
                         : NULL;
        while (rest != NULL)
            read_line(plan, &plan->hosts[i], strsep(&rest, "\n"));
    }
}

/* Undeploy only needs the right paths. */
static void check_containers(struct database_plan *plan, bool deploys)
{
    const struct topology *topology = plan->topology;
    const struct container_claim claim = {
        topology->database.data, topology->database.container_data, topology->ha.manager,
        (int) topology->database.port, (int) topology->ha.api.port};
    struct remote_command *commands = hosts_commands(plan);

    for (size_t i = 0; i < plan->count; i++)
        if (host_is(&plan->hosts[i], ROLE_DATABASE))
            commands[i].script = container_check_script(plan->arena, &claim);
    hosts_run(plan, commands, "could not look for a container");
    for (size_t i = 0; i < plan->count; i++) {
        struct error error = {0};

        if (host_is(&plan->hosts[i], ROLE_DATABASE) &&
            container_check_result(commands[i].output, &error) != STATUS_OK &&
            (deploys || error.code == STATUS_INVALID))
            host_fail(&plan->hosts[i], &error, NULL);
    }
}

static void read_servers(struct database_plan *plan, bool needs_servers)
{
    struct remote_command *commands = hosts_commands(plan);

    for (size_t i = 0; i < plan->count; i++)
        if (host_is(&plan->hosts[i], ROLE_DATABASE))
            commands[i] = host_sql(plan, NULL, server_query);
    hosts_run(plan, commands, NULL);
    for (size_t i = 0; i < plan->count; i++) {
        struct database_host *host = &plan->hosts[i];
        struct error error = {0};

        if (!host_is(host, ROLE_DATABASE) ||
            node_json(plan->arena, &commands[i], &host->server, &error) == STATUS_OK)
            continue;
        if (error.code == STATUS_NOT_FOUND)
            error_hint(
                &error,
                "Bring it back, or correct database.data in the topology. " HINT_FORMER_PRIMARY);
        if (needs_servers)
            host_fail(host, &error, NULL);
        else
            host->server_error = error;
    }
}

struct database_plan *survey_cluster(struct site *site, bool needs_servers)
{
    struct database_plan *plan = arena_alloc(site->arena, sizeof *plan);

    *plan = (struct database_plan){.arena = site->arena,
                                   .topology = site->topology,
                                   .count = site->count,
                                   .rules = json_own(site->arena, json_array())};
    plan->hosts = arena_array(plan->arena, plan->count, sizeof *plan->hosts);
    for (size_t i = 0; i < plan->count; i++)
        plan->hosts[i] = (struct database_host){.site = &site->hosts[i],
                                                .name = site->hosts[i].node->name,
                                                .records = json_own(plan->arena, json_array())};
    read_accounts(plan);
    read_files(plan);
    check_containers(plan, needs_servers);
    read_servers(plan, needs_servers);
    return plan;
}

static enum status no_primary(const struct database_plan *plan, struct error *err)
{
    error_set(err, STATUS_NOT_FOUND, "none of the database nodes that answered runs the primary");
    FOR_EACH_HOST (plan, host)
        if (host->server_error.code != STATUS_OK)
            error_detail(err, "%s: %s", host->name, host->server_error.message);
    error_hint(err, "Run the command again when the primary is running and its host is reachable.");
    return STATUS_NOT_FOUND;
}

static enum status check_member(const struct database_host *primary,
                                const struct database_host *host, struct error *err)
{
    if (!json_equal(json_object_get(primary->server, "system"),
                    json_object_get(host->server, "system")))
        return error_set(err, STATUS_CONFLICT,
                         "%s and %s belong to different clusters: their system identifiers differ",
                         primary->name, host->name);
    if (host != primary && !json_flag(host->server, "in_recovery", true))
        return error_set(err, STATUS_CONFLICT, "both %s and %s run as the primary", primary->name,
                         host->name);
    return STATUS_OK;
}

enum status survey_primary(struct database_plan *plan, struct error *err)
{
    enum status status = STATUS_OK;

    FOR_EACH_HOST (plan, host)
        if (plan->primary == NULL && host_serves(host) &&
            !json_flag(host->server, "in_recovery", true))
            plan->primary = host;
    if (plan->primary == NULL)
        return no_primary(plan, err);
    FOR_EACH_HOST (plan, host)
        if (status == STATUS_OK && host_serves(host))
            status = check_member(plan->primary, host, err);
    return status;
}

/* A host may know its own name as a loopback address, so another's answer is better then. */
static void take_addresses(struct database_plan *plan, char *lines)
{
    for (size_t i = 0; i < plan->count && lines != NULL; i++) {
        const char *address = strsep(&lines, "\n"), **known = &plan->hosts[i].address;

        if (host_is_numeric(address) && (*known == NULL || host_is_loopback(*known)))
            *known = address;
    }
}

void survey_addresses(struct database_plan *plan)
{
    struct remote_command *commands = hosts_commands(plan);
    const char *names = "";

    FOR_EACH_HOST (plan, host) {
        const char *address = host->site->node->address;

        host->address = host_is_numeric(address) ? address : NULL;
        names = arena_printf(plan->arena, "%s%s\n", names, address);
    }
    for (size_t i = 0; i < plan->count; i++)
        if (host_serves(&plan->hosts[i]))
            commands[i] = host_files(plan, "resolve", NULL, names);
    hosts_run(plan, commands, "could not resolve the nodes' names");
    for (size_t i = 0; i < plan->count; i++)
        if (host_serves(&plan->hosts[i]))
            take_addresses(plan, arena_strdup(plan->arena, commands[i].output));
}
