/* SPDX-License-Identifier: MIT */
/*
 * postgres.long-transaction: one transaction stays open, so that nobody may remove what has been
 * deleted since; a small table that is changed all the time grows, and its readers read it all.
 */
#include <inttypes.h>
#include <string.h>

#include "faults/postgres/stress.h"

enum { SETTLE_MS = 3000, ROWS = 100 };

PARAMS(DEFAULT(CHOICE, holder, "session", .choices = "session|prepared|none",
               .help = "session: an idle transaction; prepared: a prepared transaction, which "
                       "survives a restart; none: no transaction, for comparison"),
       DEFAULT(INTEGER, clients, "8", .minimum = 1, .maximum = STORM_CLIENTS_MAX / 2,
               .help = "sessions that continuously update 100 rows"),
       STORM_TARGET_PARAMS);

enum figure { HORIZON, SIZE, DEAD, FIGURES };

/* --- the work -------------------------------------------------------------------------------- */

static struct stress plan_of(struct arena *arena, const struct fault_context *context,
                             const struct fault_params *params)
{
    const char *holder = params->holder;
    const char **setup = arena_array(arena, 8, sizeof *setup);
    size_t count = 0;

    setup[count++] = "CREATE TABLE hot (id int PRIMARY KEY, value int)";
    setup[count++] =
        arena_printf(arena, "INSERT INTO hot SELECT id, 0 FROM generate_series(1, %d) AS id", ROWS);
    if (strcmp(holder, "prepared") == 0) {
        setup[count++] = "BEGIN";
        setup[count++] = "INSERT INTO hot VALUES (0, 0)";
        setup[count++] =
            arena_printf(arena, "PREPARE TRANSACTION '%s'", stress_schema(arena, context));
    }
    return (struct stress){
        .title = "postgres.long-transaction",
        .setup = setup,
        .session = "SET synchronous_commit = local",
        .work_count = 3,
        .works = {{"SELECT sum(value) FROM hot", 1},
                  {arena_printf(arena,
                                "UPDATE hot SET value = value + 1 WHERE id ="
                                " (SELECT 1 + floor(random() * %d)::int)",
                                ROWS),
                   (size_t) params->clients},
                  {"BEGIN ISOLATION LEVEL REPEATABLE READ; INSERT INTO hot VALUES (0, 0);"
                   " SELECT pg_sleep(1000000)",
                   strcmp(holder, "session") == 0 ? 1 : 0}},
        .uses = {.per_second = {SESSION_RATE * (double) params->clients}},
        .sample_sql = "SELECT greatest((SELECT max(age(backend_xmin)) FROM pg_stat_activity),"
                      " (SELECT max(age(transaction)) FROM pg_prepared_xacts))::bigint,"
                      " pg_relation_size('hot'), (SELECT n_dead_tup FROM pg_stat_all_tables"
                      " WHERE relid = 'hot'::regclass)",
        .figure_count = FIGURES,
    };
}

static enum status fit_url(struct fault_params *params, int64_t connections, struct error *err)
{
    const char *holder = params->holder;

    TRY(storm_refuse_url(strcmp(holder, "prepared") == 0, "holder: prepared",
                         "the transaction could outlive the run", err));
    return storm_fit_url(STORM_ROUTE(params), &params->clients, NULL,
                         1 + (strcmp(holder, "session") == 0), connections, err);
}

/* --- observe --------------------------------------------------------------------------------- */

/* The horizon may be one's own: it stands still when it is as old as all that was done since. */
static void describe(const struct fault_params *params, const int64_t *numbers, json_t *json,
                     struct observation *ret_observation)
{
    bool none = choice_is(params->holder, "none");
    int64_t horizon = stress_figure(numbers, HORIZON).last;
    int64_t changes = numbers[STRESS_WORKED + 1], size = stress_figure(numbers, SIZE).most;
    bool held = changes > 0 && 2 * horizon >= changes;

    json_object_update_new(json,
                           json_pack("{s:I, s:I, s:I, s:f, s:I, s:I}", "horizon_age",
                                     (json_int_t) horizon, "table_bytes", (json_int_t) size,
                                     "dead_rows", (json_int_t) stress_figure(numbers, DEAD).most,
                                     "changes_per_second", stress_worked(numbers, 1), "read_p50_us",
                                     (json_int_t) numbers[STRESS_P50_US], "read_p99_us",
                                     (json_int_t) numbers[STRESS_P99_US]));
    observation_set(ret_observation, held != none ? EFFECT_ACTIVE : EFFECT_PARTIAL, json,
                    "the xmin horizon is %" PRId64 " transactions old after %" PRId64
                    " updates; %d rows take %.1f MiB, p99 read latency %.1f ms",
                    horizon, changes, ROWS, (double) size / 0x1p20,
                    (double) numbers[STRESS_P99_US] / 1000);
}

STRESS_FUNCTIONS(plan_of, describe)

static const struct fault_metric totals[] = {
    {"horizon_age", "age of the xmin horizon", "", 1, .decimals = 0},
    {"table_bytes", "table size", "MiB", METRIC_MIB, .decimals = 1},
    {"dead_rows", "dead rows", "", 1, .decimals = 0},
    {"changes_per_second", "updates", "1/s", 1, .decimals = 0, .higher_is_better = true},
    {"read_p50_us", "p50 read latency", "ms", 1e-3, .decimals = 2, .zero_is_unknown = true},
    {"read_p99_us", "p99 read latency", "ms", 1e-3, .decimals = 2, .zero_is_unknown = true},
    {0},
};

static const char *const shown_params[] = {"holder", NULL};
static const struct fault_metrics metrics = {.params = shown_params, .totals = totals};

const struct fault fault_postgres_long_transaction = {
    STRESS_FAULT,
    .name = "postgres.long-transaction",
    .summary = "keep a transaction open so that vacuum cannot remove dead rows",
    .loses = "nothing; the application's tables also bloat, and do not shrink afterwards",
    .excludes = "postgres-long-transaction",
    .settle_ms = SETTLE_MS,
    .fit_url = fit_url,
    .metrics = &metrics,
    .manual = {.effect = "The transaction holds back vacuum in the whole database, while sessions "
                         "update and read a small table.",
               .verified = "It is partial while the horizon's age is under half the number of "
                           "updates; with `holder: none`, in the opposite case.",
               .requires = "For `holder: prepared`, max_prepared_transactions above 0.",
               .models = "a forgotten BEGIN, an orphaned prepared transaction"},
    .example = {.target = "c1", .hold_ms = 5000},
    .tests = {.quick = "clients=1", .minimal = "clients=1 holder=prepared"},
};
