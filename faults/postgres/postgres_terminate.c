/* SPDX-License-Identifier: MIT */
/*
 * postgres.terminate: sessions are ended, or their statements cancelled, by PostgreSQL's own
 * functions and chosen by a rule, as an administrator or a script of theirs would do it.
 *
 * Each session stands in the record with its pid and the microsecond in which it began, and with
 * that of its statement, which alone is cancelled: whoever has the pid by then is left alone.
 */
#include <inttypes.h>
#include <string.h>

#include "faults/common/local_server.h"
#include "faults/fault.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg_processes.h"

enum { WAIT_GONE_MS = 5000, TURN_MS = 10, EVERYBODY = INT32_MAX, ALL_PERCENT = 100 };

static const struct param params[] = {
    {.name = "type",
     .type = PARAM_CHOICE,
     .choices = "client|walsender|autovacuum|parallel|logical",
     .fallback = "client",
     .help = "backend type"},
    {.name = "user", .type = PARAM_STRING, .help = "only sessions of this user"},
    {.name = "database", .type = PARAM_STRING, .help = "only sessions in this database"},
    {.name = "application",
     .type = PARAM_STRING,
     .help =
         "only sessions with this application_name; a standby's walsender has the standby's name"},
    {.name = "state",
     .type = PARAM_CHOICE,
     .choices = "active|idle|idle-in-transaction|lock-wait|sync-wait",
     .help = "only sessions in this state; sync-wait: the commit is waiting for a standby"},
    {.name = "running",
     .type = PARAM_DURATION,
     .minimum = 1,
     .maximum = INT64_MAX,
     .help = "only sessions whose transaction has run at least this long"},
    {.name = "count",
     .type = PARAM_INTEGER,
     .minimum = 1,
     .maximum = 10000,
     .help = "number of matching sessions; default all, unless share is given"},
    {.name = "share",
     .type = PARAM_PERCENTAGE,
     .minimum = 1,
     .maximum = ALL_PERCENT,
     .help = "share of the matching sessions, rounded up"},
    {.name = "first",
     .type = PARAM_CHOICE,
     .choices = "oldest|newest|longest",
     .fallback = "oldest",
     .help = "which sessions are chosen first, by the age of the session or of its transaction"},
    {.name = "action",
     .type = PARAM_CHOICE,
     .choices = "terminate|cancel",
     .fallback = "terminate",
     .help = "terminate the session, or cancel only its current statement"},
    {.name = "workload",
     .type = PARAM_BOOLEAN,
     .fallback = "no",
     .help = "include the sessions of Ordeal's workload; its control and sampling sessions are "
             "always excluded"},
    {0},
};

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
#define NOT_OURS                                                                                   \
    " (application_name !~ '^ordeal' OR $11::boolean AND application_name !~"                      \
    " '^ordeal[ -](amcheck|control|fault|lab|rebuild|rewind|sampler|verify|watch)')"

static const char choose[] =
    "WITH found AS (SELECT pid, " SESSION_START " AS started, " STATEMENT_START " AS asked,"
    " xact_start FROM pg_stat_activity WHERE pid <> pg_backend_pid() AND" OF_TYPE
    " AND $2 IN ('', usename::text) AND $3 IN ('', datname::text) AND $4 IN ('', application_name)"
    " AND" IN_STATE
    " AND ($6::bigint = 0 OR clock_timestamp() - xact_start >= $6::bigint * interval '1 ms')"
    " AND ($10 = 'terminate' OR state = 'active') AND" NOT_OURS "),"
    " placed AS (SELECT *, count(*) OVER () AS matching, row_number() OVER (ORDER BY"
    " CASE WHEN $9 = 'longest' THEN xact_start END,"
    " CASE WHEN $9 = 'newest' THEN -started ELSE started END, pid) AS place FROM found)"
    " SELECT json_build_object('matching', coalesce(max(matching), 0), 'held', " HELD
    ", 'sessions',"
    " coalesce(json_agg(json_build_array(pid, started, coalesce(asked, 0)) ORDER BY place), '[]'))"
    " FROM placed WHERE place <= $7::bigint AND place <= ceil(matching * $8::float8 / 100)";

enum { RULE_VALUES = 11 };

struct rule {
    char running[24], count[24], share[32];
    const char *values[RULE_VALUES];
};

static void read_rule(const json_t *values, struct rule *rule)
{
    const json_t *share = json_object_get(values, "share");

    snprintf(rule->running, sizeof rule->running, "%" PRId64, json_number(values, "running", 0));
    snprintf(rule->count, sizeof rule->count, "%" PRId64, json_number(values, "count", EVERYBODY));
    snprintf(rule->share, sizeof rule->share, "%.9g",
             share != NULL ? json_number_value(share) : ALL_PERCENT);
    const char *texts[RULE_VALUES] = {
        json_text(values, "type", "client"),
        json_text(values, "user", ""),
        json_text(values, "database", ""),
        json_text(values, "application", ""),
        json_text(values, "state", ""),
        rule->running,
        rule->count,
        rule->share,
        json_text(values, "first", "oldest"),
        json_text(values, "action", "terminate"),
        json_flag(values, "workload", false) ? "true" : "false",
    };
    memcpy(rule->values, texts, sizeof texts);
}

static enum status validate(const json_t *values, struct error *err)
{
    const char *state = json_text(values, "state", "active");

    if (json_object_get(values, "count") != NULL && json_object_get(values, "share") != NULL)
        return error_set(err, STATUS_INVALID, "count and share cannot be combined");
    if (strcmp(json_text(values, "action", ""), "cancel") == 0 && strncmp(state, "idle", 4) == 0) {
        error_set(err, STATUS_INVALID, "a session in state %s has no statement to cancel", state);
        error_hint(err, "Use terminate to end such a session.");
        return STATUS_INVALID;
    }
    return STATUS_OK;
}

static enum status supported(const struct fault_context *context, const json_t *values,
                             struct error *err)
{
    (void) values;
    return needs_local_server(context, err);
}

static enum status prepare(const struct fault_context *context, const json_t *values,
                           json_t **ret_record, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    OWNED_JSON json_t *server = local_server_json(context);
    OWNED_JSON json_t *chosen = NULL;
    struct rule rule = {0};

    TRY(local_server_connect(server, context->deadline_ns, &connection, err));
    read_rule(values, &rule);
    TRY(local_server_json_query(connection, choose, RULE_VALUES, rule.values, context->deadline_ns,
                                &chosen, err));
    if (json_array_size(json_object_get(chosen, "sessions")) == 0) {
        error_set(err, STATUS_NOT_FOUND, "no PostgreSQL session matches the parameters");
        if (!json_flag(values, "workload", false))
            error_hint(err, "Ordeal's own workload is excluded. Set workload=yes to include it.");
        return STATUS_NOT_FOUND;
    }
    *ret_record =
        json_pack("{s:O, s:s, s:s, s:O, s:O, s:O}", "server", server, "data_directory",
                  context->data_directory, "action", json_text(values, "action", "terminate"),
                  "matching", json_object_get(chosen, "matching"), "held",
                  json_object_get(chosen, "held"), "sessions", json_object_get(chosen, "sessions"));
    return STATUS_OK;
}

/* --- the record ------------------------------------------------------------------------------ */

struct chosen {
    const json_t *server;
    const char *data_directory;
    bool cancel;
    json_int_t count, matching, held;
    char *sessions; /* JSON for PostgreSQL */
};

static void forget(struct chosen *chosen)
{
    free(chosen->sessions);
}

static enum status read_record(const json_t *record, struct chosen *chosen, struct error *err)
{
    const json_t *sessions = NULL;
    const char *action = NULL;

    TRY(json_read(record, "record", err, "{s:o, s:s, s:s, s:I, s:I, s:o}", "server",
                  &chosen->server, "data_directory", &chosen->data_directory, "action", &action,
                  "matching", &chosen->matching, "held", &chosen->held, "sessions", &sessions));
    chosen->cancel = strcmp(action, "cancel") == 0;
    chosen->count = (json_int_t) json_array_size(sessions);
    chosen->sessions = json_dumps(sessions, JSON_COMPACT);
    if (chosen->count == 0 || chosen->sessions == NULL)
        return error_set(err, STATUS_INVALID, "record: no sessions");
    return STATUS_OK;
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

static enum status ask(const struct chosen *chosen, PGconn *connection, const char *sql,
                       int64_t deadline_ns, json_int_t *ret_count, struct error *err)
{
    OWNED_JSON json_t *answer = NULL;
    const char *values[] = {chosen->sessions};

    TRY(local_server_json_query(connection, sql, 1, values, deadline_ns, &answer, err));
    *ret_count = json_number(answer, "count", 0);
    return STATUS_OK;
}

/* --- inject, observe, undo ------------------------------------------------------------------- */

/* Who waits for a disk, or holds off interrupts, ends later: observe() tells how many are left. */
static enum status wait_gone(const struct chosen *chosen, PGconn *connection, int64_t deadline_ns,
                             struct error *err)
{
    int64_t limit_ns = deadline_within_ms(deadline_ns, WAIT_GONE_MS);
    json_int_t left = 0;

    do
        TRY(ask(chosen, connection, count_left[chosen->cancel], deadline_ns, &left, err));
    while (left != 0 && wait_more(limit_ns, TURN_MS));
    return STATUS_OK;
}

static enum status inject(const struct fault_context *context, const json_t *record,
                          struct error *err)
{
    __attribute__((cleanup(forget))) struct chosen chosen = {0};
    OWNED_PG PGconn *connection = NULL;
    json_int_t told = 0;
    enum status status = read_record(record, &chosen, err);

    if (status == STATUS_OK)
        status = local_server_connect(chosen.server, context->deadline_ns, &connection, err);
    context_preparing(context, clock_boot_ns());
    if (status == STATUS_OK)
        status =
            ask(&chosen, connection, end_them[chosen.cancel], context->deadline_ns, &told, err);
    KILL_POINT("inside-inject");
    if (status == STATUS_OK && told == 0)
        return error_set(err, STATUS_NOT_FOUND, "all %lld %s had already ended",
                         (long long) chosen.count, chosen.cancel ? "statements" : "sessions");
    return status == STATUS_OK ? wait_gone(&chosen, connection, context->deadline_ns, err) : status;
}

/* Sessions end with their server. */
static enum status look(const struct chosen *chosen, int64_t deadline_ns, json_int_t *ret_left,
                        json_int_t *ret_held, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;

    *ret_left = *ret_held = 0;
    if (pg_postmaster(chosen->data_directory) == 0)
        return STATUS_OK;
    TRY(local_server_connect(chosen->server, deadline_ns, &connection, err));
    TRY(ask(chosen, connection, count_left[chosen->cancel], deadline_ns, ret_left, err));
    return ask(chosen, connection, held_now, deadline_ns, ret_held, err);
}

static enum status observe(const struct fault_context *context, const json_t *record,
                           struct observation *ret_observation, struct error *err)
{
    __attribute__((cleanup(forget))) struct chosen chosen = {0};
    json_int_t left = 0, held = 0;
    struct error why = {0};
    enum status status = read_record(record, &chosen, &why);

    if (status == STATUS_OK)
        status = look(&chosen, context->deadline_ns, &left, &held, &why);
    if (status != STATUS_OK)
        return local_server_observed(status, &why, ret_observation, err);
    enum effect effect = left == 0              ? EFFECT_ACTIVE
                         : left == chosen.count ? EFFECT_ABSENT
                                                : EFFECT_PARTIAL;
    json_t *numbers =
        json_pack("{s:I, s:I, s:I, s:I, s:I}", "matching", chosen.matching, "chosen", chosen.count,
                  "ended", chosen.count - left, "bytes_before", chosen.held, "bytes_after", held);
    observation_set(ret_observation, effect, numbers,
                    "%lld of %lld %s ended, %lld matched the parameters; %.1f MiB of memory "
                    "before, %.1f MiB after",
                    (long long) (chosen.count - left), (long long) chosen.count,
                    chosen.cancel ? "statements have" : "sessions have",
                    (long long) chosen.matching, (double) chosen.held / 0x1p20,
                    (double) held / 0x1p20);
    return STATUS_OK;
}

/* Clients connect again by themselves, or do not. */
static enum status undo(const struct fault_context *context, const json_t *record,
                        struct error *err)
{
    __attribute__((cleanup(forget))) struct chosen chosen = {0};

    (void) context;
    KILL_POINT("inside-undo");
    return read_record(record, &chosen, err);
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
    .application_data =
        "can end the waits of the application's commits, which a failover then loses",
    .params = params,
    .example = {.target = "n1", .with = "type=walsender application=n2"},
    .needs = NEEDS_SESSION,
    .destroys = DESTROYS_SESSIONS,
    .tests = {.quick = "type=walsender count=1", .single_server = "", .minimal = ""},
    .validate = validate,
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
};
