/* SPDX-License-Identifier: MIT */
/*
 * postgres.catalog: many tables, and sessions that have used each of them once. What a session
 * remembers of them it keeps until it ends.
 */
#include <inttypes.h>
#include <stdio.h>

#include "faults/postgres/stress.h"

enum { SETTLE_MS = 2000, RELATIONS_MAX = 1000000, BATCH = 100 };

PARAMS(DEFAULT(INTEGER, relations, "10000", .minimum = BATCH, .maximum = RELATIONS_MAX,
               .help = "number of tables; about 2000 are created or dropped per second"),
       DEFAULT(INTEGER, clients, "4", .minimum = 1, .maximum = STORM_CLIENTS_MAX / 2,
               .help = "sessions that access all tables repeatedly"),
       STORM_TARGET_PARAMS);

enum figure { OWN, THROUGH, TOTAL, USED, CACHE, FIGURES };

/* --- the work -------------------------------------------------------------------------------- */

/* Contexts are a session's own affair: each writes down its own, from PostgreSQL 14 on. */
#define NOTE_FUNCTION                                                                              \
    "CREATE FUNCTION note() RETURNS void LANGUAGE sql SECURITY DEFINER"                            \
    " SET search_path FROM CURRENT AS $$"                                                          \
    " INSERT INTO contexts SELECT pg_backend_pid(), sum(total_bytes), sum(used_bytes),"            \
    " sum(total_bytes) FILTER (WHERE name = 'CacheMemoryContext')"                                 \
    " FROM pg_backend_memory_contexts ON CONFLICT (pid) DO UPDATE"                                 \
    " SET total = excluded.total, used = excluded.used, cache = excluded.cache $$"

static struct stress plan_of(struct arena *arena, const struct fault_context *context,
                             const struct fault_params *params)
{
    int64_t relations = params->relations;
    bool told = context->database->version >= 14;
    const char **texts = arena_array(arena, 5, sizeof *texts);

    texts[0] = "CREATE TABLE contexts (pid int PRIMARY KEY, total bigint, used bigint, cache "
               "bigint)";
    texts[1] = told ? NOTE_FUNCTION
                    : "CREATE FUNCTION note() RETURNS void LANGUAGE sql AS"
                      " 'INSERT INTO contexts VALUES (pg_backend_pid()) ON CONFLICT DO NOTHING'";
    texts[3] = arena_printf(arena,
                            "DO $$ BEGIN FOR i IN 1..%" PRId64 " LOOP"
                            " EXECUTE 'CREATE TABLE one' || i || ' (id int)';"
                            " IF i %% %d = 0 THEN COMMIT; END IF; END LOOP; END $$",
                            relations, BATCH);
    return (struct stress){
        .title = "postgres.catalog",
        .setup = texts,    /* until the third, */
        .fill = texts + 3, /* and until the fifth */
        .session = "SET synchronous_commit = local",
        .work_count = 1,
        .works = {{arena_printf(arena,
                                "DO $$ BEGIN FOR i IN 1..%" PRId64 " LOOP"
                                " EXECUTE 'SELECT FROM one' || i; IF i %% %d = 0 THEN COMMIT;"
                                " END IF; END LOOP; PERFORM note(); END $$",
                                relations, BATCH),
                   (size_t) params->clients}},
        .sample_sql = arena_printf(
            arena,
            "SELECT max(1024 * substring(pg_read_file('/proc/' || pid || '/smaps_rollup', 0, 8192,"
            " true) FROM 'Pss_Anon: +(\\d+)')::bigint), (SELECT count(*) FROM contexts),"
            " (SELECT max(total) FROM contexts),"
            " (SELECT max(used) FROM contexts), (SELECT max(cache) FROM contexts)"
            " FROM pg_stat_activity WHERE application_name = 'ordeal %s'"
            " AND pid <> pg_backend_pid()",
            context->uid),
        .figure_count = FIGURES,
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
    observation_set(ret_observation,
                    stress_figure(numbers, THROUGH).most > 0 && own > 1024 * relations
                        ? EFFECT_ACTIVE
                        : EFFECT_PARTIAL,
                    json, "after %" PRId64 " tables a session uses %.1f MiB%s", relations,
                    (double) own / 0x1p20, contexts);
}

STRESS_FUNCTIONS(plan_of, describe)

static const struct fault_metric totals[] = {
    {"session_bytes", "memory per session", "MiB", METRIC_MIB, .decimals = 1},
    {"context_bytes", "memory contexts allocated", "MiB", METRIC_MIB, .decimals = 1,
     .zero_is_unknown = true},
    {"context_used_bytes", "memory contexts used", "MiB", METRIC_MIB, .decimals = 1,
     .zero_is_unknown = true},
    {"cache_bytes", "catalog cache", "MiB", METRIC_MIB, .decimals = 1, .zero_is_unknown = true},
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
    .example = {.target = "c1", .with = "relations=2000 clients=2", .hold_ms = 6000},
    .tests = {.quick = "clients=1 relations=2000", .minimal = "clients=1 relations=200"},
};
