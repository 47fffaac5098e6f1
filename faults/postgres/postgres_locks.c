/* SPDX-License-Identifier: MIT */
/*
 * postgres.locks: somebody locks a table again and again, as a migration does, and everybody who
 * wants it queues.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "faults/postgres/stress.h"

enum { SETTLE_MS = 1000, TIME_MAX_MS = 3600000 };

PARAMS(OPTIONAL(STRING, table,
                .help = "schema-qualified table in the workload's database; by default a table "
                        "that only the fault uses"),
       DEFAULT(CHOICE, mode, "access-exclusive", .choices = "access-exclusive|exclusive|share",
               .help = "lock mode, which blocks all access, writes and row locks, or only writes"),
       DEFAULT(DURATION, hold, "2s", .minimum = 1, .maximum = TIME_MAX_MS,
               .help = "how long the lock is held each time"),
       DEFAULT(DURATION, pause, "1s", .maximum = TIME_MAX_MS, .help = "pause between locks"),
       DEFAULT(INTEGER, clients, "10", .minimum = 0, .maximum = STORM_CLIENTS_MAX / 2,
               .help = "sessions of the fault that queue for the table"),
       STORM_TARGET_PARAMS);

enum figure { QUEUE, OTHERS, LONGEST_MS, FIGURES };

/* --- the work -------------------------------------------------------------------------------- */

static const char *table_of(const struct fault_params *params)
{
    return params->table != NULL ? params->table : "wanted";
}

/* It becomes a part of statements. */
static enum status validate(const struct fault_params *params, struct error *err)
{
    const char *table = table_of(params);
    size_t plain = strspn(table, "abcdefghijklmnopqrstuvwxyz"
                                 "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.");

    if (table[0] != '\0' && table[plain] == '\0')
        return STATUS_OK;
    return error_set(
        err, STATUS_INVALID,
        "table \"%s\" may contain only letters, digits, '_' and a '.' after the schema", table);
}

static const char *mode_of(const struct fault_params *params)
{
    const char *mode = params->mode;

    return strcmp(mode, "access-exclusive") == 0 ? "ACCESS EXCLUSIVE"
           : strcmp(mode, "exclusive") == 0      ? "EXCLUSIVE"
                                                 : "SHARE";
}

static struct stress plan_of(struct arena *arena, const struct fault_context *context,
                             const struct fault_params *params)
{
    static const char *const setup[] = {"CREATE TABLE wanted (value int)",
                                        "INSERT INTO wanted VALUES (1)", NULL};
    const char *table = table_of(params);

    return (struct stress){
        .title = "postgres.locks",
        .setup = setup,
        .session = "SET synchronous_commit = local",
        .work_count = 2,
        .works = {{arena_printf(arena,
                                "BEGIN; LOCK TABLE %s IN %s MODE; SELECT pg_sleep(%.3f); COMMIT;"
                                " SELECT pg_sleep(%.3f)",
                                table, mode_of(params), (double) params->hold / 1000,
                                (double) params->pause / 1000),
                   1},
                  {arena_printf(arena,
                                "BEGIN; LOCK TABLE %s IN ROW EXCLUSIVE MODE; COMMIT;"
                                " SELECT pg_sleep(0.01)",
                                table),
                   (size_t) params->clients}},
        .uses = {.per_second = {1000.0 / (double) (params->hold + params->pause)}},
        .sample_sql = arena_printf(
            arena,
            "SELECT count(*), CASE WHEN pg_has_role('pg_read_all_stats', 'USAGE')"
            " THEN count(*) FILTER (WHERE application_name <> 'ordeal %s') END,"
            " coalesce(max(extract(epoch FROM clock_timestamp() - state_change) * 1000), 0)::bigint"
            " FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND wait_event = 'relation'",
            context->uid),
        .figure_count = FIGURES,
    };
}

static enum status fit_url(struct fault_params *params, int64_t connections, struct error *err)
{
    TRY(storm_refuse_url(params->table != NULL, "table", "it could block the application", err));
    return storm_fit_url(STORM_ROUTE(params), &params->clients, NULL, 1, connections, err);
}

/* --- observe --------------------------------------------------------------------------------- */

static int64_t settles_ms(const struct fault_params *params)
{
    return params->pause + SETTLE_MS;
}

static void describe(const struct fault_params *, const int64_t *numbers, json_t *json,
                     struct observation *ret_observation)
{
    struct stress_figure queue = stress_figure(numbers, QUEUE);
    struct stress_figure others = stress_figure(numbers, OTHERS);
    int64_t longest_ms = stress_figure(numbers, LONGEST_MS).most;
    char whose[64] = "";

    json_object_update_new(
        json, json_pack("{s:I, s:f, s:I, s:I}", "waiting_most", (json_int_t) queue.most, "waiting",
                        stress_mean(numbers, QUEUE), "others_most", (json_int_t) others.most,
                        "longest_ms", (json_int_t) longest_ms));
    if (!stress_drop_unknown(json, "others_most", numbers, OTHERS))
        snprintf(whose, sizeof whose, ", %" PRId64 " of them from the application", others.most);
    observation_set(ret_observation, queue.sum > 0 ? EFFECT_ACTIVE : EFFECT_PARTIAL, json,
                    "up to %" PRId64 " sessions waited for a table lock%s, for up to %.1f s",
                    queue.most, whose, (double) longest_ms / 1000);
}

STRESS_FUNCTIONS(plan_of, describe)

static const struct fault_metric totals[] = {
    {"waiting_most", "peak waiting sessions", "", 1, .decimals = 0},
    {"others_most", "peak waiting sessions of other clients", "", 1, .decimals = 0},
    {"longest_ms", "longest wait", "s", 1e-3, .decimals = 1},
    {0},
};

static const char *const shown_params[] = {"mode", NULL};
static const struct fault_metrics metrics = {.params = shown_params, .totals = totals};

static bool is_harmless(const struct fault_params *params)
{
    return params->table == NULL;
}

const struct fault fault_postgres_locks = {
    STRESS_FAULT,
    .name = "postgres.locks",
    .summary = "lock a table repeatedly so that other sessions queue",
    .loses = "nothing; statements wait, and fail if their timeout expires",
    .cost = COST_APPLICATION_DATA,
    .is_harmless = is_harmless,
    .application_data =
        "if `table` is set, locks that table, so that the application's statements wait or fail",
    .excludes = "postgres-locks",
    .validate = validate,
    .settles_ms = settles_ms,
    .fit_url = fit_url,
    .metrics = &metrics,
    .manual = {.verified = "It is partial until a session is seen waiting.",
               .requires = "The workload's user must own the table, or have write access to it.",
               .models = "an ALTER TABLE that waits behind a long report"},
    .example = {.target = "c1", .with = "clients=5 hold=500ms pause=100ms", .hold_ms = 3000},
    .tests = {.quick = "clients=2 hold=100ms pause=10ms",
              .minimal = "clients=1 hold=100ms pause=10ms"},
};
