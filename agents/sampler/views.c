/* SPDX-License-Identifier: MIT */
#include "agents/sampler/views.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agents/postgres/postgres_local.h"
#include "agents/sampler/parse.h"
#include "agents/sampler/worker.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/json_redact.h"
#include "lib/pg/pg_guest.h"
#include "lib/pg/pg_processes.h"

enum {
    CONNECT_MS = 30000, /* a login that is abandoned and repeated only slows the server further */
    QUERY_MS = 2000,
    FIRST_QUERY_MS = 10000, /* of a session, which fills its caches and plans the statement */
    REST_FACTOR = 10,
    SLOW_MS = 300, /* such a server gets as long for each sample: a new login would cost it more */
    REST_MAX_MS = 20000,
    QUERY_MAX = 16 * 1024,
    STACK_SIZE = 512 * 1024
};

/* --- one sample ------------------------------------------------------------------------------- */

/* The reason once, when it begins; the gap is marked when it is over. */
static void say_down(struct views *views, const char *why, const char *text)
{
    int64_t now = clock_boot_ns();

    stream_missed(views->stream, why);
    if (views->down)
        return;
    views->down = true;
    stream_begin(&views->line, now);
    line_key(&views->line, "down");
    line_string(&views->line, text);
    stream_put(views->stream, now, false, &views->line);
}

static void disconnect(struct views *views)
{
    *views->backend = 0;
    views->past_server_ns += views->server_ns;
    views->server_ns = 0;
    PQfinish(views->connection);
    views->connection = NULL;
}

/* Processor time that our session has taken in the server. */
static void read_server_time(struct views *views)
{
    char path[48], text[128];

    snprintf(path, sizeof path, "/proc/%d/schedstat", (int) *views->backend);
    if (file_read_text(path, text, sizeof text) <= 0)
        return;
    const char *at = text;
    views->server_ns = parse_number(&at);
}

/* Planned once a session: that costs three times as much as what is then asked each second. */
static enum status prepare(struct views *views, int64_t deadline_ns, struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(QUERY_MAX);
    int version = PQserverVersion(views->connection);
    const char *contexts = views_contexts_query(version);

    buffer_puts(&text, "PREPARE ordeal_views AS ");
    views_query(version, &text);
    if (contexts != NULL)
        buffer_printf(&text, "; PREPARE ordeal_contexts AS %s", contexts);
    views->has_contexts = contexts != NULL;
    return pg_query(views->connection, buffer_text(&text), deadline_ns, NULL, err);
}

static enum status connect_to_server(struct views *views, struct error *err)
{
    static const char settings[] =
        "SET synchronous_commit = local; SET default_transaction_read_only = on;"
        "SET statement_timeout = 10000; SET lock_timeout = 500";
    struct pg_target target =
        session_target(views->session, views->session->address, SESSION_SUPERUSER);
    int64_t deadline_ns = deadline_in_ms(CONNECT_MS);

    target.application = "ordeal-sampler";
    TRY(pg_connect(&target, deadline_ns, &views->connection, err));
    *views->backend = pg_host_pid(views->session->database.data, PQbackendPID(views->connection));
    TRY(pg_query(views->connection, settings, deadline_ns, NULL, err));
    return prepare(views, deadline_ns, err);
}

/* Applications choose the names of their sessions and prepared transactions. */
static const char *without_secrets(struct arena *arena, const char *row)
{
    if (strcmp(redact_by_context(arena, row), row) == 0)
        return row;
    OWNED_JSON json_t *json = json_loads(row, 0, NULL);
    OWNED_JSON json_t *redacted =
        json_redacted(json, (struct json_redaction){.redact = redact_by_context});
    OWNED_MEMORY char *text = json_dumps(redacted, JSON_COMPACT);

    return text != NULL ? arena_strdup(arena, text) : NULL;
}

/* The one row of a prepared statement becomes a member of the line. */
static enum status put_answer(struct views *views, const char *name, const char *statement,
                              int64_t deadline_ns, struct error *err)
{
    OWNED_PG_RESULT PGresult *result = NULL;

    TRY(pg_query(views->connection, statement, deadline_ns, &result, err));
    if (PQntuples(result) != 1 || PQgetisnull(result, 0, 0))
        return error_set(err, STATUS_INTERNAL, "the %s returned no row", name);
    OWNED_ARENA struct arena *arena = arena_new();
    const char *row = without_secrets(arena, PQgetvalue(result, 0, 0));
    if (row == NULL)
        return error_set(err, STATUS_INTERNAL, "the %s returned invalid JSON", name);
    line_key(&views->line, name);
    line_json(&views->line, row, strlen(row));
    return STATUS_OK;
}

/* The fastest sample counts, so that a server that only a fault slows is sampled as before. */
static void plan_rest(struct views *views, int64_t took_ms)
{
    if (views->fastest_ms == 0 || took_ms < views->fastest_ms)
        views->fastest_ms = took_ms + 1;
    int64_t rest_ms = REST_FACTOR * views->fastest_ms;
    if (rest_ms > SAMPLER_VIEWS_MS)
        views->rest_until_ns = deadline_in_ms(rest_ms < REST_MAX_MS ? rest_ms : REST_MAX_MS);
}

static enum status ask(struct views *views, struct error *err)
{
    bool first = views->connection == NULL;
    enum status status = first ? connect_to_server(views, err) : STATUS_OK;
    struct line *line = &views->line;
    int64_t begun_ns = clock_boot_ns();
    int64_t deadline_ns =
        deadline_in_ms(first || views->fastest_ms > SLOW_MS ? FIRST_QUERY_MS : QUERY_MS);

    stream_begin(line, begun_ns);
    if (status == STATUS_OK)
        status = put_answer(views, "views", "EXECUTE ordeal_views", deadline_ns, err);
    if (status == STATUS_OK && views->has_contexts)
        status = put_answer(views, "contexts", "EXECUTE ordeal_contexts", deadline_ns, err);
    if (status != STATUS_OK)
        return status;
    line_pair(line, "took_us", (clock_boot_ns() - begun_ns) / 1000);
    stream_put(views->stream, begun_ns, true, line);
    views->down = false;
    read_server_time(views);
    int64_t took_ms = (clock_boot_ns() - begun_ns) / NS_PER_MS;
    if (!first || took_ms > QUERY_MS / 2)
        plan_rest(views, took_ms);
    return STATUS_OK;
}

/* No session setting and no prepared statement, since a pooler may share the session. */
static enum status ask_url(struct views *views, struct error *err)
{
    if (views->connection == NULL)
        TRY(pg_url_connect(views->session->url, "ordeal-sampler", deadline_in_ms(CONNECT_MS),
                           &views->connection, err));
    if (views->url_query.length == 0) {
        views->pooler = pg_has_pooler(views->connection, INT64_MAX);
        TRY(views_url_query(views->connection, INT64_MAX, &views->url_query, err));
    }
    int64_t begun_ns = clock_boot_ns();
    stream_begin(&views->line, begun_ns);
    /* an abandoned session would keep its slot; statement_timeout and keepalives end the wait */
    enum status status = put_answer(views, "views", buffer_text(&views->url_query), INT64_MAX, err);
    if (status == STATUS_DATABASE) /* the role may have lost a privilege */
        buffer_reset(&views->url_query);
    TRY(status);
    line_pair(&views->line, "took_us", (clock_boot_ns() - begun_ns) / 1000);
    stream_put(views->stream, begun_ns, true, &views->line);
    views->down = false;
    if (views->pooler) /* the application may need its place */
        disconnect(views);
    return STATUS_OK;
}

static void sample(void *argument)
{
    struct views *views = argument;
    struct error error = {0};
    bool by_url = views->session->url != NULL;

    /* a smart shutdown waits for its last session */
    if (!by_url && postgres_is_stopping(views->session)) {
        disconnect(views);
        say_down(views, "stopping", "the server is shutting down");
        return;
    }
    if (!deadline_passed(views->rest_until_ns) ||
        (by_url ? ask_url(views, &error) : ask(views, &error)) == STATUS_OK)
        return;
    disconnect(views);
    say_down(views, "down", error.message);
}

/* --- the thread ------------------------------------------------------------------------------- */

static void end(void *argument)
{
    disconnect(argument);
}

enum status views_start(struct views *views, struct error *err)
{
    views->line = (struct line){.data = calloc(1, VIEWS_LINE_SIZE), .size = VIEWS_LINE_SIZE};
    if (views->line.data == NULL)
        abort();
    views->url_query = BUFFER(QUERY_MAX);
    views->ticker.stack_bytes = STACK_SIZE;
    views->ticker.tick = sample;
    views->ticker.end = end;
    views->ticker.argument = views;
    return ticker_start(&views->ticker, "queries PostgreSQL", err);
}
