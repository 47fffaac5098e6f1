/* SPDX-License-Identifier: MIT */
/*
 * postgres.update: rows of a table that is larger than the server's memory are changed at random,
 * so that each change waits for the disk: to read the page, and to sync the WAL.
 */
#include <inttypes.h>
#include <string.h>

#include "faults/postgres/stress.h"

enum {
    SETTLE_MS = 3000,
    DELAY_MAX_MS = 60000,
    ROW_BYTES = 1000,
    ROW_PERCENT = 13, /* of a page, with its header */
    PAGE_BYTES = 8192
};

PARAMS(
    DEFAULT(CHOICE, kind, "update", .choices = "update|upsert|read",
            .help = "upsert: INSERT ... ON CONFLICT DO UPDATE; read: by primary key"),
    DEFAULT(
        SIZE, size, "256MiB", .minimum = 1 << 20, .maximum = INT64_C(1) << 50,
        .help =
            "size of the table; it must exceed the server's memory for sessions to wait for pages"),
    DEFAULT(INTEGER, clients, "16", .minimum = 1, .maximum = STORM_CLIENTS_MAX / 2,
            .help = "sessions that run the statement continuously"),
    FIELD(DEFAULT, INTEGER, rows_a_page, "rows-a-page", "6", .minimum = 1, .maximum = 6,
          .help =
              "rows per page; fewer rows fill the table faster and make full-page images smaller"),
    DEFAULT(DURATION, delay, "0s", .maximum = DELAY_MAX_MS,
            .help = "pause between filling the table and the first statement, so that a disk.limit "
                    "can start"),
    STORM_TARGET_PARAMS);

/* Sessions that do something just now, and what for. */
enum figure { BUSY, PAGE_WAITS, WAL_WAITS, STANDBY_WAITS, PAGES_READ, FIGURES };

/* --- the work -------------------------------------------------------------------------------- */

#define ANY_ROW "(SELECT 1 + floor(random() * %" PRId64 ")::bigint)"

static const char *text_of(struct arena *arena, const char *kind, int64_t rows)
{
    if (strcmp(kind, "read") == 0)
        return arena_printf(arena, "SELECT balance FROM accounts WHERE id = " ANY_ROW, rows);
    if (strcmp(kind, "upsert") == 0)
        return arena_printf(arena,
                            "INSERT INTO accounts SELECT " ANY_ROW ", 1, '' ON CONFLICT (id)"
                            " DO UPDATE SET balance = accounts.balance + 1",
                            rows);
    return arena_printf(arena, "UPDATE accounts SET balance = balance + 1 WHERE id = " ANY_ROW,
                        rows);
}

static struct stress plan_of(struct arena *arena, const struct fault_context *context,
                             const struct fault_params *params)
{
    static const char *const setup[] = {NULL};
    int64_t each = params->rows_a_page;
    int64_t rows = params->size / PAGE_BYTES * each;
    const char **fill = arena_array(arena, 4, sizeof *fill);

    /* seven would fit: changed ones stay on their page, and leave autovacuum nothing to do */
    fill[0] =
        arena_printf(arena,
                     "CREATE TABLE accounts (id bigint PRIMARY KEY, balance bigint, filler text)"
                     " WITH (autovacuum_enabled = off, fillfactor = %" PRId64 ")",
                     each * ROW_PERCENT + 1);
    fill[1] = arena_printf(arena,
                           "INSERT INTO accounts SELECT id, 0, repeat('x', %d)"
                           " FROM generate_series(1, %" PRId64 ") AS id",
                           ROW_BYTES, rows);
    /* or readers would write: hint bits. It takes as long as the rest, and writers need none */
    if (choice_is(params->kind, "read"))
        fill[2] = "VACUUM accounts";
    return (struct stress){
        .title = "postgres.update",
        .setup = setup,
        .fill = fill,
        .delay_ms = (int) params->delay,
        .session = "",
        .work_count = 1,
        .works = {{text_of(arena, params->kind, rows), (size_t) params->clients}},
        .uses = {.per_second = {choice_is(params->kind, "read")
                                    ? 0
                                    : SESSION_RATE * (double) params->clients}},
        .sample_sql = arena_printf(
            arena,
            "SELECT count(*)," /* from 18, a session can wait for an I/O worker that reads for it */
            " count(*) FILTER (WHERE wait_event IN ('DataFileRead', 'AioIoCompletion')),"
            " count(*) FILTER (WHERE wait_event IN ('WALSync', 'WalSync', 'WALWrite', 'WalWrite')),"
            " count(*) FILTER (WHERE wait_event = 'SyncRep'),"
            " (SELECT heap_blks_read + idx_blks_read FROM pg_statio_all_tables"
            " WHERE relid = 'accounts'::regclass)"
            " FROM pg_stat_activity WHERE application_name = 'ordeal %s' AND state = 'active'"
            " AND pid <> pg_backend_pid()",
            context->uid),
        .figure_count = FIGURES,
    };
}

static enum status fit_url(struct fault_params *params, int64_t connections, struct error *err)
{
    TRY(storm_refuse_url(params->size > 256 << 20, "size above 256MiB",
                         "the free disk space is unknown", err));
    return storm_fit_url(STORM_ROUTE(params), &params->clients, NULL, 0, connections, err);
}

static void forecast(const struct fault_context *, const struct fault_params *params,
                     struct forecast *ret_forecast)
{
    stress_forecast_fill(params->size, ret_forecast);
}

/* --- observe --------------------------------------------------------------------------------- */

static int64_t settles_ms(const struct fault_params *params)
{
    return params->delay + SETTLE_MS;
}

/* Which part of the time of a change went there, by who was seen waiting for what. */
static double part_of(const int64_t *numbers, enum figure figure)
{
    int64_t busy = stress_figure(numbers, BUSY).sum;

    return busy > 0 ? (double) stress_figure(numbers, figure).sum / (double) busy : 0;
}

/* N clients without a pause: the mean latency is N divided by the rate (Little's law). */
static void describe(const struct fault_params *params, const int64_t *numbers, json_t *json,
                     struct observation *ret_observation)
{
    double rate = stress_worked(numbers, 0);
    double mean_ms = rate > 0 ? 1000 * (double) params->clients / rate : 0;
    double pages_ms = mean_ms * part_of(numbers, PAGE_WAITS);
    double wal_ms = mean_ms * part_of(numbers, WAL_WAITS);
    double standby_ms = mean_ms * part_of(numbers, STANDBY_WAITS);
    double reads = rate > 0 ? stress_rate(numbers, PAGES_READ) / rate : 0;

    json_object_update_new(
        json, json_pack("{s:f, s:f, s:I, s:I, s:f, s:f, s:f, s:f}", "per_second", rate, "mean_ms",
                        mean_ms, "p50_us", (json_int_t) numbers[STRESS_P50_US], "p99_us",
                        (json_int_t) numbers[STRESS_P99_US], "pages_ms", pages_ms, "wal_ms", wal_ms,
                        "standby_ms", standby_ms, "pages_read_each", reads));
    observation_set(ret_observation, reads > 0.5 ? EFFECT_ACTIVE : EFFECT_PARTIAL, json,
                    "%.0f statements/s, %.1f ms each: %.1f for pages, %.1f to sync WAL, %.1f for a "
                    "standby; p99 %.1f ms; %.1f pages read per statement",
                    rate, mean_ms, pages_ms, wal_ms, standby_ms,
                    (double) numbers[STRESS_P99_US] / 1000, reads);
}

STRESS_FUNCTIONS(plan_of, describe)

static const struct fault_metric totals[] = {
    {"per_second", "statements", "1/s", 1, .decimals = 0, .compared_as = "changes",
     .higher_is_better = true},
    {"mean_ms", "mean latency", "ms", 1, .decimals = 2, .zero_is_unknown = true},
    {"p50_us", "p50 latency", "ms", 1e-3, .decimals = 2, .zero_is_unknown = true,
     .compared_as = "p50"},
    {"p99_us", "p99 latency", "ms", 1e-3, .decimals = 2, .zero_is_unknown = true,
     .compared_as = "p99"},
    {"pages_ms", "wait for pages", "ms", 1, .decimals = 2},
    {"wal_ms", "wait for WAL", "ms", 1, .decimals = 2},
    {"standby_ms", "wait for standbys", "ms", 1, .decimals = 2},
    {"pages_read_each", "pages read per statement", "", 1, .decimals = 2},
    {0},
};

static const char *const shown_params[] = {"kind", NULL};
static const struct fault_metrics metrics = {.params = shown_params, .totals = totals};

const struct fault fault_postgres_update = {
    STRESS_FAULT,
    .name = "postgres.update",
    .summary =
        "update random rows of a table larger than memory, so that the disk is the bottleneck",
    .loses = "nothing; it writes to its own schema, which is dropped afterwards",
    .excludes = "postgres-update",
    .settles_ms = settles_ms,
    .fit_url = fit_url,
    .forecast = forecast,
    .metrics = &metrics,
    .manual =
        {.effect = "The report has the sessions' rate and latency, and what they waited for.",
         .verified =
             "It is partial unless most operations read a page from outside the server's buffers.",
         .models = "a move from local NVMe to network storage"},
    .example = {.target = "c1", .with = "size=256MiB clients=4", .hold_ms = 8000},
    .tests = {.quick = "clients=1 size=128MiB",
              .single_server = "clients=1 size=32MiB",
              .minimal = "clients=1 size=1MiB"},
};
