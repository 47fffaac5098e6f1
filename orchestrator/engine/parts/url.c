/* SPDX-License-Identifier: MIT */
/* Where a run through a connection string differs: its limit on connections, and its schema. */
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/data/json.h"
#include "orchestrator/audit/facts.h"
#include "orchestrator/base/run_lock.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/engine/workload/workload_state.h"

enum { DROP_MS = 30000, PROXY_MS = 65000 };

struct url_run {
    const struct preflight_access *access;
    struct opt_int lock; /* of run_lock_take() */
    bool read;           /* the workload's table was */
};

static struct url_run *state_of(const struct engine *engine)
{
    return run_part_state(engine, &part_url);
}

static void refuse_missing_parts(struct engine *engine)
{
    const char *check = consumers_needed_by(engine);

    if (engine->scenario->loads != NULL || engine->options->settings != NULL)
        preflight_refuse(engine, "no-agents", NULL, NULL, "%s agents",
                         engine->options->settings != NULL ? "--set needs" : "`loads` need");
    if (check != NULL)
        preflight_refuse(engine, "no-agents", NULL, NULL, "the check %s needs agents", check);
    if (stated_load_is_needed(engine))
        preflight_refuse(engine, "no-agents", NULL, NULL, "measuring the WAL needs agents");
}

static const struct scenario *fit_scenario(struct engine *engine)
{
    return scenario_resolve_for(engine->arena, engine->options->scenario, engine->topology, NULL,
                                &engine->preflight.capacity);
}

/* A fault that fills a proxy would keep new connections out, and the server would get the blame. */
static void fit_proxy(struct engine *engine)
{
    struct topology_url *url = engine->topology->url;
    int64_t wanted = fit_scenario(engine)->peak_connections;
    const struct load_proxy_reply *proxy = NULL;
    struct error error = {0};

    if (wanted == 0)
        return;
    if (CLUSTER_CALL(engine->arena, engine->cluster, TOPOLOGY_URL_NODE, load_proxy, PROXY_MS,
                     &proxy, &error, .run = engine->run,
                     .connections = wanted - 1 /* the agent's own */) != STATUS_OK) {
        preflight_refuse(engine, "connections", NULL, error.hint,
                         "could not try the connections: %s", error.message);
    } else if (proxy->admitted.known) {
        url->connections = MIN(url->connections, proxy->admitted.value / 2);
        journal_warn(engine->journal,
                     "a proxy admitted only %" PRId64 " connections, so Ordeal uses %" PRId64
                     "; raise its limit, such as HAProxy's maxconn, or connect to the server",
                     proxy->admitted.value, url->connections);
    }
}

/* The limit that the user was shown can only fall. */
static void check_connections(struct engine *engine, struct facts *facts)
{
    const struct postgres_preflight_reply *server =
        REPLY_OF(engine->arena, postgres_preflight, facts->nodes[0].facts[FACT_SERVER].json);
    struct topology_url *url = engine->topology->url;

    if (server == NULL || server->access == NULL) {
        if (engine->preflight.refusals == 0)
            preflight_refuse(engine, "connections", NULL, NULL,
                             "could not count the free connections");
        return;
    }
    state_of(engine)->access = server->access;
    if (url->max_connections == 0)
        url->connections = MIN(url->connections, server->access->free_connections / 2);
    if (!server->access->pooler && engine->preflight.refusals == 0)
        fit_proxy(engine);
    const struct scenario *fitted = fit_scenario(engine);
    if (fitted->connections > url->connections)
        preflight_refuse(engine, "connections", NULL, "Allow more with --max-connections.",
                         "the run needs %" PRId64 " connections, but may use only %" PRId64
                         " of the %" PRId64 " that are free",
                         fitted->connections, url->connections, server->access->free_connections);
    else if (fitted->reduced != NULL && !fitted->fault_reduced && server->access->pooler &&
             url->max_connections == 0)
        journal_note(engine->journal, "behind a pooler, Ordeal lowered %s (see --max-connections)",
                     fitted->reduced);
    else if (fitted->reduced != NULL)
        journal_warn(engine->journal,
                     "to stay within %" PRId64
                     " connections (--max-connections), Ordeal lowered %s",
                     url->connections, fitted->reduced);
}

static enum status drop_schemas(struct engine *engine, const char *run, struct error *err)
{
    TRY(cluster_call(engine->cluster, TOPOLOGY_URL_NODE,
                     REQUEST_OF(load_prepare, .run = engine->run, .drop = true, .of = run,
                                .timeout_ms = KNOWN(DROP_MS)),
                     DROP_MS + STATE_MS, NULL, err));
    run_lock_remove(run);
    return STATUS_OK;
}

static enum status url_begin(struct engine *engine, struct error *err)
{
    struct error error = {0};
    int lock = run_lock_take(engine->run);

    state_of(engine)->lock = (struct opt_int){lock, lock >= 0};
    EACH (schema, state_of(engine)->access->schemas) {
        if (run_lock_state(schema->run) != RUN_LOCK_DEAD)
            continue;
        if (drop_schemas(engine, schema->run, &error) == STATUS_OK)
            journal_note(engine->journal, "dropped schema %s, which run %s had left", schema->name,
                         schema->run);
        else
            journal_warn(engine->journal, "run %s left a schema (%s): DROP SCHEMA %s CASCADE;",
                         schema->run, error.message, schema->name);
    }
    TRY(members_journal_slots(engine, err));
    return tables_create(engine, err);
}

/* scenario_fit_url() has limited the number of connections already. */
void url_fit_load(struct engine *engine)
{
    struct workload_run *load = workload_of(engine);

    load->direct = json_own(engine->arena, topology_member_labels(engine->topology->url));
    load->hidden = state_of(engine)->access->hidden;
    load->may_yield = state_of(engine)->access->pooler;
}

/* The one node has no role that could change. */
void url_survey(struct step_run *run)
{
    step_surveyed(run, run->engine->method.at_start);
}

static bool differ(const char *one, const char *other)
{
    return one != NULL && other != NULL && strcmp(one, other) != 0;
}

/* The schema is dropped through the endpoint, which reaches a former primary only as a standby. */
static void compare_primaries(struct engine *engine, const struct ha_member *primary)
{
    const struct ha_member *first =
        engine->method.at_start != NULL ? ha_primary(engine->method.at_start) : NULL;
    const struct server_reached *before = first != NULL ? first->server.reached : NULL;
    const struct server_reached *now = primary->server.reached;

    if (before == NULL || now == NULL)
        return;
    bool fewer = now->standbys < before->standbys;
    if (fewer)
        journal_warn(engine->journal,
                     "connected standbys: %" PRId64 " at the start, %" PRId64 " at the end",
                     before->standbys, now->standbys);
    if (differ(first->server.started, primary->server.started) &&
        (!now->has_schema || now->subscribes != before->subscribes ||
         differ(first->server.system_identifier, primary->server.system_identifier) ||
         (fewer && (primary->timeline == 0 || primary->timeline != first->timeline))))
        journal_warn(engine->journal,
                     "unless the former primary returns as a standby, it keeps the "
                     "run's schema: DROP SCHEMA %s CASCADE;",
                     pg_url_schema(engine->arena, engine->run));
}

static void url_collect(struct engine *engine)
{
    const struct ha_member *primary = collect_primary(engine);

    if (primary == NULL)
        return;
    compare_primaries(engine, primary);
    state_of(engine)->read = collect_rows(engine, primary);
}

static struct run_difference leftover_schema(struct arena *arena, const char *schema,
                                             const char *error)
{
    static const char context[] = TOPOLOGY_URL_NODE ": load.prepare: ";
    const char *cause =
        error + (strncmp(error, context, strlen(context)) == 0 ? strlen(context) : 0);

    return (struct run_difference){.section = "postgres",
                                   .change = "added",
                                   .key = schema,
                                   .what = arena_printf(arena, "schema %s (%s)", schema, cause),
                                   .ours = true,
                                   .remedy =
                                       arena_printf(arena, "DROP SCHEMA %s CASCADE;", schema)};
}

/* A server that could not even be read makes the run inconclusive, and that says more. */
static void url_end(struct engine *engine)
{
    const char *schema = pg_url_schema(engine->arena, engine->run);
    bool clean = true;
    struct error error = {0};

    if (drop_schemas(engine, engine->run, &error) != STATUS_OK) {
        journal_note(engine->journal, "%s", error.message);
        journal_warn(engine->journal,
                     "the next run from this host removes this run's schema; so does: "
                     "DROP SCHEMA %s CASCADE;",
                     schema);
        clean = !state_of(engine)->read && engine_completed(engine);
    }
    const struct run_difference leftover = leftover_schema(engine->arena, schema, error.message);
    if (!clean)
        engine_unclean(engine, TOPOLOGY_URL_NODE, TOPOLOGY_URL_NODE " is not clean");
    JOURNAL(engine->journal, residue, .node = TOPOLOGY_URL_NODE, .clean = clean,
            .differences = {clean ? 0 : 1, &leftover});
    if (state_of(engine)->lock.known)
        close((int) state_of(engine)->lock.value);
}

const struct run_part part_url = {
    .size = sizeof(struct url_run),
    .fit = refuse_missing_parts,
    .check = check_connections,
    .begin = url_begin,
    .end = url_end,
    .collect = url_collect,
};
