/* SPDX-License-Identifier: MIT */
/* Confirms that each member has replayed the removal of the roles and the database. */
#include <stdcountof.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/deploy/database/plan.h"
#include "orchestrator/discovery/node_access.h"

/* A standby that does not stream gets the time for one more attempt to connect. */
static const char leftovers_query[] =
    "WITH s AS (SELECT current_setting('recovery_min_apply_delay')::interval AS delay,"
    "  current_setting('wal_retrieve_retry_interval')::interval AS retry),"
    "reasons(rank, applies, reason, wait) AS (SELECT v.* FROM s, LATERAL (VALUES"
    "  (1, NOT pg_is_in_recovery(), 'it runs as a primary', interval '0'),"
    "  (2, CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() END,"
    "   'its replay is paused', '0'),"
    "  (3, delay >= '30s', 'it is a standby with a delay of ' || delay, '0'),"
    "  (4, NOT EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming'),"
    "   'it does not stream from the primary', least(retry + '1s', '30s')),"
    "  (5, true, 'it lags behind the primary', '30s')) v)"
    "SELECT json_build_object('reason', reason, 'wait_ms', (1000 * extract(epoch FROM wait))::int,"
    "  'objects', (SELECT string_agg(name, ', ') FROM ("
    "    SELECT 'role ' || rolname FROM pg_authid"
    "    WHERE shobj_description(oid, 'pg_authid') = '" DATABASE_MARK "' UNION ALL"
    "    SELECT 'database ' || datname FROM pg_database WHERE datname = '" DATABASE_UNFINISHED "'"
    "    OR shobj_description(oid, 'pg_database') = '" DATABASE_MARK "') AS marked(name)))"
    "FROM reasons WHERE applies ORDER BY rank LIMIT 1";

static void add_objects(struct arena *arena, json_t *objects, const json_t *server)
{
    static const char *const kinds[] = {"role", "database"};

    for (size_t i = 0; i < countof(kinds); i++)
        FOR_EACH_TEXT (roles_deployed(arena, server, arena_printf(arena, "%ss", kinds[i])), name)
            list_add(objects, arena_printf(arena, "%s %s", kinds[i], name));
}

/* What the member may have, such as "role ordeal_admin". */
static const json_t *expected(const struct database_plan *plan, const struct database_host *host)
{
    json_t *objects = host_recorded(plan, host, "dropped");

    if ((host->site->node->roles & ROLE_DATABASE) != 0)
        add_objects(plan->arena, objects, plan->primary->server);
    add_objects(plan->arena, objects, host->server);
    return objects;
}

void leftovers_describe(const struct database_plan *plan, struct buffer *text)
{
    json_t *names = json_own(plan->arena, json_array());

    FOR_EACH_HOST (plan, host)
        if (json_array_size(expected(plan, host)) > 0)
            list_add(names, host->name);
    if (json_array_size(names) > 0)
        buffer_printf(text, "confirm that Ordeal's roles and database are gone on %s\n",
                      list_text(plan->arena, names, ", "));
}

void leftovers_record(struct database_plan *plan)
{
    FOR_EACH_HOST (plan, host)
        FOR_EACH_TEXT (expected(plan, host), object) {
            struct remote_command record =
                host_files(plan, "record", (const char *[3]){"dropped", object}, NULL);

            /* A failure is ignored, since undeploy has to work on a full disk. */
            host_run(plan, host, &record, NULL);
        }
}

/* Sets host->leftovers, and returns how long they may take to go, in ms. */
static int64_t poll_member(const struct database_plan *plan, struct database_host *host)
{
    struct remote_command command = host_sql(plan, NULL, leftovers_query);
    struct error error = host->site->error;
    json_t *answer = NULL;

    host_run(plan, host, &command, NULL);
    if (error.code != STATUS_OK || node_json(plan->arena, &command, &answer, &error) != STATUS_OK) {
        host->leftovers =
            arena_printf(plan->arena, "may still have %s: %s",
                         list_text(plan->arena, expected(plan, host), ", "), error.message);
        return 0;
    }
    const char *objects = json_text(answer, "objects", NULL);
    host->leftovers = objects == NULL ? NULL
                                      : arena_printf(plan->arena, "still has %s: %s", objects,
                                                     json_text(answer, "reason", ""));
    return objects == NULL ? 0 : json_number(answer, "wait_ms", 0);
}

void leftovers_find(struct database_plan *plan)
{
    int64_t start_ns = clock_boot_ns();

    FOR_EACH_HOST (plan, host)
        if (json_array_size(expected(plan, host)) > 0)
            while (wait_more(start_ns + poll_member(plan, host) * NS_PER_MS, HOSTS_POLL_MS))
                continue;
}

void leftovers_report(struct database_plan *plan)
{
    FOR_EACH_HOST (plan, host) {
        struct error *error = &host->site->error;

        if (host->leftovers != NULL && !site_host_ok(host->site)) {
            error_detail(error, "this member %s", host->leftovers);
        } else if (host->leftovers != NULL) {
            error_set(error, STATUS_FAILED, "%s", host->leftovers);
            error_detail(error,
                         "the agent is stopped; its files and the password files stay for now");
            error_hint(
                error,
                "Let the member catch up as a standby. If it has diverged, rebuild "
                "it, as with `patronictl reinit`. Then run undeploy again. " HINT_FORMER_PRIMARY);
        }
    }
}
