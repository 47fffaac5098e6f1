/* SPDX-License-Identifier: MIT */
/*
 * postgres.terminate: sessions are ended, or their statements cancelled, by PostgreSQL's own
 * functions and chosen by a rule, as an administrator or a script of theirs would do it.
 *
 * Each session stands in the record with its pid and the microsecond in which it began, and with
 * that of its statement, which alone is cancelled: whoever has the pid by then is left alone.
 */
#include <inttypes.h>
#include <stdcountof.h>
#include <string.h>

#include "faults/common/local_server.h"
#include "faults/common/needs.h"
#include "faults/fault.h"
#include "faults/postgres/own_sessions.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg_processes.h"

enum { WAIT_GONE_MS = 5000, TURN_MS = 10, EVERYBODY = INT32_MAX, ALL_PERCENT = 100 };

PARAMS(
    DEFAULT(CHOICE, type, "client", .choices = "client|walsender|autovacuum|parallel|logical",
            .help = "backend type"),
    OPTIONAL(STRING, user, .help = "only sessions of this user"),
    OPTIONAL(STRING, database, .help = "only sessions in this database"),
    OPTIONAL(STRING, application,
             .help = "only sessions with this application_name; a standby's walsender has the "
                     "standby's name"),
    OPTIONAL(CHOICE, state, .choices = "active|idle|idle-in-transaction|lock-wait|sync-wait",
             .help = "only sessions in this state; sync-wait: the commit is waiting for a standby"),
    OPTIONAL(DURATION, running, .minimum = 1, .maximum = INT64_MAX,
             .help = "only sessions whose transaction has run at least this long"),
    OPTIONAL(INTEGER, count, .minimum = 1, .maximum = 10000,
             .help = "number of matching sessions; default all, unless share is given"),
    OPTIONAL(PERCENTAGE, share, .minimum = 1, .maximum = ALL_PERCENT,
             .help = "share of the matching sessions, rounded up"),
    DEFAULT(
        CHOICE, first, "oldest", .choices = "oldest|newest|longest",
        .help = "which sessions are chosen first, by the age of the session or of its transaction"),
    DEFAULT(CHOICE, action, "terminate", .choices = "terminate|cancel",
            .help = "terminate the session, or cancel only its current statement"),
    DEFAULT(BOOLEAN, workload, "no",
            .help = "include the sessions of Ordeal's workload; its control and sampling sessions "
                    "are always excluded"),
    SESSIONS_PARAM("all"));

/* The result of the query `choose`. A session is [pid, its start, the start of its statement]. */
STRUCT(chosen, REQUIRED(INT, matching), REQUIRED(BITS(62), held), REQUIRED(VALUE_LIST, sessions));

RECORD(REQUIRED(A(local_server), server), REQUIRED(TEXT, data_directory), REQUIRED(TEXT, action),
       EMBEDDED(chosen, chosen));

/* --- the rule -------------------------------------------------------------------------------- */

/* Microseconds: what a session and its statement are known by. */
#define SESSION_START "(extract(epoch FROM backend_start) * 1000000)::bigint"
#define STATEMENT_START "(extract(epoch FROM query_start) * 1000000)::bigint"

/* Bytes that sessions have for themselves. */
#define HELD                                                                                       \
    "coalesce(sum(1024 * substring(pg_read_file('/proc/' || pid || '/status', 0, 8192, true)"      \
    " FROM 'RssAnon:\\s+(\\d+)')::bigint), 0)"

/* Parameters in the order of `rule`; "" is one that was not given. */
#define OF_TYPE                                                                                    \
    " backend_type ~ CASE $1 WHEN 'client' THEN '^client backend$'"                                \
    " WHEN 'autovacuum' THEN '^autovacuum worker$' WHEN 'parallel' THEN '^parallel worker$'"       \
    " WHEN 'logical' THEN '^logical replication .*worker$' ELSE '^' || $1 || '$' END"
#define IN_STATE                                                                                   \
    " CASE $5 WHEN '' THEN true WHEN 'idle-in-transaction' THEN state ~ '^idle in transaction'"    \
    " WHEN 'lock-wait' THEN wait_event_type = 'Lock' WHEN 'sync-wait' THEN wait_event = 'SyncRep'" \
    " ELSE state = $5 END"
#define MAY_BE_HIT                                                                                 \
    " NOT" IS_CONTROL_SESSION " AND CASE $12 WHEN 'ordeal' THEN" IS_LOAD_SESSION                   \
    " ELSE $11::boolean OR application_name !~ '^ordeal' END"

static const char choose[] =
    "WITH found AS (SELECT pid, " SESSION_START " AS started, " STATEMENT_START " AS asked,"
    " xact_start FROM pg_stat_activity WHERE pid <> pg_backend_pid() AND" OF_TYPE
    " AND $2 IN ('', usename::text) AND $3 IN ('', datname::text) AND $4 IN ('', application_name)"
    " AND" IN_STATE
    " AND ($6::bigint = 0 OR clock_timestamp() - xact_start >= $6::bigint * interval '1 ms')"
    " AND ($10 = 'terminate' OR state = 'active') AND" MAY_BE_HIT "),"
    " placed AS (SELECT *, count(*) OVER () AS matching, row_number() OVER (ORDER BY"
    " CASE WHEN $9 = 'longest' THEN xact_start END,"
    " CASE WHEN $9 = 'newest' THEN -started ELSE started END, pid) AS place FROM found)"
    " SELECT json_build_object('matching', coalesce(max(matching), 0), 'held', " HELD
    ", 'sessions',"
    " coalesce(json_agg(json_build_array(pid, started, coalesce(asked, 0)) ORDER BY place), '[]'))"
    " FROM placed WHERE place <= $7::bigint AND place <= ceil(matching * $8::float8 / 100)";

static const char *or_empty(const char *text)
{
    return text != NULL ? text : "";
}

static enum status validate(const struct fault_params *params, struct error *err)
{
    const char *state = params->state;

    if (params->count.known && params->share.known)
        return error_set(err, STATUS_INVALID, "count and share cannot be combined");
    if (choice_is(params->action, "cancel") && state != NULL && strncmp(state, "idle", 4) == 0) {
        error_set(err, STATUS_INVALID, "a session in state %s has no statement to cancel", state);
        error_hint(err, "Use terminate to end such a session.");
        return STATUS_INVALID;
    }
    return STATUS_OK;
}

static enum status supported(const struct fault_context *context, const struct fault_params *,
                             struct error *err)
{
    return needs_local_server(context, err);
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    const char *const rule[] = {
        params->type,
        or_empty(params->user),
        or_empty(params->database),
        or_empty(params->application),
        or_empty(params->state),
        arena_printf(context->arena, "%" PRId64, params->running.value),
        arena_printf(context->arena, "%" PRId64,
                     params->count.known ? params->count.value : EVERYBODY),
        arena_printf(context->arena, "%.9g",
                     params->share.known ? params->share.value : ALL_PERCENT),
        params->first,
        params->action,
        params->workload ? "true" : "false",
        params->sessions};
    OWNED_PG PGconn *connection = NULL;
    json_t *chosen = NULL;

    *record = (struct undo_record){.server = local_server_of(context),
                                   .data_directory = context->data_directory,
                                   .action = params->action};
    TRY(local_server_open(context, &connection, err));
    TRY(local_server_json_query(connection, choose, countof(rule), rule, context->deadline_ns,
                                &chosen, err));
    TRY(fault_read_struct(context->arena, chosen_schema(), json_own(context->arena, chosen),
                          &record->chosen, err));
    if (values_count(record->chosen.sessions) > 0)
        return STATUS_OK;
    error_set(err, STATUS_NOT_FOUND, "no PostgreSQL session matches the parameters");
    if (!params->workload && choice_is(params->sessions, "all"))
        error_hint(err, "Ordeal's own workload is excluded. Set workload=yes to include it.");
    return STATUS_NOT_FOUND;
}

/* --- the record ------------------------------------------------------------------------------ */

static bool cancels(const struct undo_record *record)
{
    return choice_is(record->action, "cancel");
}

/* Those of the record that are there: sessions, or statements that they run. */
#define STILL_THERE                                                                                \
    " FROM pg_stat_activity AS now, json_array_elements($1::json) AS chosen"                       \
    " WHERE now.pid = (chosen->>0)::int AND " SESSION_START " = (chosen->>1)::bigint"
#define SAME_STATEMENT " AND state = 'active' AND " STATEMENT_START " = (chosen->>2)::bigint"

/* Of sessions, and of statements. */
static const char *const count_left[] = {
    "SELECT json_build_object('count', count(*))" STILL_THERE,
    "SELECT json_build_object('count', count(*))" STILL_THERE SAME_STATEMENT,
};
/* Their sessions' memory, whatever these do now. */
static const char held_now[] = "SELECT json_build_object('count', " HELD ")" STILL_THERE;
static const char *const end_them[] = {
    "SELECT json_build_object('count', count(nullif(pg_terminate_backend(now.pid), "
    "false)))" STILL_THERE,
    "SELECT json_build_object('count', count(nullif(pg_cancel_backend(now.pid), "
    "false)))" STILL_THERE SAME_STATEMENT,
};

static enum status ask(const struct undo_record *record, PGconn *connection, const char *sql,
                       int64_t deadline_ns, json_int_t *ret_count, struct error *err)
{
    OWNED_JSON json_t *answer = NULL;
    OWNED_MEMORY char *sessions = json_dumps(record->chosen.sessions.json, JSON_COMPACT);
    const char *values[] = {sessions};

    TRY(local_server_json_query(connection, sql, 1, values, deadline_ns, &answer, err));
    *ret_count = json_number(answer, "count", 0);
    return STATUS_OK;
}

/* --- inject, observe, undo ------------------------------------------------------------------- */

/* A session that waits for a disk or holds off interrupts ends later; observe() counts it. */
static enum status wait_gone(const struct undo_record *record, PGconn *connection,
                             int64_t deadline_ns, struct error *err)
{
    int64_t limit_ns = deadline_within_ms(deadline_ns, WAIT_GONE_MS);
    json_int_t left = 0;

    do
        TRY(ask(record, connection, count_left[cancels(record)], deadline_ns, &left, err));
    while (left != 0 && wait_more(limit_ns, TURN_MS));
    return STATUS_OK;
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    json_int_t signaled = 0;

    TRY(before_change(
        context, local_server_connect(&record->server, context->deadline_ns, &connection, err)));
    context_preparing(context, clock_boot_ns());
    TRY(ask(record, connection, end_them[cancels(record)], context->deadline_ns, &signaled, err));
    KILL_POINT("inside-inject");
    if (signaled == 0)
        return error_set(err, STATUS_NOT_FOUND, "all %zu %s had already ended",
                         values_count(record->chosen.sessions),
                         cancels(record) ? "statements" : "sessions");
    return wait_gone(record, connection, context->deadline_ns, err);
}

/* Sessions end with their server. */
static enum status count_remaining(const struct undo_record *record, int64_t deadline_ns,
                                   json_int_t *ret_left, json_int_t *ret_held, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;

    *ret_left = *ret_held = 0;
    if (pg_postmaster(record->data_directory) == 0)
        return STATUS_OK;
    TRY(local_server_connect(&record->server, deadline_ns, &connection, err));
    TRY(ask(record, connection, count_left[cancels(record)], deadline_ns, ret_left, err));
    return ask(record, connection, held_now, deadline_ns, ret_held, err);
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    const struct chosen chosen = record->chosen;
    json_int_t count = (json_int_t) values_count(chosen.sessions), left = 0, held = 0;
    struct error why = {0};

    if (count == 0)
        return error_set(err, STATUS_INVALID, "record: no sessions");
    enum status status = count_remaining(record, context->deadline_ns, &left, &held, &why);
    if (status != STATUS_OK)
        return local_server_observed(status, &why, ret_observation, err);
    enum effect effect = left == 0 ? EFFECT_ACTIVE : left == count ? EFFECT_ABSENT : EFFECT_PARTIAL;
    json_t *numbers =
        json_pack("{s:I, s:I, s:I, s:I, s:I}", "matching", chosen.matching, "chosen", count,
                  "ended", count - left, "bytes_before", chosen.held, "bytes_after", held);
    observation_set(ret_observation, effect, numbers,
                    "%lld of %lld %s ended, %lld matched the parameters; %.1f MiB of memory "
                    "before, %.1f MiB after",
                    (long long) (count - left), (long long) count,
                    cancels(record) ? "statements have" : "sessions have",
                    (long long) chosen.matching, (double) chosen.held / 0x1p20,
                    (double) held / 0x1p20);
    return STATUS_OK;
}

static bool is_harmless(const struct fault_params *params)
{
    return strcmp(params->type, "client") != 0 || choice_is(params->sessions, "ordeal");
}

const struct fault fault_postgres_terminate = {
    .abi = FAULT_ABI,
    .name = "postgres.terminate",
    .summary = "terminate matching PostgreSQL sessions, or cancel their statements",
    .executor = EXECUTE_NODE,
    .holds = false,
    .reversible = false,
    .restores = "clients reconnect or repeat their statement",
    .loses = "transactions in flight; a commit that was waiting for a standby persists, possibly "
             "only on the primary",
    .cost = COST_APPLICATION_DATA,
    .is_harmless = is_harmless,
    .application_data = "with `sessions: all`, the application's commits may stop waiting for a "
                        "standby, so a failover can lose them",
    FAULT_TABLES,
    .manual = {.effect = "The fault signals the sessions that meet all conditions, once, and fails "
                         "if there are none. `sessions: ordeal` implies `workload: yes`. Standbys "
                         "reconnect after wal_retrieve_retry_interval.",
               .verified = "It is partial if only some of them end within 5 s.",
               .models = "a script that ends idle transactions"},
    .example = {.target = "n1", .with = "type=walsender application=n2"},
    .needs = NEEDS_SESSION,
    .destroys = DESTROYS_SESSIONS,
    .tests = {.quick = "type=walsender count=1", .single_server = "", .minimal = ""},
    .validate = validate,
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo_nothing,
};
