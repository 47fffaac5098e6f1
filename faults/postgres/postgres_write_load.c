/* SPDX-License-Identifier: MIT */
/*
 * postgres.write-load: updates of random pages bring the server's WAL up to a rate.
 *
 * The table has one row on each page, so it is filled with little WAL, and redo needs another page
 * for each kilobyte. Every session compares the server's WAL position with the clock, and writes a
 * part of what is missing. That follows full-page images and other writers, and needs no state that
 * a failover could lose.
 */
#include <inttypes.h>

#include "faults/postgres/stress.h"

enum { SETTLE_MS = 3000, PAGE_BYTES = 8192, LANES = 16 };

PARAMS(
    OPTIONAL(
        THROUGHPUT, rate, .minimum = 1024, .maximum = INT64_C(1) << 40,
        .help =
            "WAL rate of the whole server; by default what the standbys and the archiver follow"),
    DEFAULT(SIZE, size, "128MiB", .minimum = 1 << 20, .maximum = INT64_C(1) << 40,
            .help = "size of the table"),
    DEFAULT(INTEGER, clients, "4", .minimum = 1, .maximum = LANES,
            .help = "sessions that update the table"),
    STORM_TARGET_PARAMS);

enum figure { WRITTEN, TABLE_BYTES, FIGURES };

/*
 * The rows to update now. A segment switch skips the rest of a segment, which therefore counts only
 * as far as the rate explains it. At most two seconds are made up for after a stall.
 */
static const char paced[] =
    "CREATE FUNCTION paced(rate float8, clients int) RETURNS int LANGUAGE plpgsql AS $$ DECLARE"
    " was float8[] := nullif(current_setting('ordeal.pace', true), '');"
    " at float8 := extract(epoch FROM clock_timestamp());"
    " lsn bigint := pg_current_wal_insert_lsn() - '0/0';"
    " segment bigint := pg_size_bytes(current_setting('wal_segment_size'));"
    " rest bigint := segment - was[2]::bigint % segment;"
    " due float8 := rate * (at - was[1]); written float8 := lsn - was[2]; missing float8; BEGIN"
    " IF written >= rest THEN written := written - rest + least(rest, 2 * due); END IF;"
    " missing := greatest(-rate, least(2 * rate, coalesce(was[3] + due - written, 0)));"
    " PERFORM set_config('ordeal.pace', ARRAY[at, lsn, missing]::text, false);"
    " IF missing < rate THEN PERFORM pg_sleep(0.04); END IF;"
    " RETURN greatest(0, least(1000, ceil(missing / clients / 3000))); END $$";

static const char standbys[] =
    "CREATE VIEW standbys AS SELECT r.* FROM pg_stat_replication AS r JOIN pg_stat_activity AS a"
    " USING (pid) WHERE a.datid IS NULL AND r.replay_lsn IS NOT NULL";

static const char at_start[] =
    "CREATE TABLE at_start AS SELECT application_name, replay_lag > '10s' AS delayed FROM standbys";

/*
 * The same without a rate. It waits for a missing standby, but not for replay that is held. A slot
 * must last 40 s, since an HA manager advances its copies on the standbys only once a cycle.
 */
static const char followed[] =
    "CREATE FUNCTION followed(clients int) RETURNS int LANGUAGE plpgsql SECURITY DEFINER"
    " SET search_path FROM CURRENT AS $$ DECLARE"
    " was float8[] := nullif(current_setting('ordeal.replay', true), '');"
    " at float8 := extract(epoch FROM clock_timestamp());"
    " keep float8 := pg_size_bytes(current_setting('max_slot_wal_keep_size'));"
    " near float8 := pg_current_wal_lsn() - '0/0' - 16 * 2 ^ 20; s record; BEGIN"
    " SELECT count(*), min(flush_lsn - '0/0') AS flushed, min(replay_lsn - '0/0') FILTER (WHERE"
    " application_name NOT IN (SELECT application_name FROM at_start WHERE delayed)) AS replayed"
    " INTO s FROM standbys;"
    " IF s.replayed IS DISTINCT FROM was[2] THEN was := ARRAY[at, s.replayed];"
    " PERFORM set_config('ordeal.replay', was::text, false); END IF;"
    " IF s.count < (SELECT count(*) FROM at_start) OR s.flushed < near"
    " OR (s.replayed < near AND at < was[1] + 2)"
    " OR (SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready') > 2"
    " THEN PERFORM pg_sleep(0.05); RETURN 0; END IF;"
    " RETURN CASE WHEN keep > 0 THEN paced(keep / 40, clients) ELSE 200 END; END $$";

/* An old snapshot keeps every row version. The sessions insert the rows again. */
static const char trimmed[] =
    "CREATE FUNCTION trimmed(most bigint) RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN"
    " IF pg_relation_size('pages') > most THEN TRUNCATE pages; END IF;"
    " RETURN pg_relation_size('pages'); END $$";

/* All of it changes: the WAL leaves out a common prefix and suffix. */
#define FILLER "repeat(md5(random()::text), 32)"

/* Sessions in different lanes do not wait for each other, and the order rules out a deadlock. */
static const char *update_of(struct arena *arena, const struct fault_params *params, int64_t rows,
                             int version)
{
    int64_t rate = params->rate.value, clients = params->clients;

    return arena_printf(
        arena,
        "INSERT INTO pages SELECT id, " FILLER " FROM (SELECT DISTINCT floor(random() * %" PRId64
        ")::int * %d + (SELECT floor(random() * %d)::int) AS id FROM generate_series(1, %s)"
        " ORDER BY 1) AS chosen ON CONFLICT (id) DO UPDATE SET filler = excluded.filler%s",
        rows / LANES, LANES, LANES,
        rate == 0 ? arena_printf(arena, "followed(%" PRId64 ")", clients)
                  : arena_printf(arena, "paced(%" PRId64 ", %" PRId64 ")", rate, clients),
        version >= 15 ? "; SELECT pg_stat_force_next_flush()" : ""); /* for pg_stat_wal */
}

static struct stress plan_of(struct arena *arena, const struct fault_context *context,
                             const struct fault_params *params)
{
    static const char table[] = "CREATE TABLE pages (id int PRIMARY KEY, filler text)"
                                " WITH (autovacuum_enabled = off, fillfactor = 20)";
    static const char *const setup[] = {table, paced, standbys, at_start, followed, trimmed, NULL};
    int64_t size = params->size, rows = size / PAGE_BYTES;
    const char **fill = arena_array(arena, 2, sizeof *fill);

    fill[0] =
        arena_printf(/* no faster than the slots allow; see `followed` */
                     arena,
                     "DO $$ DECLARE todo int := %" PRId64 "; n int;"
                     " keep float8 := pg_size_bytes(current_setting('max_slot_wal_keep_size'));"
                     " BEGIN WHILE todo > 0 LOOP n := least(todo, 1000); todo := todo - n;"
                     " INSERT INTO pages SELECT id, " FILLER
                     " FROM generate_series(todo, todo + n - 1) AS id;"
                     " IF keep > 0 THEN PERFORM pg_sleep(least(1, n * 1200 / (keep / 40))); END "
                     "IF; END LOOP; END $$",
                     rows);
    return (struct stress){
        .title = "postgres.write-load",
        .back_off_ms = 2000, /* logins take CPU time from the redo that is measured */
        .setup = setup,
        .fill = fill,
        .session = "SET default_transaction_isolation = 'read committed'",
        .work_count = 1,
        .works = {{update_of(arena, params, rows, context->database->version),
                   (size_t) params->clients}},
        .sample_sql = arena_printf(
            arena, "SELECT (pg_current_wal_lsn() - '0/0')::bigint, trimmed(%" PRId64 ")", 2 * size),
        .figure_count = FIGURES,
    };
}

static void describe(const struct fault_params *params, const int64_t *numbers, json_t *json,
                     struct observation *ret_observation)
{
    double written = stress_rate(numbers, WRITTEN);
    int64_t table = stress_figure(numbers, TABLE_BYTES).most;
    bool reached = numbers[STRESS_WORKED] > 0 && written > 0.8 * (double) params->rate.value;

    json_object_update_new(json, json_pack("{s:f, s:I}", "bytes_per_second", written, "table_bytes",
                                           (json_int_t) table));
    observation_set(ret_observation, reached ? EFFECT_ACTIVE : EFFECT_PARTIAL, json,
                    "%.1f MiB/s of WAL, with updates of a table of up to %.0f MiB",
                    written / 0x1p20, (double) table / 0x1p20);
}

STRESS_FUNCTIONS(plan_of, describe)

const struct fault fault_postgres_write_load = {
    STRESS_FAULT,
    .name = "postgres.write-load",
    .summary = "update random pages so that the server writes WAL at a set rate",
    .loses = "nothing; the server stops if the WAL volume fills up",
    .revision = 1,
    .excludes = "postgres-write-load",
    .settle_ms = SETTLE_MS,
    .example = {.target = "c1", .with = "rate=2MiB/s", .hold_ms = 8000},
    .tests = {.quick = "rate=256KiB/s size=1MiB clients=1"},
};
