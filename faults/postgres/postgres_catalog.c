/* SPDX-License-Identifier: MIT */
/*
 * postgres.catalog: many tables, and sessions that have used each of them once. What a session
 * remembers of them it keeps until it ends.
 */
#include <inttypes.h>
#include <stdio.h>

#include "faults/postgres/stress.h"
#include "lib/base/buffer.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"

enum { SETTLE_MS = 2000, RELATIONS_MAX = 1000000, BATCH = 100 };
enum { VACUUMED_MAX = 25000 }; /* their names fit in one query of lib/pgwire */

PARAMS(DEFAULT(INTEGER, relations, "10000", .minimum = BATCH, .maximum = RELATIONS_MAX,
               .help = "number of tables; about 2000 are created or dropped per second"),
       DEFAULT(INTEGER, clients, "4", .minimum = 1, .maximum = STORM_CLIENTS_MAX / 2,
               .help = "sessions that access all tables repeatedly"),
       OPTIONAL(BOOLEAN, vacuum,
                .help = "vacuum all tables in one statement instead of reading them"),
       STORM_TARGET_PARAMS);

enum figure { OWN, THROUGH, TOTAL, USED, CACHE, RETAINED, FIGURES };

/* --- the work -------------------------------------------------------------------------------- */

/* Contexts are a session's own affair: each writes down its own, from PostgreSQL 14 on. */
#define NOTE_FUNCTION                                                                              \
    "CREATE FUNCTION note() RETURNS void LANGUAGE sql SECURITY DEFINER"                            \
    " SET search_path FROM CURRENT AS $$"                                                          \
    " INSERT INTO contexts SELECT pg_backend_pid(), sum(total_bytes), sum(used_bytes),"            \
    " sum(total_bytes) FILTER (WHERE name = 'CacheMemoryContext'),"                                \
    " sum(free_bytes) FILTER (WHERE name = 'PgStat Pending' AND free_bytes > used_bytes)"          \
    " FROM pg_backend_memory_contexts ON CONFLICT (pid) DO UPDATE"                                 \
    " SET total = excluded.total, used = excluded.used, cache = excluded.cache,"                   \
    " retained = excluded.retained $$"

/* VACUUM names its tables, since the workload's user may own others. */
static struct storm_work work_of(struct arena *arena, const struct fault_params *params)
{
    struct storm_work work = {.clients = (size_t) params->clients};
    OWNED_BUFFER struct buffer tables = BUFFER(RELATIONS_MAX * sizeof ",one1000000");

    if (!params->vacuum) {
        work.sql = arena_printf(arena,
                                "DO $$ BEGIN FOR i IN 1..%" PRId64 " LOOP"
                                " EXECUTE 'SELECT FROM one' || i; IF i %% %d = 0 THEN COMMIT;"
                                " END IF; END LOOP; PERFORM note(); END $$",
                                params->relations, BATCH);
        return work;
    }
    for (int64_t i = 2; i <= params->relations; i++)
        buffer_printf(&tables, ",one%" PRId64, i);
    work.sql = arena_printf(arena, "VACUUM one1%s", buffer_text(&tables));
    work.then = "SELECT note()";
    return work;
}

static struct stress plan_of(struct arena *arena, const struct fault_context *context,
                             const struct fault_params *params)
{
    int64_t relations = params->relations;
    bool told = context->database->version >= 14;
    const char **texts = arena_array(arena, 5, sizeof *texts);

    texts[0] = "CREATE TABLE contexts (pid int PRIMARY KEY, total bigint, used bigint, cache "
               "bigint, retained bigint)";
    texts[1] = told ? NOTE_FUNCTION
                    : "CREATE FUNCTION note() RETURNS void LANGUAGE sql AS"
                      " 'INSERT INTO contexts VALUES (pg_backend_pid()) ON CONFLICT DO NOTHING'";
    /* VACUUM skips the tables of other owners, and has no pending statistics for empty ones */
    const char *own = arena_printf(arena,
                                   " EXECUTE format('ALTER TABLE one%%s OWNER TO %%I', i, %s);"
                                   " EXECUTE format('INSERT INTO one%%s VALUES (1)', i);",
                                   quote_literal(arena, context->database->workload.user));
    const char *create = arena_printf(arena,
                                      "BEGIN FOR i IN 1..%" PRId64 " LOOP"
                                      " EXECUTE 'CREATE TABLE one' || i || ' (id int)';%s"
                                      " IF i %% %d = 0 THEN COMMIT; END IF; END LOOP; END",
                                      relations, params->vacuum ? own : "", BATCH);
    texts[3] = arena_printf(arena, "DO %s", quote_literal(arena, create));
    return (struct stress){
        .title = "postgres.catalog",
        .setup = texts,    /* until the third, */
        .fill = texts + 3, /* and until the fifth */
        .session = "SET synchronous_commit = local",
        .work_count = 1,
        .works = {work_of(arena, params)},
        .sample_sql = arena_printf(
            arena,
            "SELECT max(1024 * substring(pg_read_file('/proc/' || pid || '/smaps_rollup', 0, 8192,"
            " true) FROM 'Pss_Anon: +(\\d+)')::bigint), (SELECT count(*) FROM contexts),"
            " (SELECT max(total) FROM contexts),"
            " (SELECT max(used) FROM contexts), (SELECT max(cache) FROM contexts),"
            " (SELECT max(retained) FROM contexts)"
            " FROM pg_stat_activity WHERE application_name = 'ordeal %s'"
            " AND pid <> pg_backend_pid()",
            context->uid),
        .figure_count = FIGURES,
        .unsupported = params->vacuum && relations > VACUUMED_MAX
                           ? arena_printf(arena, "vacuum takes at most %d relations", VACUUMED_MAX)
                           : NULL,
    };
}

/* --- observe --------------------------------------------------------------------------------- */

static void describe(const struct fault_params *params, const int64_t *numbers, json_t *json,
                     struct observation *ret_observation)
{
    int64_t relations = params->relations;
    int64_t own = stress_figure(numbers, OWN).most, total = stress_figure(numbers, TOTAL).most;
    int64_t used = stress_figure(numbers, USED).most, cache = stress_figure(numbers, CACHE).most;
    char contexts[128] = "";

    if (total > 0) /* PostgreSQL 13 does not show them */
        snprintf(contexts, sizeof contexts,
                 "; memory contexts: %.1f MiB allocated, %.1f used, %.1f for the catalog cache",
                 (double) total / 0x1p20, (double) used / 0x1p20, (double) cache / 0x1p20);
    json_object_update_new(json,
                           json_pack("{s:I, s:I, s:I, s:I, s:f}", "session_bytes", (json_int_t) own,
                                     "context_bytes", (json_int_t) total, "context_used_bytes",
                                     (json_int_t) used, "cache_bytes", (json_int_t) cache,
                                     "passes_per_second", stress_worked(numbers, 0)));
    if (params->vacuum)
        json_object_set_new(json, "retained_bytes",
                            json_integer(stress_figure(numbers, RETAINED).most));
    observation_set(ret_observation,
                    stress_figure(numbers, THROUGH).most > 0 && own > 1024 * relations
                        ? EFFECT_ACTIVE
                        : EFFECT_PARTIAL,
                    json, "after %" PRId64 " tables a session uses %.1f MiB%s", relations,
                    (double) own / 0x1p20, contexts);
}

STRESS_FUNCTIONS(plan_of, describe)

static const struct fault_metric totals[] = {
    {"session_bytes", "memory per session", "MiB", METRIC_MIB, .decimals = 1,
     .compared_as = "memory"},
    {"context_bytes", "memory contexts allocated", "MiB", METRIC_MIB, .decimals = 1,
     .zero_is_unknown = true},
    {"context_used_bytes", "memory contexts used", "MiB", METRIC_MIB, .decimals = 1,
     .zero_is_unknown = true},
    {"cache_bytes", "catalog cache", "MiB", METRIC_MIB, .decimals = 1, .zero_is_unknown = true},
    {"retained_bytes", "freed but retained for statistics", "MiB", METRIC_MIB, .decimals = 1,
     .zero_is_unknown = true, .compared_as = "retained"},
    {0},
};

static const char *const shown_params[] = {"relations", NULL};
static const struct fault_metrics metrics = {.params = shown_params, .totals = totals};

const struct fault fault_postgres_catalog = {
    STRESS_FAULT,
    .name = "postgres.catalog",
    .summary = "create many tables and fill the catalog caches of sessions with them",
    .loses = "nothing; the system catalogs remain somewhat larger",
    .excludes = "postgres-catalog",
    .settle_ms = SETTLE_MS,
    .metrics = &metrics,
    .manual =
        {.effect = "A session caches the metadata of every table that it uses. With vacuum, which "
                   "takes at most 25,000 tables, the report also has the memory that the context "
                   "PgStat Pending retains.",
         .verified =
             "It is partial until a session has used every table, and holds over 1 KiB for each.",
         .models = "a schema for each customer, with sessions that live for weeks"},
    .example = {.target = "c1", .with = "relations=2000 clients=2", .hold_ms = 6000},
    .tests = {.quick = "clients=1 relations=2000", .minimal = "clients=1 relations=200"},
};
