/* SPDX-License-Identifier: MIT */
/*
 * postgres.multixact: many sessions lock the same few rows, so that each lock makes a multixact,
 * and queued updates keep old row versions, whose multixacts have left the server's buffers.
 */
#include <inttypes.h>
#include <math.h>
#include <stdcountof.h>
#include <string.h>

#include "faults/postgres/multixact_summary.h"
#include "faults/postgres/stress.h"
#include "lib/base/buffer.h"
#include "lib/data/json.h"

enum {
    READS_MS = 15000, /* until versions are older than what 8 and 16 buffers hold */
    GLIMPSE_MS = 1000,
    PAUSE_MAX_MS = 60000,
    CHILDREN_MAX = 10000,
    PARENTS_MAX = 10000
};

PARAMS(
    DEFAULT(CHOICE, kind, "foreign-key",
            .choices = "foreign-key|key-share|share|savepoint|exception",
            .help = "how rows are locked: by inserts that reference them, by SELECT FOR KEY SHARE "
                    "or FOR SHARE, or by a lock and an update in savepoints or exception blocks"),
    DEFAULT(INTEGER, clients, "32", .minimum = 1, .maximum = STORM_CLIENTS_MAX / 2,
            .help = "sessions that run the statement continuously"),
    DEFAULT(
        INTEGER, updaters, "100", .minimum = 0, .maximum = STORM_CLIENTS_MAX / 2,
        .help =
            "sessions that update the rows in turn; waiting updaters keep old row versions alive"),
    DEFAULT(INTEGER, parents, "2", .minimum = 1, .maximum = PARENTS_MAX,
            .help = "number of rows that all sessions lock"),
    DEFAULT(INTEGER, children, "1", .minimum = 1, .maximum = CHILDREN_MAX,
            .help = "with foreign-key: rows per insert"),
    DEFAULT(DURATION, pause, "1s", .maximum = PAUSE_MAX_MS,
            .help = "how long an updater keeps its transaction open"),
    DEFAULT(DURATION, interval, "0s", .maximum = PAUSE_MAX_MS,
            .help = "how long a client waits before each statement; its latency includes that"),
    OPTIONAL(
        CHOICE, oldest, .choices = "session|prepared",
        .help =
            "what locks a row once and stays open, so that vacuum cannot remove newer multixacts"),
    DEFAULT(
        BOOLEAN, freeze, "no",
        .help = "run VACUUM (FREEZE) on the table continuously in one more session, as a remedy"),
    OPTIONAL(CHOICE, commit, .choices = "local|cluster",
             .help = "default local; cluster keeps the server's synchronous_commit, whose wait "
                     "prolongs each row lock"),
    DEFAULT(CHOICE, reach, "reads", .choices = "multixacts|waits|reads",
            .help = "outcome required for the effect to count as active: multixacts are created, "
                    "sessions wait for their SLRU buffers, or SLRU pages are read from disk"),
    STORM_TARGET_PARAMS);

/* --- what the looks tell --------------------------------------------------------------------- */

enum figure {
    MULTIXACTS, /* the newest one */
    OFFSET_READS,
    OFFSET_HITS,
    MEMBER_READS,
    MEMBER_HITS,
    BUFFER_WAITS, /* sessions that wait for the buffers of multixacts, */
    ROW_WAITS,    /* for a lock of a row, */
    PAGE_WAITS,   /* for the page that it is on */
    MOST_MEMBERS, /* of one among the newest */
    ALL_MEMBERS,  /* of these, in hundredths of one */
    REPLAY_LAG,   /* bytes, of the slowest standby */
    FIRST_WAIT,   /* of `waits` */
    FIGURES = FIRST_WAIT + 6
};

/* For what of multixacts sessions wait, by the names of PostgreSQL 13 and later. */
static const struct wait {
    const char *event, *member;
} waits[FIGURES - FIRST_WAIT] = {
    {"MultiXactOffsetSLRU", "waiting_offset_slru"},
    {"MultiXactMemberSLRU", "waiting_member_slru"},
    {"MultiXactOffsetBuffer", "waiting_offset_buffer"},
    {"MultiXactMemberBuffer", "waiting_member_buffer"},
    {"MultiXactGen", "waiting_generator"},
    {"SLRURead", "waiting_disk"},
};

/* The names of buffers and waits are those of all versions from 13 on. */
static const char sample_sql[] =
    " slru AS (SELECT replace(lower(name), '_', '') AS name, blks_read AS reads, blks_hit AS "
    "hits FROM pg_stat_slru),"
    " waits AS (SELECT wait_event_type AS type, wait_event AS event FROM pg_stat_activity),"
    " newest AS (SELECT mxid_age('1')::bigint & 4294967295 AS id),"
    " sizes AS (SELECT count(*) AS members FROM newest, control,"
    " generate_series(greatest(id - 16, control.oldest_multi_xid::text::bigint,"
    " (SELECT multixact + 1 FROM earlier)), id - 1) AS one,"
    " LATERAL pg_get_multixact_members(one::text::xid) GROUP BY one)"
    " SELECT (SELECT id FROM newest),"
    " (SELECT reads FROM slru WHERE name = 'multixactoffset'),"
    " (SELECT hits FROM slru WHERE name = 'multixactoffset'),"
    " (SELECT reads FROM slru WHERE name = 'multixactmember'),"
    " (SELECT hits FROM slru WHERE name = 'multixactmember'),"
    " (SELECT count(*) FROM waits WHERE event LIKE 'MultiXact%'),"
    " (SELECT count(*) FROM waits WHERE type = 'Lock' AND event IN ('tuple', 'transactionid')),"
    " (SELECT count(*) FROM waits WHERE event IN ('BufferContent'," /* from 19 on: */
    " 'BufferShared', 'BufferShareExclusive', 'BufferExclusive')),"
    " (SELECT max(members) FROM sizes),"
    " (SELECT (100 * avg(members))::bigint FROM sizes)";

static const char *sample_sql_of(struct arena *arena)
{
    const char *sql = arena_printf(arena, "WITH control AS (SELECT %s AS oldest_multi_xid),%s, %s",
                                   stress_privileged("(pg_control_checkpoint()).oldest_multi_xid"),
                                   sample_sql, stress_privileged(STRESS_REPLAY_LAG));

    for (size_t i = 0; i < countof(waits); i++)
        sql = arena_printf(arena, "%s, (SELECT count(*) FROM waits WHERE event ILIKE '%s')", sql,
                           waits[i].event);
    return sql;
}

/* --- the work -------------------------------------------------------------------------------- */

/* Each session has its row, and neighbours have different ones. */
#define ROW "(1 + pg_backend_pid() %% %" PRId64 ")"
#define UPDATE "UPDATE parent SET value = value + 1 WHERE id = " ROW "; "

static const char *text_of(struct arena *arena, const struct fault_params *params, int64_t parents)
{
    const char *kind = params->kind;

    if (strcmp(kind, "foreign-key") == 0)
        return arena_printf(arena,
                            "INSERT INTO child SELECT " ROW " FROM generate_series(1, %" PRId64 ")",
                            parents, params->children);
    if (strcmp(kind, "key-share") == 0)
        return arena_printf(arena, "SELECT FROM parent WHERE id = " ROW " FOR KEY SHARE", parents);
    if (strcmp(kind, "share") == 0)
        return arena_printf(arena, "SELECT FROM parent WHERE id = " ROW " FOR SHARE", parents);
    if (strcmp(kind, "savepoint") == 0)
        return arena_printf(arena,
                            "BEGIN; SELECT FROM parent WHERE id = " ROW " FOR KEY SHARE; "
                            "SAVEPOINT one; " UPDATE "SAVEPOINT two; " UPDATE "COMMIT",
                            parents, parents, parents);
    return arena_printf(arena,
                        "DO $$ BEGIN PERFORM FROM parent WHERE id = " ROW " FOR KEY SHARE;"
                        " FOR i IN 1..4 LOOP BEGIN " UPDATE
                        "EXCEPTION WHEN data_exception THEN NULL; END;"
                        " END LOOP; END $$",
                        parents, parents);
}

static const char *const *setup_of(struct arena *arena, const struct fault_context *context,
                                   const struct fault_params *params)
{
    bool prepared = choice_is(params->oldest, "prepared");
    const char *schema = stress_schema(arena, context);
    const char *const statements[] = {
        "CREATE TABLE parent (id int PRIMARY KEY, value bigint NOT NULL) WITH (fillfactor = 10)",
        arena_printf(arena,
                     "INSERT INTO parent SELECT id, 0 FROM generate_series(1, %" PRId64 ") AS id",
                     params->parents),
        "CREATE TABLE child (parent int NOT NULL REFERENCES parent)",
        "CREATE TABLE earlier AS SELECT mxid_age('1')::bigint & 4294967295 AS multixact",
        /* the new owner must not reach the table before the superuser has read it */
        prepared ? arena_printf(arena, "REVOKE USAGE ON SCHEMA %s FROM PUBLIC", schema) : "SELECT",
        stress_own(arena, context, "child"), /* a foreign key is checked as the table's owner */
        stress_own(arena, context, "parent"),
        prepared ? "BEGIN" : NULL,
        "SELECT FROM parent WHERE id = 1 FOR KEY SHARE",
        arena_printf(arena, "PREPARE TRANSACTION '%s'", schema),
        arena_printf(arena, "GRANT USAGE ON SCHEMA %s TO PUBLIC", schema),
        NULL,
    };
    const char **copy = arena_array(arena, countof(statements), sizeof *copy);

    memcpy(copy, statements, sizeof statements);
    return copy;
}

/* Each subtransaction locks the row again, and any session can be a member of any MultiXact. */
static struct id_use uses_of(const struct fault_params *params)
{
    double each = choice_is(params->kind, "exception")   ? 5
                  : choice_is(params->kind, "savepoint") ? 3
                                                         : 1;
    double statements =
        (double) params->clients / (1.0 / SESSION_RATE + (double) params->interval / 1000);
    double updates =
        (double) params->updaters / (1.0 / SESSION_RATE + (double) params->pause / 1000);
    double ids = each * statements + updates;

    return (struct id_use){.per_second = {ids, ids, ids * each * (double) (params->clients + 2)}};
}

static const char *after_interval(struct arena *arena, int64_t interval_ms, const char *sql)
{
    if (interval_ms == 0)
        return sql;
    return arena_printf(arena, "SELECT pg_sleep(%.3f); %s", (double) interval_ms / 1000, sql);
}

static struct stress plan_of(struct arena *arena, const struct fault_context *context,
                             const struct fault_params *params)
{
    int64_t parents = params->parents;
    int64_t pause_ms = params->pause;
    bool stays = choice_is(params->oldest, "session");
    bool freeze = params->freeze;

    return (struct stress){
        .title = "postgres.multixact",
        .setup = setup_of(arena, context, params),
        .session = choice_is(params->commit, "cluster") ? "" : "SET synchronous_commit = local",
        .work_count = 4,
        .works = {{after_interval(arena, params->interval, text_of(arena, params, parents)),
                   (size_t) params->clients},
                  {arena_printf(arena, UPDATE "SELECT pg_sleep(%.3f)", parents,
                                (double) pause_ms / 1000),
                   (size_t) params->updaters},
                  {"SELECT FROM parent WHERE id = 1 FOR KEY SHARE; SELECT pg_sleep(1000000)",
                   stays ? 1 : 0},
                  {"SELECT pg_sleep(0.1)", freeze ? 1 : 0, .then = "VACUUM (FREEZE) parent"}},
        .uses = uses_of(params),
        .sample_sql = sample_sql_of(arena),
        .figure_count = FIGURES,
    };
}

static enum status fit_url(struct fault_params *params, int64_t connections, struct error *err)
{
    int64_t fixed = (params->oldest != NULL) + params->freeze;

    TRY(storm_refuse_url(choice_is(params->oldest, "prepared"), "oldest: prepared",
                         "the transaction could outlive the run", err));
    TRY(storm_refuse_url(params->children > 10, "children above 10",
                         "the free disk space is unknown", err));
    return storm_fit_url(STORM_ROUTE(params), &params->clients, &params->updaters, fixed,
                         connections, err);
}

/* --- observe --------------------------------------------------------------------------------- */

static int64_t settles_ms(const struct fault_params *params)
{
    return choice_is(params->reach, "reads") ? READS_MS : GLIMPSE_MS;
}

static double reads_per_second(const int64_t *numbers)
{
    return stress_rate(numbers, OFFSET_READS) + stress_rate(numbers, MEMBER_READS);
}

static enum effect effect_of(const char *reach, const int64_t *numbers)
{
    bool any = stress_figure(numbers, MULTIXACTS).grown > 0;
    bool queue = stress_figure(numbers, BUFFER_WAITS).sum > 0;
    bool reads = reads_per_second(numbers) > 0;

    if (strcmp(reach, "reads") == 0)
        return any && reads ? EFFECT_ACTIVE : EFFECT_PARTIAL;
    if (strcmp(reach, "waits") == 0)
        return any && queue ? EFFECT_ACTIVE : EFFECT_PARTIAL;
    return any ? EFFECT_ACTIVE : EFFECT_PARTIAL;
}

/* Most sessions waited for this; "" when nobody waited. */
static const char *worst_of(const int64_t *numbers)
{
    int64_t most = 0;
    const char *event = "";

    for (size_t i = 0; i < countof(waits); i++)
        if (stress_figure(numbers, FIRST_WAIT + i).sum > most) {
            most = stress_figure(numbers, FIRST_WAIT + i).sum;
            event = waits[i].event;
        }
    return event;
}

/* Since the sessions began; null when none were. */
static json_t *first_reads_ms(const int64_t *numbers, enum figure reads)
{
    struct stress_figure figure = stress_figure(numbers, reads);

    return figure.grown > 0 ? json_integer(figure.grew_ms) : json_null();
}

static void add_numbers(json_t *json, const int64_t *numbers)
{
    double reads = reads_per_second(numbers);
    double hits = stress_rate(numbers, OFFSET_HITS) + stress_rate(numbers, MEMBER_HITS);
    double made = stress_rate(numbers, MULTIXACTS);
    json_t *own = json_pack(
        "{s:f, s:f, s:I, s:f, s:f, s:f, s:f, s:f, s:f, s:I}", "multixacts_per_second", made,
        "members_per_second", made * stress_mean(numbers, ALL_MEMBERS) / 100, "most_members",
        (json_int_t) stress_figure(numbers, MOST_MEMBERS).most, "offset_reads_per_second",
        stress_rate(numbers, OFFSET_READS), "member_reads_per_second",
        stress_rate(numbers, MEMBER_READS), "hit_percent",
        hits > 0 ? 100 * hits / (hits + reads) : 0, "waiting_for_buffers",
        stress_mean(numbers, BUFFER_WAITS), "waiting_for_rows", stress_mean(numbers, ROW_WAITS),
        "waiting_for_pages", stress_mean(numbers, PAGE_WAITS), "replay_lag_bytes",
        (json_int_t) stress_figure(numbers, REPLAY_LAG).most);

    for (size_t i = 0; i < countof(waits); i++)
        json_object_set_new(own, waits[i].member, json_real(stress_mean(numbers, FIRST_WAIT + i)));
    json_object_set_new(own, "first_offset_reads_ms", first_reads_ms(numbers, OFFSET_READS));
    json_object_set_new(own, "first_member_reads_ms", first_reads_ms(numbers, MEMBER_READS));
    if (numbers[STRESS_EARLY] > 0) {
        json_object_set_new(own, "early_locks_per_second",
                            json_real((double) numbers[STRESS_EARLY] / 60));
        json_object_set_new(own, "late_locks_per_second",
                            json_real((double) numbers[STRESS_LATE] / 60));
    }
    json_object_update_new(json, own);
    json_object_update_new(json, json_pack("{s:f, s:I, s:I, s:f}", "locks_per_second",
                                           stress_worked(numbers, 0), "p50_us",
                                           (json_int_t) numbers[STRESS_P50_US], "p99_us",
                                           (json_int_t) numbers[STRESS_P99_US],
                                           "updates_per_second", stress_worked(numbers, 1)));
}

/*
 * By Little's law, since most updates are still queued when a short fault ends. Each row admits one
 * update in a pause, and has one under way, so only the time beyond that queue is the server's.
 */
static void add_update_latency(const struct fault_params *params, const int64_t *numbers,
                               json_t *json)
{
    double updaters = (double) params->updaters, rows = fmin((double) params->parents, updaters);
    double begun = (double) numbers[STRESS_WORKED + 1] + rows;

    if (stress_worked(numbers, 1) <= 0)
        return;
    double delay_ms = (double) numbers[STRESS_ELAPSED_MS] / begun - (double) params->pause / rows;
    json_object_set_new(json, "update_seconds", json_real(updaters / stress_worked(numbers, 1)));
    json_object_set_new(json, "update_delay_seconds",
                        json_real(updaters * fmax(delay_ms, 0) / 1000));
}

static void describe(const struct fault_params *params, const int64_t *numbers, json_t *json,
                     struct observation *ret_observation)
{
    const char *reach = params->reach, *worst = worst_of(numbers);

    add_numbers(json, numbers);
    add_update_latency(params, numbers, json);
    stress_drop_unknown(json, "replay_lag_bytes", numbers, REPLAY_LAG);
    observation_set(ret_observation, effect_of(reach, numbers), json,
                    "%.0f multixacts/s of up to %" PRId64
                    " members; %.0f SLRU page reads/s, %.1f sessions waited for SLRU buffers%s%s "
                    "and %.1f for a row",
                    stress_rate(numbers, MULTIXACTS), stress_figure(numbers, MOST_MEMBERS).most,
                    reads_per_second(numbers), stress_mean(numbers, BUFFER_WAITS),
                    worst[0] != '\0' ? ", mostly in " : "", worst, stress_mean(numbers, ROW_WAITS));
}

STRESS_FUNCTIONS(plan_of, describe)

static const struct fault_metric totals[] = {
    {"multixacts_per_second", "multixacts created", "1/s", 1, .decimals = 0,
     .compared_as = "multixacts", .higher_is_better = true},
    {"members_per_second", "members created", "1/s", 1, .decimals = 0},
    {"most_members", "members of the largest multixact", "", 1, .decimals = 0},
    {"replay_lag_bytes", "replay lag", "MiB", METRIC_MIB, .decimals = 1},
    {"offset_reads_per_second", "offset page reads", "1/s", 1, .decimals = 0},
    {"first_offset_reads_ms", "time to first offset page read", "s", 1e-3, .decimals = 1},
    {"member_reads_per_second", "member page reads", "1/s", 1, .decimals = 0},
    {"first_member_reads_ms", "time to first member page read", "s", 1e-3, .decimals = 1},
    {"hit_percent", "SLRU hit ratio", "%", 1, .decimals = 1, .zero_is_unknown = true,
     .higher_is_better = true},
    {"locks_per_second", "row locks", "1/s", 1, .decimals = 0, .higher_is_better = true},
    {"early_locks_per_second", "row locks in the first 5 s", "1/s", 1, .decimals = 0,
     .higher_is_better = true},
    {"late_locks_per_second", "row locks in the last 5 s", "1/s", 1, .decimals = 0,
     .higher_is_better = true},
    {"p50_us", "p50 latency", "ms", 1e-3, .decimals = 2, .zero_is_unknown = true},
    {"p99_us", "p99 latency", "ms", 1e-3, .decimals = 2, .zero_is_unknown = true},
    {"updates_per_second", "updates", "1/s", 1, .decimals = 2, .higher_is_better = true,
     .unlisted = true},
    {"update_seconds", "update latency with the fault's own queue", "s", 1, .decimals = 1,
     .compared_as = "update-latency", .unlisted = true},
    {"update_delay_seconds", "update latency beyond the fault's own queue", "s", 1, .decimals = 1},
    {"waiting_offset_slru", "mean sessions waiting for MultiXactOffsetSLRU", "", 1, .decimals = 1},
    {"waiting_member_slru", "mean sessions waiting for MultiXactMemberSLRU", "", 1, .decimals = 1},
    {"waiting_offset_buffer", "mean sessions waiting for MultiXactOffsetBuffer", "", 1,
     .decimals = 1},
    {"waiting_member_buffer", "mean sessions waiting for MultiXactMemberBuffer", "", 1,
     .decimals = 1},
    {"waiting_generator", "mean sessions waiting for MultiXactGen", "", 1, .decimals = 1},
    {"waiting_disk", "mean sessions waiting for SLRURead", "", 1, .decimals = 1},
    {"waiting_for_rows", "mean sessions waiting for a row", "", 1, .decimals = 1},
    {"waiting_for_pages", "mean sessions waiting for a page", "", 1, .decimals = 1},
    {0},
};

static const char *const shown_params[] = {"kind", NULL};
static const struct fault_metrics metrics = {
    .params = shown_params, .totals = totals, .summarize = multixact_summarize};

static const struct fault_plot plots[] = {
    {"Cache misses against MultiXact age", true, "multixact_age", {"multixact_reads"}},
    {"Commit latency against cache misses",
     true,
     "multixact_reads",
     {"latency_p50", "latency_p99"}},
    {0},
};

/*
 * At worst, all updaters queue for one row, each for its pause. The estimate may be twice that,
 * since it omits unfinished updates. A level may be too short for one update with a long pause.
 */
static bool updates_are_slow(const struct fault_level *level)
{
    const json_t *rate = json_object_get(level->numbers, "updates_per_second");
    double updaters = (double) json_number(level->params, "updaters", 0);
    double pause_s = (double) json_number(level->params, "pause", 0) / 1000;

    if (rate == NULL || (json_number_value(rate) <= 0 && pause_s > 1))
        return false;
    return json_number_value(rate) * (1 + 2 * updaters * pause_s) < updaters;
}

static void evaluate_clients(struct fault_level *level)
{
    enum { SLOW_US = 1000000 };

    storm_evaluate_sessions(level,
                            level->value + (double) json_number(level->params, "updaters", 0));
    if (level->gave_way != NULL || level->limited_by != NULL)
        return;
    if (json_number(level->numbers, "p99_us", 0) > SLOW_US)
        level->gave_way = "row lock p99 over 1 s";
    else if (updates_are_slow(level))
        level->gave_way = "updates took over 1 s";
    else if (!level->active)
        level->limited_by = "a fault without effect";
}

static const struct fault_ramp ramps[] = {
    {"clients", "row-locking sessions", "", .latency = "row lock p99",
     .evaluate = evaluate_clients},
    {0},
};

static unsigned causes(const struct fault_params *, const json_t *)
{
    return CAUSES_MULTIXACT_CONTENTION;
}

const struct fault fault_postgres_multixact = {
    STRESS_FAULT,
    .name = "postgres.multixact",
    .summary =
        "lock the same rows from many sessions until the server rereads multixacts from disk",
    .loses = "nothing; it writes to its own schema, which is dropped afterwards",
    .excludes = "postgres-multixact",
    .settles_ms = settles_ms,
    .fit_url = fit_url,
    .metrics = &metrics,
    .plots = plots,
    .ramps = ramps,
    .manual =
        {.effect =
             "While old row versions remain, every lock must read their MultiXacts too, and the "
             "SLRU buffers overflow. The result compares the locks of the first and the last 5 s, "
             "and calls 100 page reads a second an overflow. From PostgreSQL 17 on, it names that "
             "cache's setting. The run warns if the rate of locks also halved while sessions "
             "waited for the caches. The updaters queue on purpose, for updaters x pause / "
             "parents, and their reported latency is the time beyond that.",
         .verified = "It is partial until the outcome in reach occurs. For reads, `for` must "
                     "be at least 15 s, and more with larger buffers.",
         .requires = "For `oldest: prepared`, max_prepared_transactions above 0.",
         .undo = "The MultiXacts remain until vacuum removes them.",
         .models = "inserts that reference a small, frequently updated table"},
    .example = {.target = "c1", .with = "clients=8 updaters=20 reach=multixacts", .hold_ms = 3000},
    .tests = {.quick = "clients=4 updaters=2 pause=50ms reach=multixacts",
              .minimal = "clients=2 updaters=1 reach=multixacts",
              .representative = true},
    .causes = causes,
};
