/* SPDX-License-Identifier: MIT */
/* postgres.wal: the server writes so much more WAL in a second, as a bulk load or a batch does. */
#include <inttypes.h>

#include "faults/postgres/stress.h"

enum {
    SETTLE_MS = 3000,
    CLIENTS = 4,
    PIECE_BYTES = 64 * 1024,
    REACHED_PERCENT = 80 /* less is another experiment */
};

PARAMS(DEFAULT(THROUGHPUT, rate, "16MiB/s", .minimum = PIECE_BYTES, .maximum = INT64_C(1) << 40,
               .help = "rate at which the fault writes WAL"),
       OPTIONAL(SIZE, skip, .help = "WAL that is first used up by switching segments"),
       OPTIONAL(SIZE, size, .help = "WAL that is first written as fast as the standbys follow"),
       STORM_TARGET_PARAMS);

enum figure { WRITTEN, REPLAY_LAG, FIGURES };

static const char sample_sql[] =
    "SELECT pg_wal_lsn_diff(pg_current_wal_lsn(), '0/0')::bigint,"
    " (SELECT max(pg_wal_lsn_diff(pg_current_wal_lsn(), replay_lsn))::bigint"
    " FROM pg_stat_replication)";

/* --- the work -------------------------------------------------------------------------------- */

static double rate_of(const struct fault_params *params)
{
    return (double) params->rate;
}

/* 10 MiB, more than a compressor's window. Inserts with random keys hardly compress either. */
static const char pieces[] =
    "CREATE TABLE pieces (id int PRIMARY KEY, content bytea);"
    "ALTER TABLE pieces ALTER content SET STORAGE EXTERNAL;"
    "INSERT INTO pieces SELECT id, string_agg(sha512(float8send(random())), '')"
    " FROM generate_series(0, 159) AS id, generate_series(1, 1024) GROUP BY id";

static const char *switched(struct arena *arena, int64_t bytes)
{
    /* at most 160 MB a second, and no faster than the synchronous standbys */
    return arena_printf(
        arena,
        "DO $$ DECLARE segment bigint := pg_size_bytes(current_setting('wal_segment_size'));"
        " BEGIN FOR i IN 1..%" PRId64 " / segment LOOP"
        " PERFORM pg_logical_emit_message(true, 'ordeal', ''), pg_switch_wal(); COMMIT;"
        " PERFORM pg_sleep(segment / 160e6); END LOOP; END $$",
        bytes);
}

/*
 * No slot may be lost by this. It waits while one has used half of max_slot_wal_keep_size, and
 * ends after 20 s of that. An HA manager advances its copies of the slots only once a cycle, so
 * there the second half takes 20 s.
 */
static const char *at_once(struct arena *arena, int64_t bytes, bool slots_are_copied)
{
    return arena_printf(
        arena,
        "DO $$ DECLARE keep float8 := pg_size_bytes(current_setting('max_slot_wal_keep_size'));"
        " start pg_lsn := pg_current_wal_insert_lsn(); begun timestamptz := clock_timestamp();"
        " done float8 := 0; waits int := 0; turn int := 0; BEGIN"
        " WHILE done < %" PRId64 " AND waits < 200 LOOP"
        " IF EXISTS (SELECT FROM pg_replication_slots WHERE safe_wal_size < keep / 2) THEN"
        " waits := waits + 1; PERFORM pg_sleep(0.1); CONTINUE; END IF;"
        " IF %s AND keep > 0 THEN PERFORM pg_sleep((done / keep - 0.5) * 40"
        " - extract(epoch FROM clock_timestamp() - begun)); END IF;"
        " PERFORM pg_logical_emit_message(true, 'ordeal', content) FROM pieces"
        " WHERE id / 16 = turn %% 10; COMMIT;"
        " turn := turn + 1; done := pg_current_wal_insert_lsn() - start; END LOOP; END $$",
        bytes, slots_are_copied ? "true" : "false");
}

/*
 * Each of the sessions writes its part of every tenth of a second, and then waits until the next
 * one begins: what it took to write it is no pause. Messages add nothing to the data.
 */
static struct stress plan_of(struct arena *arena, const struct fault_context *context,
                             const struct fault_params *params)
{
    static const char *const setup[] = {pieces, NULL};
    int64_t bytes = (int64_t) (rate_of(params) / 10 / CLIENTS);
    int64_t count = (bytes + PIECE_BYTES - 1) / PIECE_BYTES;
    const char **fill = arena_array(arena, 4, sizeof *fill);

    fill[0] = "SET synchronous_commit = on";
    fill[1] = switched(arena, params->skip.value);
    fill[2] =
        params->size.known ? at_once(arena, params->size.value, context->ha.process != NULL) : NULL;
    return (struct stress){
        .title = "postgres.wal",
        .setup = setup,
        .fill = params->skip.known || params->size.known ? fill : NULL,
        .session = "SET synchronous_commit = local",
        .work_count = 1,
        .works = {{arena_printf(
                       arena,
                       "SELECT count(pg_logical_emit_message(false, 'ordeal', substr(content, 1, "
                       "%" PRId64 "))) FROM (SELECT floor(random() * 160)::int AS n FROM "
                       "generate_series(1, %" PRId64 ")) AS chosen"
                       " JOIN pieces ON id = n;"
                       " SELECT pg_sleep(0.1 - extract(epoch FROM clock_timestamp())::numeric %% "
                       "0.1)",
                       bytes / count, count),
                   CLIENTS}},
        .sample_sql = sample_sql,
        .figure_count = FIGURES,
    };
}

static void forecast(const struct fault_context *, const struct fault_params *params,
                     struct forecast *ret_forecast)
{
    stress_forecast_fill(params->skip.value + params->size.value, ret_forecast);
}

/* --- observe --------------------------------------------------------------------------------- */

static void describe(const struct fault_params *params, const int64_t *numbers, json_t *json,
                     struct observation *ret_observation)
{
    double wanted = rate_of(params), written = stress_rate(numbers, WRITTEN);
    int64_t lag = stress_figure(numbers, REPLAY_LAG).most;
    /* the server's is everybody's: ours is what our sessions have got done */
    double ours = stress_worked(numbers, 0) * wanted / (10 * CLIENTS);
    double least = ours < written ? ours : written;

    json_object_update_new(json, json_pack("{s:f, s:f, s:I}", "bytes_per_second", written,
                                           "wanted_bytes_per_second", wanted, "replay_lag_bytes",
                                           (json_int_t) lag));
    observation_set(ret_observation,
                    100 * least >= REACHED_PERCENT * wanted ? EFFECT_ACTIVE : EFFECT_PARTIAL, json,
                    "%.1f MiB/s of WAL (%.1f MiB/s requested); standbys up to %.1f MiB behind",
                    written / 0x1p20, wanted / 0x1p20, (double) lag / 0x1p20);
}

STRESS_FUNCTIONS(plan_of, describe)

static const struct fault_metric totals[] = {
    {"bytes_per_second", "WAL written", "MiB/s", METRIC_MIB, .decimals = 1},
    {"replay_lag_bytes", "replay lag", "MiB", METRIC_MIB, .decimals = 1},
    {0},
};

static const char *const shown_params[] = {"rate", NULL};
static const struct fault_metrics metrics = {.params = shown_params, .totals = totals};

const struct fault fault_postgres_wal = {
    STRESS_FAULT,
    .name = "postgres.wal",
    .summary = "write additional WAL at a fixed rate",
    .loses = "nothing; the server stops if the WAL volume fills up",
    .excludes = "postgres-wal",
    .settle_ms = SETTLE_MS,
    .forecast = forecast,
    .metrics = &metrics,
    .manual = {.effect =
                   "The messages change no table and compress only partly. While it writes size, "
                   "the fault waits whenever a slot has used half of max_slot_wal_keep_size, and "
                   "stops early after 20 s of that. Under Patroni, which advances the standbys' "
                   "slots once a cycle, it also slows down after writing half of that setting.",
               .verified = "It is partial below 80% of the rate.",
               .models = "a bulk load, a table rewrite"},
    .example = {.target = "c1", .with = "rate=4MiB/s", .hold_ms = 5000},
    .tests = {.quick = "rate=1MiB/s"},
};
