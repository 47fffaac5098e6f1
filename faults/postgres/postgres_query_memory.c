/* SPDX-License-Identifier: MIT */
/*
 * postgres.query-memory: queries that take many times the memory that they may, since the planner
 * knows a table as it was before a load filled it with one value.
 *
 * A hash join splits what does not fit into batches. Rows of one value are never split, so that
 * work_mem holds for none of them.
 */
#include <inttypes.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/param.h>

#include "faults/postgres/stress.h"

enum { SETTLE_MS = 3000, ROWS_MAX = 100000000, KNOWN_PART = 1000 };

PARAMS(DEFAULT(INTEGER, rows, "1000000", .minimum = KNOWN_PART, .maximum = ROWS_MAX,
               .help = "rows missing from the planner's statistics; each takes about 50 bytes in "
                       "each session"),
       DEFAULT(INTEGER, clients, "4", .minimum = 1, .maximum = STORM_CLIENTS_MAX / 2,
               .help = "sessions that run the query continuously"),
       DEFAULT(CHOICE, statistics, "stale", .choices = "stale|fresh",
               .help = "stale: the table is not analyzed after loading; fresh: it is"),
       OPTIONAL(INTEGER, workers, .minimum = 1, .maximum = 1024,
                .help = "parallel workers for each query; by default the queries are serial"),
       STORM_TARGET_PARAMS);

enum figure { LARGEST, ALL, PEAK, SHARED, ALLOWED, TEMPORARY, WORKERS, FIGURES };

/* --- the work -------------------------------------------------------------------------------- */

static struct stress plan_of(struct arena *arena, const struct fault_context *context,
                             const struct fault_params *params)
{
    static const char *const setup[] = {NULL};
    int64_t rows = params->rows;
    bool fresh = choice_is(params->statistics, "fresh");
    const char *const fill[] = {
        "CREATE UNLOGGED TABLE accounts (id int)",
        arena_printf(arena, "INSERT INTO accounts SELECT generate_series(1, %" PRId64 ")",
                     2 * rows),
        "ALTER TABLE accounts ADD PRIMARY KEY (id)",
        "VACUUM ANALYZE accounts",
        "CREATE UNLOGGED TABLE orders (account int) WITH (autovacuum_enabled = off)",
        arena_printf(arena, "INSERT INTO orders SELECT generate_series(1, %" PRId64 ")",
                     rows / KNOWN_PART),
        "ANALYZE orders",
        arena_printf(arena, "INSERT INTO orders SELECT 42 FROM generate_series(1, %" PRId64 ")",
                     rows),
        fresh ? "ANALYZE orders" : NULL,
        NULL,
    };
    const char **copy = arena_array(arena, countof(fill), sizeof *copy);

    memcpy(copy, fill, sizeof fill);
    return (struct stress){
        .title = "postgres.query-memory",
        .setup = setup,
        .fill = copy,
        .session = arena_printf(arena, "SET max_parallel_workers_per_gather = %" PRId64,
                                params->workers.value),
        .work_count = 1,
        .works = {{"SELECT count(*) FROM accounts JOIN orders ON account = id",
                   (size_t) params->clients}},
        .sample_sql = arena_printf(
            arena,
            "SELECT max(own)::bigint, sum(own)::bigint, max(peak)::bigint, max(shared)::bigint,"
            " (pg_size_bytes(current_setting('work_mem')) *"
            " current_setting('hash_mem_multiplier')::float8)::bigint,"
            " (SELECT temp_bytes FROM pg_stat_database WHERE datname = current_database()),"
            " count(*) FILTER (WHERE backend_type = 'parallel worker') FROM (SELECT backend_type,"
            " 1024 * substring(pg_read_file('/proc/' || pid || '/smaps_rollup', 0, 8192,"
            " true) FROM 'Pss_Anon: +(\\d+)')::bigint AS own,"
            " 1024 * substring(status FROM 'VmHWM:\\s+(\\d+)')::bigint AS peak,"
            " 1024 * (substring(status FROM 'RssFile:\\s+(\\d+)')::bigint +"
            " substring(status FROM 'RssShmem:\\s+(\\d+)')::bigint) AS shared"
            " FROM pg_stat_activity,"
            " pg_read_file('/proc/' || pid || '/status', 0, 8192, true) AS status WHERE"
            " application_name = 'ordeal %s' AND pid <> pg_backend_pid()) AS sessions",
            context->uid),
        .figure_count = FIGURES,
    };
}

/* --- observe --------------------------------------------------------------------------------- */

/*
 * A session has the most for the last tenth of a query, and a look may miss that each time. The
 * kernel keeps the peak of all that is resident (VmHWM, proc(5)); less the most that was ever seen
 * of what is shared, it is memory that the session did have.
 */
static int64_t largest_of(const int64_t *numbers)
{
    int64_t seen = stress_figure(numbers, LARGEST).most;
    int64_t kept = stress_figure(numbers, PEAK).most - stress_figure(numbers, SHARED).most;

    return MAX(kept, seen);
}

/* With fresh statistics it is the other way round: nothing is to be seen but the answers. */
static void describe(const struct fault_params *params, const int64_t *numbers, json_t *json,
                     struct observation *ret_observation)
{
    bool fresh = choice_is(params->statistics, "fresh");
    int64_t largest = largest_of(numbers), all = stress_figure(numbers, ALL).most;
    int64_t allowed = stress_figure(numbers, ALLOWED).last;
    bool beyond = allowed > 0 && largest > 2 * allowed;
    bool bites = fresh ? numbers[STRESS_WORKED] > 0 && !beyond : beyond;
    bool lacks_workers = params->workers.known && stress_figure(numbers, WORKERS).most == 0;

    json_object_update_new(
        json, json_pack("{s:I, s:I, s:I, s:f, s:f, s:I}", "session_bytes", (json_int_t) largest,
                        "all_bytes", (json_int_t) all, "allowed_bytes", (json_int_t) allowed,
                        "temporary_bytes_per_second", stress_rate(numbers, TEMPORARY),
                        "answers_per_second", stress_worked(numbers, 0), "p50_us",
                        (json_int_t) numbers[STRESS_P50_US]));
    observation_set(ret_observation, bites && !lacks_workers ? EFFECT_ACTIVE : EFFECT_PARTIAL, json,
                    "a session used up to %.0f MiB where work_mem allows %.0f MiB, all sessions "
                    "%.0f MiB; %.2f queries/s, %.1f MiB/s of temporary files%s",
                    (double) largest / 0x1p20, (double) allowed / 0x1p20, (double) all / 0x1p20,
                    stress_worked(numbers, 0), stress_rate(numbers, TEMPORARY) / 0x1p20,
                    lacks_workers ? "; no parallel worker ran" : "");
}

STRESS_FUNCTIONS(plan_of, describe)

static const struct fault_metric totals[] = {
    {"session_bytes", "memory per session", "MiB", METRIC_MIB, .decimals = 1,
     .compared_as = "memory"},
    {"allowed_bytes", "memory allowed per session", "MiB", METRIC_MIB, .decimals = 1},
    {"all_bytes", "memory of all sessions", "MiB", METRIC_MIB, .decimals = 1,
     .compared_as = "memory-all"},
    {"answers_per_second", "queries completed", "1/s", 1, .decimals = 2, .compared_as = "answers",
     .higher_is_better = true},
    {"temporary_bytes_per_second", "temporary file writes", "MiB/s", METRIC_MIB, .decimals = 1},
    {0},
};

static const char *const shown_params[] = {"statistics", NULL};
static const struct fault_metrics metrics = {.params = shown_params, .totals = totals};

static const struct fault_plot plots[] = {
    {"Commit latency against memory", true, "postgres_memory", {"latency_p50", "latency_p99"}},
    {0},
};

const struct fault fault_postgres_query_memory = {
    STRESS_FAULT,
    .name = "postgres.query-memory",
    .summary = "run queries that far exceed work_mem because of stale statistics",
    .loses = "nothing; if memory runs out, the OOM killer kills a backend and all sessions end",
    .excludes = "postgres-query-memory",
    .settle_ms = SETTLE_MS,
    .metrics = &metrics,
    .plots = plots,
    .manual =
        {.effect = "A hash join cannot split equal values into batches. The fault loads such "
                   "rows into an unlogged table after analyzing it, and joins them. A "
                   "parallel worker counts as a session, without the shared hash table.",
         .verified =
             "It is partial until a session has used twice the allowed memory; with `statistics: "
             "fresh`, in the opposite case. With workers, a parallel worker must have run.",
         .models = "a report that runs after a bulk load"},
    .example = {.target = "c1", .with = "rows=400000 clients=1", .hold_ms = 20000},
    .tests = {.minimal = "clients=1 rows=10000"},
};
