/* SPDX-License-Identifier: MIT */
#include "orchestrator/audit/facts.h"

#include <string.h>
#include <time.h>

#include "faults/manager.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "lib/rpc/rpc.h"
#include "orchestrator/audit/member.h"
#include "topologies/archive/backup_list.h"
#include "topologies/archive/requests.h"

enum { ASK_MS = 15000, PAUSED_MS = 10000, LIST_MS = 30000 };
enum { SERVER_MS = 120000 }; /* several logins and catalog queries, on a server that may be slow */

struct facts *facts_new(struct arena *arena, struct ha *ha)
{
    const struct topology *topology = ha->topology;
    struct facts *facts = arena_alloc(arena, sizeof *facts);

    *facts = (struct facts){.arena = arena, .topology = topology, .ha = ha};
    facts->facts[FACT_TOPOLOGY].state = FACT_KNOWN;
    facts->nodes = arena_array(arena, topology->node_count, sizeof *facts->nodes);
    for (size_t i = 0; i < topology->node_count; i++)
        facts->nodes[i].node = &topology->nodes[i];
    return facts;
}

bool fact_is_of_nodes(enum fact_source source)
{
    return source >= FACT_FAULTS;
}

static bool is_of_servers(enum fact_source source)
{
    return source == FACT_SERVER || source == FACT_MEMBER || source == FACT_REWIND;
}

bool fact_applies(enum fact_source source, const struct topology_node *node)
{
    return !is_of_servers(source) || (node->roles & ROLE_DATABASE) != 0;
}

struct fact fact_of_status(struct arena *arena, enum status status, const struct error *error)
{
    if (status == STATUS_OK)
        return (struct fact){.state = FACT_KNOWN};
    return (struct fact){.state = FACT_FAILED,
                         .failure = status,
                         .problem = arena_strdup(arena, error->message),
                         .hint = error->hint[0] != '\0' ? arena_strdup(arena, error->hint) : NULL};
}

struct fact fact_not_asked(const char *why)
{
    return (struct fact){.state = FACT_NOT_ASKED, .problem = why};
}

/* ---- the HA manager ---- */

/* Where Ordeal performs the failover itself, the topology has all of the settings. */
static struct fact settings_fact(const struct ha *ha)
{
    if (ha->settings.values != NULL || ha_may(ha->driver, HA_REPOINT))
        return (struct fact){.state = FACT_KNOWN};
    return fact_not_asked(ha->driver->inspect != NULL
                              ? "the HA manager did not report its settings"
                              : "Ordeal cannot read the settings of this HA manager");
}

enum status facts_ask_manager(struct facts *facts, struct arena *settings_owner, struct error *err)
{
    struct error why = {0};
    enum status status = ha_inspect(facts->ha, settings_owner, &why);

    if (status == STATUS_ABORTED)
        return error_set(err, status, "%s", why.message);
    facts->facts[FACT_MANAGER] = fact_of_status(facts->arena, status, &why);
    facts->facts[FACT_MANAGER_SETTINGS] = settings_fact(facts->ha);
    return STATUS_OK;
}

/* Only a program of the user's knows what another manager is told. */
static struct fact ask_pause(const struct facts *facts)
{
    const char *const *script = facts->topology->ha.paused_script;
    OWNED_RESULT struct process_result result = {0};
    struct error problem = {0};

    if (script == NULL || script[0] == NULL)
        return (struct fact){.state = FACT_KNOWN};
    enum status status = process_run(
        &(struct process_spec){.argv = script, .timeout_ms = PAUSED_MS}, &result, &problem);
    if (status == STATUS_OK || result.exit_code == 1)
        return (struct fact){.state = FACT_KNOWN, .number = status == STATUS_OK};
    return fact_of_status(facts->arena, status, &problem);
}

/* PostgreSQL is healthy, and only the HA manager has yet to agree. */
static bool awaits_manager(const struct facts *facts)
{
    struct ha_state servers = facts->state;

    servers.manager_problem = NULL;
    return facts->facts[FACT_MANAGER].state != FACT_FAILED &&
           facts->state.manager_problem != NULL && ha_healthy(&servers, NULL);
}

static enum status await_members(struct facts *facts, struct error *err)
{
    enum { MANAGER_CYCLES = 3, POLL_MS = 500 };
    int64_t wait_ms = MANAGER_CYCLES * facts->ha->settings.cycle_ms;

    TRY(ha_await(facts->ha, facts->arena, &facts->state, err));
    int64_t deadline_ns = deadline_in_ms(wait_ms);
    if (awaits_manager(facts))
        ha_report_text(facts->ha, "note", NULL, NULL, "waiting up to %.0f s for the HA manager: %s",
                       (double) wait_ms / 1000, facts->state.manager_problem);
    while (awaits_manager(facts) && !deadline_passed(deadline_ns)) {
        TRY(cluster_pause(facts->ha->cluster, POLL_MS, err));
        TRY(ha_await(facts->ha, facts->arena, &facts->state, err));
    }
    return STATUS_OK;
}

enum status facts_ask_members(struct facts *facts, struct error *err)
{
    TRY(await_members(facts, err));
    facts->facts[FACT_MEMBERS].state = FACT_KNOWN;
    facts->facts[FACT_PAUSE] = ask_pause(facts);
    return members_ask_logs(facts, err);
}

/* ---- the nodes ---- */

static bool is_open(const struct node_facts *node, enum fact_source source)
{
    const struct fact *fact = &node->facts[source];

    return fact_applies(source, node->node) && fact->state == FACT_NOT_ASKED &&
           fact->problem == NULL;
}

void facts_ask_nodes(struct facts *facts, enum fact_source source, const char *method)
{
    facts_ask_nodes_with(facts, source, method,
                         source == FACT_GREETING ? JSON_OF(hello_request, .protocol = RPC_PROTOCOL)
                                                 : NULL);
}

void facts_ask_nodes_with(struct facts *facts, enum fact_source source, const char *method,
                          json_t *params)
{
    size_t most = facts->topology->node_count, count = 0;
    struct cluster_request *requests = arena_array(facts->arena, most, sizeof *requests);
    struct fact **answers = arena_array(facts->arena, most, sizeof(struct fact *));

    for (size_t i = 0; i < most; i++) {
        if (!is_open(&facts->nodes[i], source))
            continue;
        answers[count] = &facts->nodes[i].facts[source];
        requests[count++] =
            (struct cluster_request){.node = facts->nodes[i].node->name,
                                     .method = method,
                                     .params = json_deep_copy(params),
                                     .timeout_ms = is_of_servers(source) ? SERVER_MS : ASK_MS};
    }
    json_decref(params);
    if (count > 0)
        cluster_call_all(facts->ha->cluster, requests, count);
    for (size_t i = 0; i < count; i++) {
        if (requests[i].status == STATUS_TIMEOUT && requests[i].error.hint[0] == '\0')
            error_hint(&requests[i].error, "Check whether the node is overloaded or hangs.");
        *answers[i] = fact_of_status(facts->arena, requests[i].status, &requests[i].error);
        if (requests[i].result != NULL)
            answers[i]->json = json_own(facts->arena, requests[i].result);
    }
}

void facts_ask_servers(struct facts *facts)
{
    for (size_t i = 0; i < facts->topology->node_count; i++) {
        const struct ha_member *member = ha_member_of(&facts->state, facts->nodes[i].node);
        struct fact *server = &facts->nodes[i].facts[FACT_SERVER];

        if (member != NULL && !member->running && server->problem == NULL)
            *server = fact_not_asked("the agent could not connect to PostgreSQL");
    }
    facts_ask_nodes(facts, FACT_SERVER, "postgres.preflight");
}

bool facts_manager_rewinds(const struct facts *facts)
{
    size_t members = 0;

    for (size_t i = 0; i < facts->topology->node_count; i++)
        members += fact_applies(FACT_REWIND, facts->nodes[i].node);
    return node_manager_find(facts->ha->driver->process)->rewind_logins != NULL && members > 1;
}

const struct postgres_preflight_reply *facts_preflight(const struct facts *facts,
                                                       const struct topology_node *node)
{
    if (node == NULL)
        return NULL;
    return REPLY_OF(facts->arena, postgres_preflight,
                    facts->nodes[node - facts->topology->nodes].facts[FACT_SERVER].json);
}

const char *facts_asynchronous(const struct facts *facts)
{
    const struct topology_node *primary = facts->state.primary;
    const struct postgres_preflight_reply *server = facts_preflight(facts, primary);

    if (primary == NULL || server == NULL)
        return NULL;
    const char *commit = server->workload != NULL ? server->workload->synchronous_commit
                                                  : server->settings.synchronous_commit;

    if (server->settings.synchronous_standby_names[0] == '\0')
        return arena_printf(facts->arena, "synchronous_standby_names is empty on %s",
                            primary->name);
    if (strcmp(commit, "off") == 0 || strcmp(commit, "local") == 0)
        return arena_printf(facts->arena, "synchronous_commit is %s on %s", commit, primary->name);
    return NULL;
}

/* ---- the archive ---- */

struct archiver_host {
    struct cluster *cluster;
    const char *node;
};

static enum status ask_archiver(void *argument, struct arena *arena, json_t *argv,
                                const char **ret_text, struct error *err)
{
    const struct archiver_host *host = argument;
    const struct archive_ask_reply *reply = NULL;

    TRY(CLUSTER_CALL(arena, host->cluster, host->node, archive_ask, LIST_MS + ASK_MS, &reply, err,
                     .run = cluster_run(host->cluster), .timeout_ms = KNOWN(LIST_MS),
                     .argv = texts_of_json(arena, argv)));
    *ret_text = reply->text;
    return STATUS_OK;
}

struct fact facts_backups_on(const struct facts *facts, const char *node,
                             struct archive_repositories *repositories)
{
    const struct archive_use use = archiver_use(facts->topology);
    struct archiver_host host = {facts->ha->cluster, node};
    json_t *backups = json_own(facts->arena, json_array());
    const char *text = "";
    struct error error = {0};
    enum status status =
        ask_archiver(&host, facts->arena, archiver_argv(use.archiver->list, &use), &text, &error);

    /* One repository that cannot be read does not hide the others. */
    if (repositories != NULL)
        *repositories = backup_list_repositories(facts->arena, use.archiver, text);
    if (status == STATUS_REFUSED) /* by the node's policy, which says nothing about the archive */
        return fact_not_asked(arena_strdup(facts->arena, error.message));
    if (status == STATUS_OK)
        status = backup_list_read(use.archiver, text, backups, &error);
    if (status != STATUS_OK)
        return fact_of_status(facts->arena, status, &error);
    backup_list_describe(&use, &(struct archiver_asker){ask_archiver, &host}, backups);
    return (struct fact){.state = FACT_KNOWN, .json = backups, .number = time(NULL)};
}

void facts_ask_backups(struct facts *facts)
{
    const struct topology_node *reader = archiver_reader(facts->topology);

    if (facts->topology->archive.tool == NULL || reader == NULL)
        return;
    const char *no_session = facts->nodes[reader - facts->topology->nodes].no_session;
    facts->facts[FACT_BACKUPS] = no_session != NULL ? fact_not_asked(no_session)
                                                    : facts_backups_on(facts, reader->name, NULL);
}

const json_t *facts_own_backups(const struct facts *facts)
{
    return json_own(facts->arena,
                    origin_own_backups(ha_primary(&facts->state), facts->facts[FACT_BACKUPS].json));
}

const char *facts_no_backup_text(const struct facts *facts)
{
    const struct values newest = {archiver_newest(facts->facts[FACT_BACKUPS].json, 1)};
    const char *tool = facts->topology->archive.tool;

    if (newest.json == NULL)
        return arena_printf(facts->arena, "%s lists no base backup", tool);
    return arena_printf(facts->arena, "%s lists no base backup of this cluster: the newest, %s, %s",
                        tool, values_text(newest, "name"),
                        origin_backup_problem(ha_primary(&facts->state), newest));
}

void facts_ask_scratch(struct facts *facts)
{
    const struct topology_node *reader = archiver_reader(facts->topology);
    const struct archive_room_reply *reply = NULL;
    struct error error = {0};

    if (facts->topology->archive.tool == NULL || reader == NULL)
        return;
    const char *folder = archiver_use_aside(facts->arena, facts->topology, NULL).data;
    enum status status = CLUSTER_CALL(facts->arena, facts->ha->cluster, reader->name, archive_room,
                                      ASK_MS, &reply, &error, .folder = folder);

    facts->facts[FACT_SCRATCH] = fact_of_status(facts->arena, status, &error);
    if (status == STATUS_OK)
        facts->facts[FACT_SCRATCH].number = reply->free_bytes;
    else if (status != STATUS_FAILED) /* only that says that the node cannot restore */
        facts->facts[FACT_SCRATCH].state = FACT_NOT_ASKED;
}

void facts_ask_restorer(struct facts *facts)
{
    const struct topology_node *reader = archiver_reader(facts->topology);
    const struct postgres_preflight_reply *server = facts_preflight(facts, facts->state.primary);
    const struct texts preloaded = texts_of_argv(facts->topology->archive.restore_libraries);
    const struct archive_needs_reply *reply = NULL;
    struct texts locales = {0}, libraries = {0};
    struct error error = {0};

    if (facts->topology->archive.tool == NULL || reader == NULL)
        return;
    for (size_t i = 0; server != NULL && i < server->locales.count; i++)
        if (i == 0 || strcmp(server->locales.items[i].name, server->locales.items[i - 1].name) != 0)
            LIST_ADD(facts->arena, locales, server->locales.items[i].name);
    LIST_ADD(facts->arena, libraries, "amcheck");
    EACH (name, preloaded)
        LIST_ADD(facts->arena, libraries, *name);
    enum status status =
        CLUSTER_CALL(facts->arena, facts->ha->cluster, reader->name, archive_needs, ASK_MS, &reply,
                     &error, .locales = locales, .libraries = libraries);

    facts->facts[FACT_RESTORER] = fact_of_status(facts->arena, status, &error);
    if (status == STATUS_OK)
        facts->facts[FACT_RESTORER].json = reply->source.json;
    else
        facts->facts[FACT_RESTORER].state = FACT_NOT_ASKED;
}

int64_t facts_archive_rpo_ms(const struct facts *facts)
{
    const struct postgres_preflight_reply *server = facts_preflight(facts, facts->state.primary);

    if (facts->topology->archive.tool == NULL || server == NULL || server->archiver == NULL ||
        strcmp(server->settings.archive_mode, "off") == 0)
        return 0;
    return server->archiver->timeout_s * 1000;
}
