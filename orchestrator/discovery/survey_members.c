/* SPDX-License-Identifier: MIT */
/* What a member's PostgreSQL and HA manager say about themselves and about the other members. */
#include <inttypes.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/data/json.h"
#include "lib/data/list.h"
#include "lib/os/container.h"
#include "lib/os/owner.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/discovery/node_access.h"
#include "orchestrator/discovery/survey_state.h"

/* Logical subscribers have a database, and backups and pg_receivewal replay nothing. */
static const char state_sql[] =
    "SELECT json_build_object("
    " 'primary', NOT pg_is_in_recovery(),"
    " 'system_identifier', (SELECT system_identifier::text FROM pg_control_system()),"
    " 'data_bytes', (SELECT sum(pg_database_size(oid))::bigint FROM pg_database"
    "   WHERE NOT pg_is_in_recovery() AND has_database_privilege(oid, 'CONNECT')),"
    " 'settings', (SELECT json_object_agg(name, reset_val) FROM pg_settings WHERE name IN ("
    "   'cluster_name', 'listen_addresses', 'synchronous_standby_names', 'synchronous_commit',"
    "   'archive_mode', 'archive_command', 'archive_library')),"
    " 'conninfo_name', btrim(substring(current_setting('primary_conninfo')"
    "   FROM '(?:^|[\\s?&])application_name\\s*=\\s*(''[^'']*''|[^\\s&]+)'), ''''),"
    " 'idle_slots', (SELECT json_agg(slot_name) FROM pg_replication_slots"
    "   WHERE slot_type = 'physical' AND NOT active),"
    " 'upstream', (SELECT sender_host FROM pg_stat_wal_receiver),"
    " 'standbys', (SELECT json_agg(json_build_object('name', r.application_name,"
    "     'host', coalesce(host(r.client_addr), '127.0.0.1')) ORDER BY r.client_addr)"
    "   FROM pg_stat_replication r JOIN pg_stat_activity a USING (pid)"
    "   WHERE a.datid IS NULL AND r.replay_lsn IS NOT NULL));";

void survey_add_peer(struct survey *survey, const struct peer *peer)
{
    *LIST_ADD(survey->arena, survey->peers) = *peer;
}

/* ---- which server ---- */

static const char *list_servers(struct arena *arena, const struct found_host *host)
{
    struct texts list = {0};

    for (size_t i = 0; i < host->servers.count; i++)
        texts_include(arena, &list,
                      arena_printf(arena, "port %" PRId64 " in %s", host->servers.items[i].port,
                                   host->servers.items[i].data));
    return texts_join(arena, list, ", ");
}

static enum status no_server(const struct found_host *host, struct error *err)
{
    if (texts_has(host->daemons, "contained-postgres")) {
        error_set(err, STATUS_UNSUPPORTED,
                  "PostgreSQL on %s has a PID namespace of its own, but is not in a container",
                  host->destination);
        error_hint(err, CONTAINER_URL_HINT);
    } else {
        error_set(err, STATUS_NOT_FOUND, "PostgreSQL is not running on %s", host->destination);
        error_hint(err, "Ordeal tests only healthy clusters, so bring it back and run this command "
                        "again. " HINT_FORMER_PRIMARY);
    }
    return err->code;
}

/* Other software, such as for monitoring, may bring a server in a container of its own. */
static int rank_of(const struct found_server *server)
{
    return server->container_data == NULL ? 2 : server->manager_file != NULL;
}

static enum status choose_server(struct survey *survey, struct found_host *host, struct error *err)
{
    const struct found_cluster *cluster = survey->cluster;
    int64_t port = cluster->count > 0 ? cluster->hosts[0]->server->port : survey->request->port;

    if (host->servers.count == 0)
        return no_server(host, err);
    size_t on_host = 0;
    bool managed_container = false; /* the check of containers refuses a second one */
    for (size_t i = 0; i < host->servers.count; i++) {
        const struct found_server *server = &host->servers.items[i];

        on_host += server->container_data == NULL;
        managed_container |= server->container_data != NULL && server->manager_file != NULL;
        if ((port == 0 || server->port == port) &&
            (host->server == NULL || rank_of(server) >= rank_of(host->server)))
            host->server = server;
    }
    if (host->server != NULL && (port != 0 || on_host + managed_container <= 1))
        return STATUS_OK;
    if (port == 0)
        error_set(err, STATUS_INVALID, "several PostgreSQL servers run on %s", host->destination);
    else
        error_set(err, STATUS_NOT_FOUND, "no PostgreSQL server runs on port %" PRId64 " of %s",
                  port, host->destination);
    error_detail(err, "found %s", list_servers(survey->arena, host));
    error_hint(err, cluster->count == 0 ? "Choose one with --port."
                                        : "All members must be running, and use the same port.");
    return err->code;
}

static enum status refuse_client(const struct found_host *client, struct error *err)
{
    error_set(err, STATUS_INVALID, "the client %s is a member of the cluster", client->destination);
    error_hint(err, "The record of acknowledged commits must survive faults on the database "
                    "hosts. Name another host with --client.");
    return STATUS_INVALID;
}

static enum status refuse_mixture(const struct found_host *first, const struct found_host *host,
                                  struct error *err)
{
    bool on_host = host->server->container_data == NULL;

    if (on_host == (first->server->container_data == NULL))
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED,
              "%s: a member on the host among members in containers (%s) is not supported",
              (on_host ? host : first)->destination, (on_host ? first : host)->destination);
    error_hint(err, CONTAINER_URL_HINT);
    return STATUS_UNSUPPORTED;
}

enum status survey_add_member(struct survey *survey, struct found_host **host, struct error *err)
{
    struct found_cluster *cluster = survey->cluster;

    for (size_t i = 0; i < survey->client_count; i++)
        if (text_equals(survey->clients[i]->identity, (*host)->identity))
            return refuse_client(survey->clients[i], err);
    for (size_t i = 0; i < cluster->count; i++)
        if (text_equals(cluster->hosts[i]->identity, (*host)->identity)) {
            *host = cluster->hosts[i];
            return STATUS_OK;
        }
    if (cluster->count + survey->client_count == FOUND_HOSTS_MAX)
        return error_set(err, STATUS_UNSUPPORTED, "a topology can have at most %d nodes",
                         FOUND_HOSTS_MAX);
    TRY(choose_server(survey, *host, err));
    if (cluster->count > 0)
        TRY(refuse_mixture(cluster->hosts[0], *host, err));
    cluster->hosts[cluster->count++] = *host;
    return STATUS_OK;
}

/* ---- containers ---- */

/* Before the container is entered, its manager is unknown, and taken to be a supported one. */
static enum status check_container(struct survey *survey, const struct found_host *host,
                                   bool entered, struct error *err)
{
    const struct found_server *server = host->server;
    struct container_claim claim = {server->data, server->container_data,
                                    entered ? NULL : managers[0]->name, (int) server->port, 0};

    if (server->container_data == NULL)
        return STATUS_OK;
    if (host->manager != NULL) {
        claim.manager = host->manager->kind->name;
        claim.api_port = (int) host->manager->api.port;
    }
    struct remote_command command = {.remote = host->remote,
                                     .script = container_check_script(survey->arena, &claim)};
    if (remote_run(survey->arena, &command, err) != STATUS_OK ||
        container_check_result(command.output, err) != STATUS_OK)
        return error_context(err, "%s", host->destination);
    return STATUS_OK;
}

/* The agent reads the API's TLS files on the host. */
static void find_api_files(struct arena *arena, const struct found_host *host,
                           struct found_manager *manager)
{
    const char **paths[] = {&manager->api.ca, &manager->api.certificate, &manager->api.key};
    const char *script = arena_printf(
        arena, "%s%scontainer_host_path \"$(container_of \"$1\")\" \"$2\"", owner_sh, container_sh);

    for (size_t i = 0; i < countof(paths); i++) {
        const char *words[] = {host->server->data, *paths[i], NULL};
        struct remote_command command = {
            .remote = host->remote, .script = script, .arguments = words};

        if (*paths[i] == NULL)
            continue;
        remote_run_all(arena, &command, 1);
        if (command.error.code == STATUS_OK)
            *paths[i] = arena_strndup(arena, command.output, strcspn(command.output, "\n"));
        else
            manager->api_guess =
                "the API's TLS files are not all in a volume; copy them from the containers to "
                "these paths on the hosts, where the agents read them";
    }
}

/* ---- HA manager ---- */

static struct remote_command ask_manager(struct survey *survey, const struct found_host *host)
{
    if (host->manager != NULL)
        return (struct remote_command){0};
    return node_manager_command(survey->arena, host->remote, survey->asked, host->server->data,
                                (const char *[3]){"describe"}, NULL);
}

static enum status read_manager(struct survey *survey, struct found_host *host,
                                const struct remote_command *command, struct error *err)
{
    json_t *description = NULL;
    enum status status = node_json(survey->arena, command, &description, err);

    if (status != STATUS_OK)
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    struct found_manager *manager = survey->asked->read_facts(survey->arena, description);
    if (host->server->container_data != NULL)
        find_api_files(survey->arena, host, manager);
    host->manager = manager;
    return STATUS_OK;
}

/* ---- PostgreSQL ---- */

static struct remote_command ask_server(struct survey *survey, const struct found_host *host)
{
    return node_sql_command(survey->arena, host->remote, host->server->data, NULL, state_sql);
}

static void add_replication_peers(struct survey *survey, struct found_host *host,
                                  const json_t *answer)
{
    const char *upstream = json_text(answer, "upstream", NULL);
    const json_t *standby;
    size_t index;

    if (upstream != NULL)
        survey_add_peer(survey,
                        &(struct peer){.kind = PEER_UPSTREAM, .host = upstream, .reporter = host});
    json_array_foreach(json_object_get(answer, "standbys"), index, standby)
    {
        survey_add_peer(survey, &(struct peer){.kind = PEER_STANDBY,
                                               .name = json_text(standby, "name", ""),
                                               .host = json_text(standby, "host", ""),
                                               .reporter = host});
    }
}

static enum status read_server(struct survey *survey, struct found_host *host,
                               const struct remote_command *command, struct error *err)
{
    json_t *answer = NULL;

    TRY(node_json(survey->arena, command, &answer, err));
    host->settings = found_settings_read(survey->arena, answer);
    if (survey->cluster->hosts[0]->manager == NULL)
        add_replication_peers(survey, host, answer);
    return STATUS_OK;
}

static enum status inspect(struct survey *survey, size_t first, struct error *err)
{
    static const struct survey_step server = {"PostgreSQL's state", ask_server, read_server};
    struct found_host **hosts = survey->cluster->hosts + first;
    size_t count = survey->cluster->count - first;

    for (size_t i = 0; i < count; i++)
        TRY(check_container(survey, hosts[i], false, err));
    FOR_EACH_MANAGER (manager) {
        const struct survey_step step = {
            arena_printf(survey->arena, "%s's configuration", manager->title), ask_manager,
            read_manager};

        survey->asked = manager;
        TRY(survey_run(survey, &step, hosts, count, err));
    }
    for (size_t i = 0; i < count; i++)
        TRY(check_container(survey, hosts[i], true, err));
    TRY(survey_run(survey, &server, hosts, count, err));
    return first == 0 && hosts[0]->manager != NULL
               ? hosts[0]->manager->kind->list_members(survey, hosts[0], err)
               : STATUS_OK;
}

enum status survey_members(struct survey *survey, struct error *err)
{
    for (size_t done = 0; done < survey->cluster->count;) {
        TRY(inspect(survey, done, err));
        done = survey->cluster->count;
        TRY(survey_peers(survey, err));
    }
    return STATUS_OK;
}
