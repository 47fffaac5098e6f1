/* SPDX-License-Identifier: MIT */
/*
 * postgres.subtransactions: transactions with more subtransactions than the server keeps in memory
 * for each session (64), and readers who must ask the files for every row of theirs.
 */
#include <inttypes.h>
#include <stdio.h>

#include "faults/postgres/stress.h"

enum {
    SETTLE_MS = 2000, /* some transactions have begun, and were read */
    PAUSE_MAX_MS = 60000,
    SUBTRANSACTIONS_MAX = 10000
};

PARAMS(DEFAULT(INTEGER, clients, "8", .minimum = 1, .maximum = STORM_CLIENTS_MAX / 2,
               .help = "sessions that make each write in a separate subtransaction"),
       DEFAULT(INTEGER, subtransactions, "100", .minimum = 1, .maximum = SUBTRANSACTIONS_MAX,
               .help = "subtransactions per transaction; the server caches up to 64"),
       DEFAULT(DURATION, pause, "1s", .maximum = PAUSE_MAX_MS,
               .help = "how long a transaction stays open after its subtransactions"),
       DEFAULT(INTEGER, readers, "8", .minimum = 1, .maximum = STORM_CLIENTS_MAX / 2,
               .help = "sessions that read the rows continuously"),
       STORM_TARGET_PARAMS);

enum figure { HITS, READS, WAITS, REPLAY_LAG, FIGURES };
enum { STANDBY_LOOKUPS = FIGURES, STANDBY_US, ALL_FIGURES };

static const char counters[] =
    "sum(blks_hit)::bigint, sum(blks_read)::bigint,"
    " (SELECT count(*) FROM pg_stat_activity WHERE wait_event ILIKE 'subtrans%')";
/* A standby learns of few subtransactions by name: when there are more, its readers ask, too. */
enum { STANDBY_READS = 100 };
static const char standby_sql[] =
    "SELECT (SELECT sum(blks_hit + blks_read)::bigint FROM pg_stat_slru"
    " WHERE name ILIKE 'subtrans%'),"
    " (extract(epoch FROM clock_timestamp() - begun) * 1000000)::bigint"
    " FROM (SELECT clock_timestamp() AS begun OFFSET 0) AS before,"
    " LATERAL (SELECT sum(total) AS all_totals FROM generate_series(1, 100) AS turn,"
    " LATERAL (SELECT sum(value) AS total FROM written WHERE turn > 0 AND begun IS NOT NULL"
    " OFFSET 0) AS read) AS reads WHERE all_totals IS NOT NULL";

/* --- the work -------------------------------------------------------------------------------- */

/*
 * The last subtransaction is rolled back. A snapshot takes whatever is newer than the last end of
 * any transaction for invisible without a lookup: writers in step on an idle server would cost
 * their readers nothing.
 */
static const char *writing(struct arena *arena, const struct fault_params *params)
{
    int64_t count = params->subtransactions;

    return arena_printf(arena,
                        "DO $$ BEGIN FOR i IN 1..%" PRId64 " LOOP BEGIN"
                        " UPDATE written SET value = i WHERE id = 1 + pg_backend_pid() %% 1000;"
                        " IF i = %" PRId64 " THEN RAISE data_exception; END IF;"
                        " EXCEPTION WHEN data_exception THEN NULL; END; END LOOP;"
                        " PERFORM pg_sleep(%.3f); END $$",
                        count, count, (double) params->pause / 1000);
}

/* Each subtransaction takes a transaction ID, and at least 5 us. */
static double most_per_second(const struct fault_params *params)
{
    double ids = (double) params->subtransactions + 1;

    return (double) params->clients * ids / (ids * 5e-6 + (double) params->pause / 1000);
}

static struct stress plan_of(struct arena *arena, const struct fault_context *,
                             const struct fault_params *params)
{
    /* with room for all versions of a row on its page, where readers can clear them away */
    static const char *const setup[] = {
        "CREATE TABLE written (id int PRIMARY KEY, value int) WITH (fillfactor = 10)",
        "INSERT INTO written SELECT id, 0 FROM generate_series(1, 1000) AS id", NULL};

    return (struct stress){
        .title = "postgres.subtransactions",
        .setup = setup,
        .session = "SET synchronous_commit = local",
        .work_count = 2,
        .works = {{writing(arena, params), (size_t) params->clients},
                  {"SELECT sum(value) FROM written", (size_t) params->readers}},
        .uses = {.per_second = {most_per_second(params)}},
        .sample_sql =
            arena_printf(arena, "SELECT %s, %s FROM pg_stat_slru WHERE name ILIKE 'subtrans%%'",
                         counters, stress_privileged(STRESS_REPLAY_LAG)),
        .figure_count = FIGURES,
        .standby_sql = standby_sql,
        .standby_figure_count = ALL_FIGURES - FIGURES,
    };
}

static enum status fit_url(struct fault_params *params, int64_t connections, struct error *err)
{
    return storm_fit_url(STORM_ROUTE(params), &params->clients, &params->readers, 0, connections,
                         err);
}

/* --- observe --------------------------------------------------------------------------------- */

/* How many subtransactions began in a second. Each is written down once. */
static double begun_per_second(const struct fault_params *params, const int64_t *numbers)
{
    int64_t ms = numbers[STRESS_ELAPSED_MS] > 1000 ? numbers[STRESS_ELAPSED_MS] : 1000;
    int64_t transactions = numbers[STRESS_WORKED] + params->clients;

    return (double) (transactions * params->subtransactions) * 1000 / (double) ms;
}

static void describe(const struct fault_params *params, const int64_t *numbers, json_t *json,
                     struct observation *ret_observation)
{
    double begun = begun_per_second(params, numbers);
    double asked = stress_rate(numbers, HITS) + stress_rate(numbers, READS);

    double standby = stress_rate(numbers, STANDBY_LOOKUPS);
    double standby_ms = stress_mean(numbers, STANDBY_US) / 1000 / STANDBY_READS;
    char on_standby[96] = "";

    json_object_update_new(
        json, json_pack("{s:f, s:f, s:f, s:f, s:I, s:f, s:f}", "begun_per_second", begun,
                        "lookups_per_second", asked, "reads_per_second",
                        stress_rate(numbers, READS), "waiting", stress_mean(numbers, WAITS),
                        "replay_lag_bytes", (json_int_t) stress_figure(numbers, REPLAY_LAG).most,
                        "standby_lookups_per_second", standby, "standby_read_ms", standby_ms));
    stress_drop_unknown(json, "replay_lag_bytes", numbers, REPLAY_LAG);
    stress_drop_unknown(json, "standby_read_ms", numbers, STANDBY_US);
    if (!stress_drop_unknown(json, "standby_lookups_per_second", numbers, STANDBY_LOOKUPS))
        snprintf(on_standby, sizeof on_standby,
                 "; on a standby %.0f lookups/s and %.2f ms per read", standby, standby_ms);
    observation_set(
        ret_observation, asked > 2 * begun ? EFFECT_ACTIVE : EFFECT_PARTIAL, json,
        "%.0f subtransactions/s, %.0f pg_subtrans lookups/s, %.0f of them from disk; %.1f sessions "
        "waited for them%s",
        begun, asked, stress_rate(numbers, READS), stress_mean(numbers, WAITS), on_standby);
}

STRESS_FUNCTIONS(plan_of, describe)

static const struct fault_metric totals[] = {
    {"begun_per_second", "subtransactions started", "1/s", 1, .decimals = 0,
     .compared_as = "subtransactions", .higher_is_better = true},
    {"lookups_per_second", "pg_subtrans lookups", "1/s", 1, .decimals = 0},
    {"reads_per_second", "pg_subtrans page reads", "1/s", 1, .decimals = 0},
    {"waiting", "mean sessions waiting", "", 1, .decimals = 1},
    {"replay_lag_bytes", "replay lag", "MiB", METRIC_MIB, .decimals = 1},
    {"standby_lookups_per_second", "pg_subtrans lookups on a standby", "1/s", 1, .decimals = 0},
    {"standby_read_ms", "read latency on a standby", "ms", 1, .decimals = 2,
     .zero_is_unknown = true},
    {0},
};

static const char *const shown_params[] = {"subtransactions", NULL};
static const struct fault_metrics metrics = {.params = shown_params, .totals = totals};

const struct fault fault_postgres_subtransactions = {
    STRESS_FAULT,
    .name = "postgres.subtransactions",
    .summary = "overflow the subtransaction cache while other sessions read the affected rows",
    .loses = "nothing; it writes to its own schema, which is dropped afterwards",
    .excludes = "postgres-subtransactions",
    .settle_ms = SETTLE_MS,
    .fit_url = fit_url,
    .metrics = &metrics,
    .manual = {.effect = "While a transaction with over 64 subtransactions is open, readers look "
                         "up recent rows in pg_subtrans, also on standbys.",
               .verified =
                   "It is partial until there are more than two lookups for each subtransaction.",
               .models = "an ORM that wraps each statement in a savepoint"},
    .example = {.target = "c1", .with = "clients=4 readers=4 pause=200ms", .hold_ms = 3000},
    .tests = {.quick = "clients=2 readers=2 pause=50ms",
              .minimal = "clients=1 readers=1 pause=50ms"},
};
