/* SPDX-License-Identifier: MIT */
#include "lib/pg/pg.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/base/redact.h"
#include "lib/os/process.h"
#include "lib/pg/fork_failure.h"
#include "lib/pg/pg_url.h"

enum { CANCEL_MS = 500, PARAMETERS_MAX = 20 };

/* Keyword and value arrays as libpq wants them, NULL-terminated. */
struct parameters {
    int count;
    const char *keywords[PARAMETERS_MAX + 1];
    const char *values[PARAMETERS_MAX + 1];
};

static void add(struct parameters *parameters, const char *keyword, const char *value)
{
    if (value == NULL)
        return;
    if (parameters->count == PARAMETERS_MAX)
        abort();
    parameters->keywords[parameters->count] = keyword;
    parameters->values[parameters->count++] = value;
}

static void drop_notice(void *, const PGresult *)
{
}

/* libpq's text without secrets and line ends: "a\n\tb\n" -> "a; b". */
static void one_line(const char *text, char *line, size_t size)
{
    OWNED_ARENA struct arena *arena = arena_new();
    size_t length = 0;

    for (text = redact_text(arena, text, NULL); *text != '\0' && length + 3 < size; text++) {
        if (*text != '\n') {
            line[length++] = *text;
            continue;
        }
        while (isspace((unsigned char) text[1]))
            text++;
        if (text[1] != '\0') {
            line[length++] = ';';
            line[length++] = ' ';
        }
    }
    line[length] = '\0';
}

/* A later parameter overrides an earlier one, and so those of the user's string. */
static void fill(struct parameters *parameters, const struct pg_target *target, const char *port,
                 const char *password)
{
    bool local = target->host[0] == '/';

    add(parameters, "keepalives_idle", "5");
    add(parameters, "keepalives_interval", "2");
    add(parameters, "keepalives_count", "3");
    add(parameters, "dbname", target->conninfo);
    add(parameters, "host", target->host);
    add(parameters, "hostaddr", target->address);
    add(parameters, "port", port);
    add(parameters, "dbname", target->database != NULL ? target->database : "postgres");
    add(parameters, "user", target->user);
    add(parameters, "password", password);
    add(parameters, "application_name",
        target->application != NULL ? target->application : "ordeal");
    add(parameters, "sslrootcert", target->ssl_root);
    if (target->conninfo != NULL) {
        add(parameters, "sslmode", target->sslmode);
        add(parameters, "target_session_attrs", "any");
        add(parameters, "client_encoding", "UTF8");
        return;
    }
    add(parameters, "sslmode",
        local                     ? "disable"
        : target->sslmode != NULL ? target->sslmode
                                  : "prefer");
    add(parameters, "gssencmode", "disable");
    add(parameters, "replication",
        target->logical       ? "database"
        : target->replication ? "true"
                              : NULL);
    /* options of the session outrank what a role or a database sets for itself */
    if (!target->pooled)
        add(parameters, "options", PG_SESSION_STARTUP);
}

enum status pg_connect_start(const struct pg_target *target, PGconn **ret_connection,
                             struct error *err)
{
    struct parameters parameters = {0};
    char port[16];
    char password[PG_PASSWORD_SIZE] = "";

    if (target->password_file != NULL &&
        pg_password(target->password_file, password, sizeof password, err) != STATUS_OK)
        return error_context(err, "could not connect to %s port %d", target->host, target->port);
    snprintf(port, sizeof port, "%d", target->port);
    fill(&parameters, target, port, target->password_file != NULL ? password : NULL);
    PGconn *connection =
        PQconnectStartParams(parameters.keywords, parameters.values, target->conninfo != NULL);
    explicit_bzero(password, sizeof password);
    if (connection == NULL)
        abort();
    PQsetNoticeReceiver(connection, drop_notice, NULL);
    PQsetErrorVerbosity(connection, PQERRORS_VERBOSE);
    if (PQstatus(connection) == CONNECTION_BAD) {
        enum status status = pg_connect_error(connection, target, err);
        PQfinish(connection);
        return status;
    }
    *ret_connection = connection;
    return STATUS_OK;
}

bool pg_connect_sqlstate(const PGconn *connection, char sqlstate[PG_SQLSTATE_SIZE])
{
    /* verbose form: "... FATAL:  28P01: text" */
    for (const char *at = PQerrorMessage(connection); (at = strstr(at, ":  ")) != NULL; at++) {
        size_t length = strspn(at + 3, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ");
        if (length != PG_SQLSTATE_SIZE - 1 || at[3 + length] != ':')
            continue;
        memcpy(sqlstate, at + 3, length);
        sqlstate[length] = '\0';
        return true;
    }
    snprintf(sqlstate, PG_SQLSTATE_SIZE, "%s", fork_failure_in_libpq(PQerrorMessage(connection)));
    return false;
}

enum status pg_connect_error(const PGconn *connection, const struct pg_target *target,
                             struct error *err)
{
    char sqlstate[PG_SQLSTATE_SIZE];
    char line[512];
    bool answered = pg_connect_sqlstate(connection, sqlstate);

    one_line(PQerrorMessage(connection), line, sizeof line);
    char *location = strstr(line, "; LOCATION:");
    if (location != NULL)
        *location = '\0';
    if (strcmp(sqlstate, FORK_SUSPECTED) == 0)
        snprintf(line, sizeof line, "the server %s", fork_failure_text(sqlstate));
    enum status status =
        error_set(err, answered ? STATUS_DATABASE : STATUS_UNREACHABLE,
                  "could not connect to %s port %d as %s: %s", target->host, target->port,
                  target->user, line[0] != '\0' ? line : "connection is bad");
    error_detail(err, "%s", sqlstate);
    return status;
}

/* STATUS_TIMEOUT when the socket is not ready by then. */
static enum status wait_socket(const PGconn *connection, short events, int64_t deadline_ns)
{
    struct pollfd entry = {.fd = PQsocket(connection), .events = events};

    for (;;) {
        int count = poll(&entry, 1, deadline_left_ms(deadline_ns));
        if (count > 0)
            return STATUS_OK;
        if (count == 0 && deadline_passed(deadline_ns))
            return STATUS_TIMEOUT;
        if (count < 0 && errno != EINTR)
            return STATUS_SYSTEM;
    }
}

static enum status finish_connecting(PGconn *connection, const struct pg_target *target,
                                     int64_t deadline_ns, struct error *err)
{
    PostgresPollingStatusType poll_status = PGRES_POLLING_WRITING;

    while (poll_status != PGRES_POLLING_OK) {
        if (poll_status == PGRES_POLLING_FAILED)
            return pg_connect_error(connection, target, err);
        short events = poll_status == PGRES_POLLING_READING ? POLLIN : POLLOUT;
        if (wait_socket(connection, events, deadline_ns) != STATUS_OK)
            return error_set(err, STATUS_UNREACHABLE,
                             "could not connect to %s port %d as %s: timed out", target->host,
                             target->port, target->user);
        poll_status = PQconnectPoll(connection);
    }
    PQsetErrorVerbosity(connection, PQERRORS_DEFAULT);
    return STATUS_OK;
}

static bool reports(const PGconn *connection, const char *parameter, const char *value)
{
    const char *reported = PQparameterStatus(connection, parameter);

    return reported != NULL && strcmp(reported, value) == 0;
}

static enum status set_up(PGconn *connection, const struct pg_target *target, int64_t deadline_ns,
                          struct error *err)
{
    OWNED_BUFFER struct buffer sql = BUFFER(PG_SESSION_TEXT_MAX);

    pg_session_statements(&sql, target->kind, PQserverVersion(connection) / 10000,
                          reports(connection, "is_superuser", "on"));
    if (!reports(connection, "server_encoding", "MULE_INTERNAL")) /* which has no conversion */
        buffer_puts(&sql, "SET client_encoding='UTF8'");
    enum status status = pg_query(connection, buffer_text(&sql), deadline_ns, NULL, err);
    if (status == STATUS_OK)
        return STATUS_OK;
    if (status == STATUS_TIMEOUT && err != NULL)
        err->code = STATUS_UNREACHABLE;
    error_context(err, "could not connect to %s port %d as %s", target->host, target->port,
                  target->user);
    return status == STATUS_TIMEOUT ? STATUS_UNREACHABLE : status;
}

enum status pg_connect(const struct pg_target *target, int64_t deadline_ns, PGconn **ret_connection,
                       struct error *err)
{
    OWNED_PG PGconn *connection = NULL;

    TRY(pg_connect_start(target, &connection, err));
    TRY(finish_connecting(connection, target, deadline_ns, err));
    if (!target->pooled && !target->replication)
        TRY(set_up(connection, target, deadline_ns, err));
    *ret_connection = connection;
    connection = NULL;
    return STATUS_OK;
}

static int cancel_child(void *argument)
{
    PGcancel *cancel = argument;
    char text[256];

    return PQcancel(cancel, text, sizeof text) == 1 ? 0 : 1;
}

/*
 * PQcancel() opens a connection of its own and blocks until the server closes it, for ever if the
 * server is frozen. A child does it, so that it can be left behind.
 */
static void cancel_statement(PGconn *connection)
{
    PGcancel *cancel = PQgetCancel(connection);
    struct process child = {.pidfd = -1};
    int wait_status = 0;

    if (cancel == NULL)
        return;
    if (process_fork(cancel_child, cancel, &child, NULL) == STATUS_OK) {
        if (process_reap(&child, deadline_in_ms(CANCEL_MS), &wait_status, NULL) != STATUS_OK)
            process_kill(&child);
        else if (child.pidfd >= 0)
            close(child.pidfd);
    }
    PQfreeCancel(cancel);
}

static enum status lost(const PGconn *connection, struct error *err)
{
    char line[512];

    one_line(PQerrorMessage(connection), line, sizeof line);
    return error_set(err, STATUS_UNREACHABLE, "connection lost: %s",
                     line[0] != '\0' ? line : "no reason given");
}

static enum status result_error(const PGconn *connection, const PGresult *result, struct error *err)
{
    const char *sqlstate = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    const char *primary = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
    const char *detail = PQresultErrorField(result, PG_DIAG_MESSAGE_DETAIL);
    const char *hint = PQresultErrorField(result, PG_DIAG_MESSAGE_HINT);

    if (sqlstate == NULL) /* libpq's own: the connection broke */
        return lost(connection, err);
    OWNED_ARENA struct arena *arena = arena_new();
    enum status status = error_set(
        err, STATUS_DATABASE, "%s%s%s",
        primary != NULL ? redact_text(arena, primary, NULL) : "no message",
        detail != NULL ? ": " : "", detail != NULL ? redact_text(arena, detail, NULL) : "");
    error_detail(err, "%s", sqlstate);
    if (hint != NULL)
        error_hint(err, "%s", redact_text(arena, hint, NULL));
    return status;
}

static enum status check_result(const PGconn *connection, const PGresult *result, struct error *err)
{
    switch (PQresultStatus(result)) {
    case PGRES_TUPLES_OK:
    case PGRES_COMMAND_OK:
    case PGRES_EMPTY_QUERY:
        return STATUS_OK;
    case PGRES_COPY_IN:
    case PGRES_COPY_OUT:
    case PGRES_COPY_BOTH:
        return error_set(err, STATUS_INTERNAL, "a COPY was sent as a query");
    default:
        return result_error(connection, result, err);
    }
}

/* Wait until PQgetResult() will not block. */
static enum status wait_result(PGconn *connection, int64_t deadline_ns, struct error *err)
{
    while (PQisBusy(connection)) {
        enum status status = wait_socket(connection, POLLIN, deadline_ns);
        if (status == STATUS_TIMEOUT) {
            cancel_statement(connection);
            return error_set(err, STATUS_TIMEOUT, "timed out waiting for the statement's result");
        }
        if (status != STATUS_OK)
            return lost(connection, err);
        if (!PQconsumeInput(connection))
            break; /* the last words of the server, if any, are in the next result */
    }
    return STATUS_OK;
}

enum status pg_stream_start(PGconn *connection, const char *command, int64_t deadline_ns,
                            struct error *err)
{
    if (!PQsendQuery(connection, command))
        return lost(connection, err);
    TRY(wait_result(connection, deadline_ns, err));
    OWNED_PG_RESULT PGresult *result = PQgetResult(connection);
    return PQresultStatus(result) == PGRES_COPY_BOTH ? STATUS_OK
                                                     : result_error(connection, result, err);
}

enum status pg_stream_error(PGconn *connection, struct error *err)
{
    OWNED_PG_RESULT PGresult *result = PQisBusy(connection) ? NULL : PQgetResult(connection);

    return result_error(connection, result, err);
}

/* The last result of the statement, or its first error; the connection is idle again then. */
static enum status collect(PGconn *connection, int64_t deadline_ns, PGresult **ret_result,
                           struct error *err)
{
    OWNED_PG_RESULT PGresult *last = NULL;
    enum status failure = STATUS_OK;

    for (;;) {
        TRY(wait_result(connection, deadline_ns, err));
        PGresult *result = PQgetResult(connection);
        if (result == NULL)
            break;
        if (failure == STATUS_OK)
            failure = check_result(connection, result, err);
        PQclear(last);
        last = result;
        if (failure == STATUS_INTERNAL || failure == STATUS_UNREACHABLE)
            break; /* neither a COPY nor a lost connection has an end to wait for */
    }
    if (failure != STATUS_OK)
        return failure;
    if (last == NULL)
        return error_set(err, STATUS_PROTOCOL, "the statement returned no result");
    if (ret_result != NULL) {
        *ret_result = last;
        last = NULL;
    }
    return STATUS_OK;
}

static enum status flush(PGconn *connection, int64_t deadline_ns, struct error *err)
{
    int left;

    while ((left = PQflush(connection)) == 1) {
        enum status status = wait_socket(connection, POLLIN | POLLOUT, deadline_ns);
        if (status == STATUS_TIMEOUT)
            return error_set(err, STATUS_TIMEOUT, "timed out sending the statement");
        if (status != STATUS_OK || !PQconsumeInput(connection))
            return lost(connection, err);
    }
    return left == 0 ? STATUS_OK : lost(connection, err);
}

/* Pgpool-II, to which a connection string may lead, sends a read to any of its servers. */
static bool may_be_balanced(const char *sql)
{
    static const char *const reads[] = {"SELECT", "WITH", "COPY", "EXPLAIN"};

    for (size_t i = 0; i < countof(reads); i++)
        if (strncmp(sql, reads[i], strlen(reads[i])) == 0)
            return getenv(PG_URL_VARIABLE) != NULL;
    return false;
}

/*
 * It sends a message of several statements to the primary, even where allow_sql_comments makes it
 * ignore the comment. Such a message has no parameters, so `value` replaces $1.
 */
static const char *for_primary(struct arena *arena, const char *sql, const char *value)
{
    const char *head = "/*NO LOAD BALANCE*/SELECT;";

    for (const char *at; value != NULL && (at = strstr(sql, "$1")) != NULL; sql = at + 2)
        head = arena_printf(arena, "%s%.*s%s", head, (int) (at - sql), sql,
                            quote_literal(arena, value));
    return arena_printf(arena, "%s%s", head, sql);
}

enum status pg_query_params(PGconn *connection, const char *sql, int count,
                            const char *const *values, int64_t deadline_ns, PGresult **ret_result,
                            struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int sent;

    if (count <= 1 && may_be_balanced(sql)) {
        sql = for_primary(arena, sql, count == 1 ? values[0] : NULL);
        count = 0;
    }
    if (PQsetnonblocking(connection, 1) != 0)
        return lost(connection, err);
    if (count == 0) /* the simple protocol: walsenders know no other */
        sent = PQsendQuery(connection, sql);
    else
        sent = PQsendQueryParams(connection, sql, count, NULL, values, NULL, NULL, 0);
    if (!sent)
        return lost(connection, err);
    TRY(flush(connection, deadline_ns, err));
    return collect(connection, deadline_ns, ret_result, err);
}

enum status pg_query(PGconn *connection, const char *sql, int64_t deadline_ns,
                     PGresult **ret_result, struct error *err)
{
    return pg_query_params(connection, sql, 0, NULL, deadline_ns, ret_result, err);
}

enum status pg_query_text(PGconn *connection, const char *sql, int64_t deadline_ns, char *text,
                          size_t size, struct error *err)
{
    OWNED_PG_RESULT PGresult *result = NULL;

    TRY(pg_query(connection, sql, deadline_ns, &result, err));
    if (PQntuples(result) < 1 || PQnfields(result) < 1)
        return error_set(err, STATUS_NOT_FOUND, "the query returned no row: %s", sql);
    size_t length = (size_t) PQgetlength(result, 0, 0);
    if (length >= size)
        return error_set(err, STATUS_INVALID,
                         "the result has %zu bytes, but at most %zu are allowed: %s", length,
                         size - 1, sql);
    memcpy(text, PQgetvalue(result, 0, 0), length + 1);
    return STATUS_OK;
}

/* One message, or NULL at the end of the copy. */
static enum status next_message(PGconn *connection, int64_t deadline_ns, char **ret_data,
                                size_t *ret_length, struct error *err)
{
    for (;;) {
        int length = PQgetCopyData(connection, ret_data, 1);
        if (length == -2)
            return lost(connection, err);
        if (length != 0) {
            *ret_length = length > 0 ? (size_t) length : 0;
            return STATUS_OK;
        }
        enum status status = wait_socket(connection, POLLIN, deadline_ns);
        if (deadline_passed(deadline_ns)) { /* also while data keeps coming */
            cancel_statement(connection);
            return error_set(err, STATUS_TIMEOUT, "timed out waiting for the end of the COPY");
        }
        if (status != STATUS_OK || !PQconsumeInput(connection))
            return lost(connection, err);
    }
}

static enum status read_copy(PGconn *connection, int64_t deadline_ns,
                             enum status (*take)(void *argument, const char *data, size_t length,
                                                 struct error *err),
                             void *argument, struct error *err)
{
    for (;;) {
        char *data = NULL;
        size_t length = 0;

        TRY(next_message(connection, deadline_ns, &data, &length, err));
        if (data == NULL)
            return STATUS_OK;
        enum status status = take(argument, data, length, err);
        PQfreemem(data);
        TRY(status);
    }
}

enum status pg_copy_out(PGconn *connection, const char *sql, int64_t deadline_ns,
                        enum status (*take)(void *argument, const char *data, size_t length,
                                            struct error *err),
                        void *argument, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    bool copied = false;

    if (may_be_balanced(sql))
        sql = for_primary(arena, sql, NULL);
    if (PQsetnonblocking(connection, 1) != 0 || !PQsendQuery(connection, sql))
        return lost(connection, err);
    TRY(flush(connection, deadline_ns, err));
    for (;;) {
        TRY(wait_result(connection, deadline_ns, err));
        OWNED_PG_RESULT PGresult *result = PQgetResult(connection);
        if (result == NULL)
            break;
        if (PQresultStatus(result) == PGRES_COPY_OUT) {
            copied = true;
            TRY(read_copy(connection, deadline_ns, take, argument, err));
        } else {
            TRY(check_result(connection, result, err));
        }
    }
    return copied ? STATUS_OK : error_set(err, STATUS_INTERNAL, "not a COPY TO STDOUT: %s", sql);
}

static bool parse_half(const char **at, char end, uint64_t *ret_half)
{
    uint64_t half = 0;
    int digits = 0;

    for (; isxdigit((unsigned char) **at); (*at)++, digits++) {
        int c = tolower((unsigned char) **at);
        half = half << 4 | (uint64_t) (c <= '9' ? c - '0' : c - 'a' + 10);
    }
    if (digits < 1 || digits > 8 || **at != end)
        return false;
    *ret_half = half;
    return true;
}

uint64_t pg_lsn_parse(const char *text)
{
    uint64_t high;
    uint64_t low;

    if (text == NULL || !parse_half(&text, '/', &high))
        return 0;
    text++;
    if (!parse_half(&text, '\0', &low))
        return 0;
    return high << 32 | low;
}

void pg_lsn_text(uint64_t lsn, char text[PG_LSN_TEXT_SIZE])
{
    snprintf(text, PG_LSN_TEXT_SIZE, "%X/%X", (unsigned) (lsn >> 32), (unsigned) lsn);
}

enum status pg_password(const char *path, char *password, size_t size, struct error *err)
{
    OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct stat info;

    if (fd < 0 || fstat(fd, &info) != 0)
        return error_system(err, "could not open password file %s", path);
    if ((info.st_mode & 077) != 0) {
        error_set(err, STATUS_REFUSED, "password file %s is readable by users other than its owner",
                  path);
        error_hint(err, "Run chmod 600 on the file.");
        return STATUS_REFUSED;
    }
    ssize_t length = read(fd, password, size - 1);
    if (length < 0)
        return error_system(err, "could not read password file %s", path);
    password[length] = '\0';
    size_t end = strcspn(password, "\r\n");
    if (end == size - 1)
        return error_set(err, STATUS_INVALID, "the first line of password file %s is too long",
                         path);
    if (end == 0)
        return error_set(err, STATUS_INVALID, "password file %s is empty", path);
    password[end] = '\0';
    redact_learn(password);
    return STATUS_OK;
}
