/* SPDX-License-Identifier: MIT */
/*
 * postgres.write-load: transfers on random accounts bring the server's WAL up to a rate.
 *
 * Redo takes time for each record and for each page that is not cached. So the accounts are those
 * of pgbench, and a transfer writes about as many records and bytes as a transaction of pgbench's
 * default script; tests/bench/redo compares them. Many transfers share a statement and a commit.
 *
 * Every session compares the server's WAL position with the clock, and writes a part of what is
 * missing. That follows full-page images and other writers, and needs no state that a failover
 * could lose.
 */
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "faults/postgres/kept_table.h"
#include "faults/postgres/stress.h"
#include "lib/base/quote.h"

enum { SETTLE_MS = 3000, LANES = 64, HISTORY_BYTES_MIN = 8 << 20 };
enum { ACCOUNT_BYTES = 157 }; /* with its index entry */

PARAMS(
    OPTIONAL(
        THROUGHPUT, rate, .minimum = 1024, .maximum = INT64_C(1) << 40,
        .help =
            "WAL rate of the whole server; by default what the standbys and the archiver follow"),
    DEFAULT(SIZE, size, "128MiB", .minimum = 1 << 20, .maximum = INT64_C(1) << 40,
            .help = "size of the table, with its index"),
    DEFAULT(INTEGER, clients, "4", .minimum = 1, .maximum = LANES,
            .help = "sessions that update the table"),
    OPTIONAL(BOOLEAN, keep,
             .help = "leave the table for the next injection; `ordeal recover` drops it"),
    STORM_TARGET_PARAMS);

enum figure { WRITTEN, TABLE_BYTES, FIGURES };

/*
 * The transfers to make now. A segment switch skips the rest of a segment, which therefore counts
 * only as far as the rate explains it. At most two seconds are made up for after a stall.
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
    " missing := greatest(-rate - 1e5, least(2 * rate, coalesce(was[3] + due - written, 0)));"
    " PERFORM set_config('ordeal.pace', ARRAY[at, lsn, missing]::text, false);"
    " IF missing < rate THEN PERFORM pg_sleep(0.04); END IF;"
    " RETURN greatest(0, least(1000, ceil(missing / clients / 3000))); END $$";

static const char standbys[] =
    "CREATE VIEW standbys AS SELECT r.* FROM pg_stat_replication AS r JOIN pg_stat_activity AS a"
    " USING (pid) WHERE a.datid IS NULL AND r.replay_lsn IS NOT NULL";

static const char at_start[] =
    "CREATE TABLE at_start AS SELECT application_name, replay_lag > '10s' AS delayed FROM standbys";

/* A missing standby counts as behind, but replay that is held does not. */
static const char behind[] =
    "CREATE FUNCTION behind() RETURNS bool LANGUAGE plpgsql SECURITY DEFINER"
    " SET search_path FROM CURRENT AS $$ DECLARE"
    " was float8[] := nullif(current_setting('ordeal.replay', true), '');"
    " at float8 := extract(epoch FROM clock_timestamp());"
    " near float8 := pg_current_wal_lsn() - '0/0' - 16 * 2 ^ 20; s record; BEGIN"
    " SELECT count(*), min(flush_lsn - '0/0') AS flushed, min(replay_lsn - '0/0') FILTER (WHERE"
    " application_name NOT IN (SELECT application_name FROM at_start WHERE delayed)) AS replayed"
    " INTO s FROM standbys;"
    " IF s.replayed IS DISTINCT FROM was[2] THEN was := ARRAY[at, s.replayed];"
    " PERFORM set_config('ordeal.replay', was::text, false); END IF;"
    " RETURN (s.count < (SELECT count(*) FROM at_start) OR s.flushed < near"
    " OR (s.replayed < near AND at < was[1] + 2)"
    " OR (SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready') > 2) IS TRUE;"
    " END $$";

/* A slot must last 40 s, since an HA manager advances its copies only once a cycle. */
#define SLOT_RATE "pg_size_bytes(current_setting('max_slot_wal_keep_size')) / 40.0"

/* Like `paced`, without a rate. */
static const char followed[] =
    "CREATE FUNCTION followed(clients int) RETURNS int LANGUAGE plpgsql AS $$ DECLARE"
    " rate float8 := " SLOT_RATE "; BEGIN"
    " IF behind() THEN PERFORM pg_sleep(0.05); RETURN 0; END IF;"
    " RETURN CASE WHEN rate > 0 THEN paced(rate, clients) ELSE 300 END; END $$";

static const char history[] =
    "CREATE TABLE history (lane int, amount int, account bigint, at timestamptz)"
    " WITH (autovacuum_enabled = off); CREATE INDEX ON history (lane, at)";

/* A commit that waits for a standby keeps its locks. */
static const char trimmed[] =
    "CREATE FUNCTION trimmed(most bigint) RETURNS void LANGUAGE plpgsql SET lock_timeout = '2s'"
    " AS $$ BEGIN IF pg_total_relation_size('history') > most THEN TRUNCATE history; END IF;"
    " EXCEPTION WHEN lock_not_available THEN END $$";

/* The superuser reads the table, so a schema of this name that is another role's is an error. */
static const char *create_accounts(struct arena *arena, const char *schema, const char *user)
{
    return arena_printf(
        arena,
        "DO $$ BEGIN IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = '%s'"
        " AND pg_get_userbyid(nspowner) = current_user) THEN CREATE SCHEMA %s; END IF; END $$;"
        "GRANT USAGE ON SCHEMA %s TO PUBLIC; SET LOCAL search_path = %s, pg_temp;"
        "CREATE TABLE IF NOT EXISTS accounts (id bigint PRIMARY KEY, balance int, filler char(84))"
        " WITH (autovacuum_enabled = off);"
        "GRANT SELECT ON accounts TO PUBLIC; GRANT UPDATE (balance) ON accounts TO %s",
        schema, schema, schema, schema, quote_identifier(arena, user));
}

/*
 * Adds the missing rows, 2.2 MB of WAL at a time. It slows down for the standbys, the archiver and
 * the slots, but never stops. The checkpoint keeps this WAL out of the redo that is measured.
 */
static const char *fill_accounts(struct arena *arena, const char *table, int64_t rows)
{
    return arena_printf(
        arena,
        "DO $$ DECLARE wanted bigint := %" PRId64 "; rate float8 := " SLOT_RATE ";"
        " done bigint := (SELECT coalesce(max(id) + 1, 0) FROM %s); BEGIN"
        " IF done >= wanted THEN RETURN; END IF; WHILE done < wanted LOOP"
        " INSERT INTO %s SELECT generate_series(done, least(done + 10000, wanted) - 1), 0, '';"
        " IF rate > 0 THEN PERFORM pg_sleep(least(1, 2.2e6 / rate)"
        " - extract(epoch FROM clock_timestamp() - now())); END IF;"
        " done := done + 10000; COMMIT;"
        " FOR i IN 1..10 LOOP EXIT WHEN NOT behind(); PERFORM pg_sleep(0.05); END LOOP;"
        " END LOOP; CHECKPOINT; END $$",
        rows, table, table);
}

/*
 * Sessions in different lanes do not wait for each other, and the order of the index rules out a
 * deadlock. The pause comes before the call, so that it holds no lock.
 */
static const char *create_transfer(struct arena *arena, const char *table, int64_t rows)
{
    return arena_printf(
        arena,
        "CREATE FUNCTION transfer(n int) RETURNS void LANGUAGE plpgsql SET enable_seqscan = off"
        " SET enable_bitmapscan = off SET jit = off SET plan_cache_mode = force_generic_plan"
        " AS $$ DECLARE own int := floor(random() * %d); delta int := random() * 1e4 - 5e3;"
        " ids bigint[] := ARRAY(SELECT floor(random() * %" PRId64 ")::bigint * %d + own"
        " FROM generate_series(1, n)); BEGIN"
        " WITH changed AS (UPDATE %s SET balance = balance + delta WHERE id = ANY (ids)"
        " RETURNING id) INSERT INTO history SELECT own, side * delta, id, clock_timestamp()"
        " FROM changed, (VALUES (1), (-1)) AS sides (side); END $$",
        LANES, rows / LANES, LANES, table);
}

static const char *work_of(struct arena *arena, const struct fault_params *params, int version)
{
    int64_t rate = params->rate.value, clients = params->clients;

    return arena_printf(arena, "SELECT transfer(%s)%s",
                        rate == 0
                            ? arena_printf(arena, "followed(%" PRId64 ")", clients)
                            : arena_printf(arena, "paced(%" PRId64 ", %" PRId64 ")", rate, clients),
                        version >= 15 ? ", pg_stat_force_next_flush()" : ""); /* for pg_stat_wal */
}

enum { BATCH_RATE = 1000 }; /* of a session; a transaction is a batch of transfers */

static struct stress plan_of(struct arena *arena, const struct fault_context *context,
                             const struct fault_params *params)
{
    const char *schema = params->keep ? KEPT_TABLE_SCHEMA : stress_schema(arena, context);
    const char *table = arena_printf(arena, "%s.accounts", schema);
    int64_t rows = params->size / ACCOUNT_BYTES;
    const char *accounts = create_accounts(arena, schema, context->database->workload.user);
    const char *transfer = create_transfer(arena, table, rows);
    /* `behind` is the last function, since the sessions are granted all that exist by then */
    const char *const setup[] = {accounts, history, paced,    standbys, at_start,
                                 followed, trimmed, transfer, behind,   NULL};
    const char **fill = arena_array(arena, 2, sizeof *fill);

    fill[0] = fill_accounts(arena, table, rows);
    return (struct stress){
        .title = "postgres.write-load",
        .back_off_ms = 2000, /* logins take CPU time from the redo that is measured */
        .setup = memcpy(arena_alloc(arena, sizeof setup), setup, sizeof setup),
        .fill = fill,
        .session = "SET default_transaction_isolation = 'read committed'",
        .work_count = 1,
        .works = {{work_of(arena, params, context->database->version), (size_t) params->clients}},
        .uses = {.per_second = {BATCH_RATE * (double) params->clients}},
        .sample_sql = arena_printf(arena,
                                   "SELECT (pg_current_wal_lsn() - '0/0')::bigint,"
                                   " pg_total_relation_size('%s') FROM trimmed(%" PRId64 ")",
                                   table, MAX(params->size / 4, HISTORY_BYTES_MIN)),
        .figure_count = FIGURES,
    };
}

static void forecast(const struct fault_context *, const struct fault_params *params,
                     struct forecast *ret_forecast)
{
    stress_forecast_fill(params->size * 3 / 2, ret_forecast);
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
    .forecast = forecast,
    .excludes = "postgres-write-load",
    .settle_ms = SETTLE_MS,
    .manual =
        {.effect =
             "The sessions update random rows of a table like pgbench_accounts, and insert into an "
             "indexed history, until the server's total reaches the rate. This WAL replays about "
             "as fast as pgbench's. Building the table writes 1.5 times its size in WAL, and ends "
             "with a checkpoint. Without a rate, the sessions pause while a standby is missing or "
             "16 MiB behind, or over two WAL files wait for the archiver. They do not wait for "
             "replay that is delayed or stands still, and write at most max_slot_wal_keep_size in "
             "40 s. A transaction updates up to 1,000 rows, and inserts two for each. The history "
             "is truncated at a quarter of size, but not below 8 MiB. Under an old snapshot, the "
             "table grows by up to a third of the WAL.",
         .verified = "It is partial below 80% of the rate.",
         .models = "the busiest hour of the day"},
    .example = {.target = "c1", .with = "rate=2MiB/s", .hold_ms = 8000},
    .tests = {.quick = "rate=256KiB/s size=1MiB clients=1"},
};
