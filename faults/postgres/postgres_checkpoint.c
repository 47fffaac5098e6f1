/* SPDX-License-Identifier: MIT */
/*
 * postgres.checkpoint: checkpoints much more often than configured, while many pages are changed:
 * each change after one writes the whole page into the WAL again.
 */
#include <inttypes.h>
#include <stdio.h>

#include "faults/postgres/stress.h"

enum { SETTLE_MS = 3000, EVERY_MAX_MS = 3600000, ROW_BYTES = 1000, ROWS_A_PAGE = 7 };

PARAMS(DEFAULT(DURATION, every, "2s", .minimum = 100, .maximum = EVERY_MAX_MS,
               .help = "pause between checkpoints"),
       DEFAULT(SIZE, size, "32MiB", .minimum = 1 << 20, .maximum = INT64_C(1) << 40,
               .help = "size of the table that is updated"),
       DEFAULT(INTEGER, clients, "4", .minimum = 1, .maximum = STORM_CLIENTS_MAX / 2,
               .help = "sessions that update the table continuously"),
       STORM_TARGET_PARAMS);

enum figure { CHECKPOINTS, PAGES, WRITE_MS, SYNC_MS, FULL_PAGES, FIGURES };

/* --- the work -------------------------------------------------------------------------------- */

/* Counters left the view of the background writer in 17; full pages are counted from 14 on. */
static const char *sample_sql_of(struct arena *arena, int version)
{
    const char *full = version >= 14 ? "(SELECT wal_fpi FROM pg_stat_wal)" : "NULL";

    if (version >= 17)
        return arena_printf(arena,
                            "SELECT num_timed + num_requested, buffers_written,"
                            " write_time::bigint, sync_time::bigint, %s FROM pg_stat_checkpointer",
                            full);
    return arena_printf(arena,
                        "SELECT checkpoints_timed + checkpoints_req, buffers_checkpoint,"
                        " checkpoint_write_time::bigint, checkpoint_sync_time::bigint,"
                        " %s FROM pg_stat_bgwriter",
                        full);
}

static struct stress plan_of(struct arena *arena, const struct fault_context *context,
                             const struct fault_params *params)
{
    /* the workload's user may not, and PostgreSQL 14 knows nobody else who may */
    static const char *const setup[] = {
        "CREATE FUNCTION flush() RETURNS void LANGUAGE plpgsql SECURITY DEFINER"
        " SET search_path FROM CURRENT AS 'BEGIN CHECKPOINT; END'",
        NULL};
    int64_t rows = params->size / 8192 * ROWS_A_PAGE;
    const char **fill = arena_array(arena, 4, sizeof *fill);

    fill[0] = "CREATE TABLE pages (id int PRIMARY KEY, value int, filler text)"
              " WITH (fillfactor = 90)";
    fill[1] = arena_printf(arena,
                           "INSERT INTO pages SELECT id, 0, repeat('x', %d)"
                           " FROM generate_series(1, %" PRId64 ") AS id",
                           ROW_BYTES, rows);
    fill[2] =
        "CHECKPOINT"; /* one that is on its way would count, with all the time that it has had */
    return (struct stress){
        .title = "postgres.checkpoint",
        .setup = setup,
        .fill = fill,
        .session = "SET synchronous_commit = local",
        .work_count = 2,
        .works = {{arena_printf(arena,
                                "UPDATE pages SET value = value + 1 WHERE id ="
                                " (SELECT 1 + floor(random() * %" PRId64 ")::int)",
                                rows),
                   (size_t) params->clients},
                  {arena_printf(arena, "SELECT flush(); SELECT pg_sleep(%.3f)",
                                (double) params->every / 1000),
                   1}},
        .uses = {.per_second = {SESSION_RATE * (double) params->clients}},
        .sample_sql = sample_sql_of(arena, context->database->version),
        .figure_count = FIGURES,
    };
}

/* --- observe --------------------------------------------------------------------------------- */

static int64_t settles_ms(const struct fault_params *params)
{
    return params->every + SETTLE_MS;
}

static void describe(const struct fault_params *, const int64_t *numbers, json_t *json,
                     struct observation *ret_observation)
{
    int64_t done = stress_figure(numbers, CHECKPOINTS).grown;
    double each = done > 0 ? (double) done : 1;
    double pages = (double) stress_figure(numbers, PAGES).grown / each;
    double write_ms = (double) stress_figure(numbers, WRITE_MS).grown / each;
    double sync_ms = (double) stress_figure(numbers, SYNC_MS).grown / each;
    double full = stress_rate(numbers, FULL_PAGES);
    char images[64] = "";

    if (full > 0) /* PostgreSQL 13 does not count them */
        snprintf(images, sizeof images, ", %.0f full-page images/s", full);
    json_object_update_new(json, json_pack("{s:I, s:f, s:f, s:f, s:f, s:I}", "checkpoints",
                                           (json_int_t) done, "pages_each", pages, "write_ms_each",
                                           write_ms, "full_pages_per_second", full,
                                           "changes_per_second", stress_worked(numbers, 0),
                                           "p99_us", (json_int_t) numbers[STRESS_P99_US]));
    json_object_set_new(json, "ms_each", json_real(write_ms + sync_ms));
    observation_set(
        ret_observation,
        done > 0 && pages > 0 && numbers[STRESS_WORKED + 1] > 0 ? EFFECT_ACTIVE : EFFECT_PARTIAL,
        json, "%" PRId64 " checkpoints, each of %.0f pages in %.0f ms; %.0f updates/s%s", done,
        pages, write_ms + sync_ms, stress_worked(numbers, 0), images);
}

STRESS_FUNCTIONS(plan_of, describe)

static const struct fault_metric totals[] = {
    {"checkpoints", "checkpoints", "", 1, .decimals = 0},
    {"pages_each", "pages per checkpoint", "", 1, .decimals = 0},
    {"write_ms_each", "write time per checkpoint", "ms", 1, .decimals = 0},
    {"ms_each", "time per checkpoint", "ms", 1, .decimals = 0, .zero_is_unknown = true,
     .compared_as = "time"},
    {"full_pages_per_second", "full-page images", "1/s", 1, .decimals = 0, .zero_is_unknown = true},
    {"changes_per_second", "updates", "1/s", 1, .decimals = 0, .compared_as = "changes",
     .higher_is_better = true},
    {"p99_us", "p99 latency", "ms", 1e-3, .decimals = 2, .zero_is_unknown = true},
    {0},
};

static const char *const shown_params[] = {"every", NULL};
static const struct fault_metrics metrics = {.params = shown_params, .totals = totals};

const struct fault fault_postgres_checkpoint = {
    STRESS_FAULT,
    .name = "postgres.checkpoint",
    .summary = "run frequent checkpoints while many pages are modified",
    .loses = "nothing; it writes to its own schema, which is dropped afterwards",
    .excludes = "postgres-checkpoint",
    .settles_ms = settles_ms,
    .metrics = &metrics,
    .manual = {.effect =
                   "After each checkpoint, the next change to a page writes a full-page image.",
               .verified = "It is partial until a checkpoint has written pages.",
               .models = "too small a max_wal_size"},
    .example = {.target = "c1", .with = "every=1s", .hold_ms = 6000},
    .tests = {.quick = "clients=1 size=1MiB every=100ms", .minimal = "clients=1 size=1MiB"},
};
