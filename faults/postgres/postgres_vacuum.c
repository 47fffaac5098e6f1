/* SPDX-License-Identifier: MIT */
/*
 * postgres.vacuum: a table loses a part of its rows to an update, and is vacuumed; over and over.
 * What a VACUUM takes is measured: time, WAL, and the memory of its session.
 */
#include <inttypes.h>
#include <stdcountof.h>
#include <stdio.h>

#include "faults/postgres/stress.h"

enum { SETTLE_MS = 5000, SAMPLE_MS = 20, ROWS_MAX = 1000000000, LEAST_MEMORY = 1 << 20 };

/* Of a published comparison: with one size all seven are given. */
static const struct shape {
    double update; /* percent */
    bool index;
    int64_t sizes;
} shapes[] = {{5, false, 1}, {50, false, 1}, {95, false, 1}, {5, true, 1},
              {50, true, 1}, {95, true, 1},  {95, true, 5}};

enum { SHAPES = countof(shapes) };

PARAMS(FIELD(OPTIONAL, INTEGER, preset, "case", .minimum = 1, .maximum = SHAPES,
             .help = "preset for update and index: 5, 50 and 95 % without an index (1 to 3) and "
                     "with one (4 to 6); 7: 95 % with an index and five times the rows"),
       DEFAULT(INTEGER, rows, "1000000", .minimum = 1000, .maximum = ROWS_MAX,
               .help = "rows in the table; each takes about 40 bytes, plus 20 in an index"),
       DEFAULT(PERCENTAGE, update, "50%", .minimum = 1, .maximum = 100,
               .help = "share of the rows updated before each VACUUM"),
       DEFAULT(BOOLEAN, index, "yes",
               .help = "create an index, so that VACUUM must track the dead rows in memory"),
       DEFAULT(SIZE, memory, "256MiB", .minimum = LEAST_MEMORY, .maximum = INT64_C(1) << 40,
               .help = "maintenance_work_mem"),
       STORM_TARGET_PARAMS);

enum figure { OWN, DONE, SPENT_US, WAL, INDEX_PASSES, FIGURES };

/* --- the work -------------------------------------------------------------------------------- */

static struct shape shape_of(const struct fault_params *params)
{
    int64_t number = params->preset.value;

    if (number > 0)
        return shapes[number - 1];
    return (struct shape){.update = params->update, .index = params->index, .sizes = 1};
}

/*
 * One statement begins a line of `passes` right before VACUUM, which has to be a statement by
 * itself, and the next one ends it right after. The update is on the disk by then, and short
 * transactions of others that could still see its old rows are over.
 */
static struct stress plan_of(struct arena *arena, const struct fault_context *context,
                             const struct fault_params *params)
{
    static const char *const setup[] = {
        "CREATE TABLE passes (id serial, begun timestamptz, ended timestamptz, lsn pg_lsn, "
        "wal bigint)",
        "GRANT USAGE ON SEQUENCE passes_id_seq TO public", NULL};
    const char **fill = arena_array(arena, 6, sizeof *fill);
    const struct shape shape = shape_of(params);
    int64_t rows = params->rows * shape.sizes;
    const char *lsn = stress_privileged("pg_current_wal_insert_lsn()");
    size_t count = 0;

    fill[count++] = "CREATE TABLE filled (id int, value int) WITH (autovacuum_enabled = off)";
    fill[count++] = arena_printf(
        arena, "INSERT INTO filled SELECT id, 0 FROM generate_series(1, %" PRId64 ") AS id", rows);
    if (shape.index)
        fill[count++] = "CREATE INDEX ON filled (id)";
    fill[count++] = "VACUUM ANALYZE filled";
    fill[count++] = stress_own(arena, context, "filled");
    return (struct stress){
        .title = "postgres.vacuum",
        .setup = setup,
        .fill = fill,
        .session = arena_printf(
            arena, "SET synchronous_commit = local; SET maintenance_work_mem = %" PRId64,
            params->memory / 1024),
        .work_count = 1,
        .works =
            {{.sql = arena_printf(
                  arena,
                  "BEGIN; UPDATE passes SET ended = statement_timestamp(), wal ="
                  " pg_wal_lsn_diff(%s, lsn) WHERE ended IS NULL;"
                  " COMMIT; BEGIN; UPDATE filled SET value = value + 1 WHERE id %% 1000 < %.0f;"
                  " COMMIT; SELECT pg_sleep(0.1); SET LOCAL synchronous_commit = off;"
                  " INSERT INTO passes (begun, lsn)"
                  " VALUES (clock_timestamp(), %s)",
                  lsn, shape.update * 10, lsn),
              .clients = 1,
              .then = "VACUUM filled"}},
        .uses = {.per_second = {30}} /* three in a pass, which sleeps for 0.1 s */,
        .sample_sql = arena_printf(
            arena,
            "SELECT 1024 * substring(%s::text"
            " FROM 'RssAnon:\\s+(\\d+)')::bigint, done, spent, wal, %s"
            " FROM (SELECT count(*) AS done,"
            " (sum(extract(epoch FROM ended - begun)) * 1000000)::bigint AS spent,"
            " sum(wal)::bigint AS wal FROM passes WHERE ended IS NOT NULL) AS all_passes"
            " LEFT JOIN pg_stat_activity ON application_name = 'ordeal %s' AND query ~ '^VACUUM'"
            " AND state = 'active' LIMIT 1",
            stress_privileged("pg_read_file('/proc/' || pid || '/status', 0, 8192, true)"),
            stress_privileged("(SELECT max(index_vacuum_count + (phase = 'vacuuming indexes')::int)"
                              " FROM pg_stat_progress_vacuum WHERE pid = pg_stat_activity.pid)"),
            context->uid),
        .figure_count = FIGURES,
        .sample_ms = SAMPLE_MS,
    };
}

static enum status fit_url(struct fault_params *params, int64_t connections, struct error *err)
{
    TRY(storm_refuse_url(params->rows * shape_of(params).sizes > 1000000,
                         "a table of over a million rows", "the free disk space is unknown", err));
    return storm_fit_url(STORM_ROUTE(params), NULL, NULL, 1, connections, err);
}

/* --- observe --------------------------------------------------------------------------------- */

static void describe(const struct fault_params *params, const int64_t *numbers, json_t *json,
                     struct observation *ret_observation)
{
    int64_t done = stress_figure(numbers, DONE).last;
    double each = done > 0 ? (double) done : 1;
    double seconds = (double) stress_figure(numbers, SPENT_US).last / each / 1e6;
    double wal = (double) stress_figure(numbers, WAL).last / each;
    int64_t own = stress_figure(numbers, OWN).most;
    int64_t passes = stress_figure(numbers, INDEX_PASSES).most;
    char cost[96] = "";
    const struct shape shape = shape_of(params);

    json_object_update_new(
        json, json_pack("{s:I, s:f, s:i, s:I, s:f, s:f, s:I}", "rows",
                        (json_int_t) params->rows * shape.sizes, "updated", shape.update, "indexes",
                        shape.index ? 1 : 0, "vacuums", (json_int_t) done, "seconds_each", seconds,
                        "wal_bytes_each", wal, "session_bytes", (json_int_t) own));
    if (passes > 0)
        json_object_set_new(json, "index_passes", json_integer(passes));
    stress_drop_unknown(json, "session_bytes", numbers, OWN);
    if (!stress_drop_unknown(json, "wal_bytes_each", numbers, WAL))
        snprintf(cost, sizeof cost, " and %.2f MiB of WAL; the session used up to %.1f MiB",
                 wal / 0x1p20, (double) own / 0x1p20);
    observation_set(ret_observation, done > 0 ? EFFECT_ACTIVE : EFFECT_PARTIAL, json,
                    "%" PRId64 " vacuums, each %.3f s%s", done, seconds, cost);
}

STRESS_FUNCTIONS(plan_of, describe)

static const struct fault_metric totals[] = {
    {"rows", "rows", "", 1, .decimals = 0},
    {"updated", "rows updated", "%", 1, .decimals = 0},
    {"indexes", "indexes", "", 1, .decimals = 0},
    {"vacuums", "vacuums", "", 1, .decimals = 0},
    {"seconds_each", "time per vacuum", "s", 1, .decimals = 3, .zero_is_unknown = true,
     .compared_as = "time"},
    {"wal_bytes_each", "WAL per vacuum", "MiB", METRIC_MIB, .decimals = 2, .zero_is_unknown = true,
     .compared_as = "wal"},
    {"session_bytes", "session memory", "MiB", METRIC_MIB, .decimals = 1, .zero_is_unknown = true,
     .compared_as = "memory"},
    {"index_passes", "index passes", "", 1, .decimals = 0, .compared_as = "index-passes"},
    {0},
};

static const char *const shown_params[] = {NULL};
static const struct fault_metrics metrics = {.params = shown_params, .totals = totals};

const struct fault fault_postgres_vacuum = {
    STRESS_FAULT,
    .name = "postgres.vacuum",
    .summary = "update and vacuum a table repeatedly, and measure the cost of VACUUM",
    .loses = "nothing; it writes to its own schema, which is dropped afterwards",
    .excludes = "postgres-vacuum",
    .settle_ms = SETTLE_MS,
    .fit_url = fit_url,
    .metrics = &metrics,
    .manual = {.effect = "The reported WAL is that of the whole server. Index passes are sampled "
                         "every 20 ms, so a short last one can be missed.",
               .verified = "It is partial until the first VACUUM completes.",
               .models = "a nightly job that updates most of a large table"},
    .example = {.target = "c1", .with = "rows=50000", .hold_ms = 6000},
    .tests = {.quick = "rows=1000"},
};
