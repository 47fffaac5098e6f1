/* SPDX-License-Identifier: MIT */
/*
 * postgres.cancel-commit: whoever waits for a standby to confirm a commit is cancelled, or ended.
 * The commit is there, on the primary alone, and its client is told so or not at all.
 */
#include <inttypes.h>
#include <string.h>

#include "faults/postgres/own_sessions.h"
#include "faults/postgres/stress.h"

enum { SETTLE_MS = 1000, PAUSE_MAX_MS = 60000 };

PARAMS(
    DEFAULT(
        CHOICE, action, "cancel", .choices = "cancel|terminate",
        .help =
            "cancel: the commit returns with a warning; terminate: the client loses its session"),
    DEFAULT(DURATION, every, "2ms", .minimum = 1, .maximum = PAUSE_MAX_MS,
            .help = "interval between checks for waiting sessions"),
    SESSIONS_PARAM("ordeal"), STORM_TARGET_PARAMS);

enum figure { STRUCK, WAITING, FIGURES };

/* --- the work -------------------------------------------------------------------------------- */

#define WAITS_FOR_STANDBY                                                                          \
    " wait_event = 'SyncRep' AND backend_type = 'client backend' AND pid <> pg_backend_pid()"      \
    " AND NOT" IS_CONTROL_SESSION

static bool is_harmless(const struct fault_params *params)
{
    return choice_is(params->sessions, "ordeal");
}

static struct stress plan_of(struct arena *arena, const struct fault_context *context,
                             const struct fault_params *params)
{
    const char *function =
        choice_is(params->action, "cancel") ? "pg_cancel_backend" : "pg_terminate_backend";
    const char **setup = arena_array(arena, 3, sizeof *setup);

    setup[0] = "CREATE TABLE struck (sessions bigint)";
    setup[1] = arena_printf(
        arena,
        "CREATE FUNCTION strike() RETURNS void LANGUAGE sql SECURITY DEFINER SET search_path = %s,"
        " pg_temp AS $$ INSERT INTO struck SELECT count(*) FROM (SELECT %s(pid) AS done"
        " FROM pg_stat_activity WHERE" WAITS_FOR_STANDBY
        "%s) AS ended WHERE done HAVING count(*) > 0"
        " $$",
        stress_schema(arena, context), function, is_harmless(params) ? " AND" IS_LOAD_SESSION : "");
    return (struct stress){
        .title = "postgres.cancel-commit",
        .setup = setup,
        .session = "SET synchronous_commit = off",
        .work_count = 1,
        .works = {{arena_printf(arena, "SELECT strike(); SELECT pg_sleep(%.3f)",
                                (double) params->every / 1000),
                   1}},
        .uses = {.per_second = {1000.0 / (double) params->every}},
        .sample_sql = "SELECT (SELECT sum(sessions)::bigint FROM struck),"
                      " (SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep')",
        .figure_count = FIGURES,
    };
}

/* --- observe --------------------------------------------------------------------------------- */

static int64_t settles_ms(const struct fault_params *params)
{
    return params->every + SETTLE_MS;
}

static void describe(const struct fault_params *params, const int64_t *numbers, json_t *json,
                     struct observation *ret_observation)
{
    int64_t struck = stress_figure(numbers, STRUCK).most;
    bool cancels = choice_is(params->action, "cancel");

    json_object_update_new(json, json_pack("{s:I, s:f}", "struck", (json_int_t) struck, "waiting",
                                           stress_mean(numbers, WAITING)));
    observation_set(ret_observation, struck > 0 ? EFFECT_ACTIVE : EFFECT_PARTIAL, json,
                    "%" PRId64
                    " sessions were %s while waiting for a standby; %.1f were waiting on average",
                    struck, cancels ? "canceled" : "ended", stress_mean(numbers, WAITING));
}

STRESS_FUNCTIONS(plan_of, describe)

const struct fault fault_postgres_cancel_commit = {
    STRESS_FAULT,
    .name = "postgres.cancel-commit",
    .summary = "cancel or terminate sessions that wait for a standby to confirm their commit",
    .loses = "the durability promise for these commits: they exist only on the primary, and a "
             "failover at that time loses them",
    .cost = COST_APPLICATION_DATA,
    .is_harmless = is_harmless,
    .application_data = "with `sessions: all`, the application's commits also stop waiting for a "
                        "standby, so a failover can lose them",
    .excludes = "postgres-cancel-commit",
    .settles_ms = settles_ms,
    .manual =
        {.effect =
             "Canceling the wait does not undo the commit, and the client gets success with a "
             "warning. Ordeal counts such a commit as weak, and its loss breaks no promise.",
         .verified = "It is partial if no session was waiting.",
         .models = "a timeout while the standbys are down"},
    .example = {.target = "c1", .with = "action=terminate", .hold_ms = 2000},
    .needs = NEEDS_WRITE_LOAD,
    .tests = {.quick = ""},
};
