/* SPDX-License-Identifier: MIT */
#include "faults/connections/server_watch.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/utf8.h"
#include "lib/pg/fork_failure.h"
#include "lib/pg/pg_url.h"

enum {
    HOST_MS = 2000,       /* for one host, when there are others, */
    HOST_MOST_MS = 16000, /* and after rounds in which nobody let us in */
    TICK_US = 10000       /* of /proc, on all architectures of PostgreSQL's packages */
};

static const char sessions_query[] =
    "SELECT count(*) FROM pg_stat_activity WHERE application_name = $1";
/* Counted when a session has said something or is over, whichever comes first. */
static const char begun_query[] = "SELECT sum(sessions)::bigint FROM pg_stat_database";
/* proc(5): behind the name, 2 is the parent, 12 to 15 are times, also of children that ended */
static const char cpu_query[] =
    "WITH self AS (SELECT string_to_array(regexp_replace(pg_read_file('/proc/self/stat'),"
    " '^.*\\) ', ''), ' ') f), parent AS (SELECT string_to_array(regexp_replace("
    "pg_read_file('/proc/' || f[2] || '/stat'), '^.*\\) ', ''), ' ') f FROM self)"
    " SELECT f[12]::bigint + f[13]::bigint + f[14]::bigint + f[15]::bigint FROM parent";
/* also of storms before: a pooler keeps its sessions for the next one, with what they have used */
static const char sessions_cpu_query[] =
    "SELECT coalesce(sum(f[12]::bigint + f[13]::bigint), 0) FROM pg_stat_activity, LATERAL (SELECT"
    " string_to_array(regexp_replace(pg_read_file('/proc/' || pid || '/stat', 0, 4096, true),"
    " '^.*\\) ', ''), ' ') f) own WHERE application_name LIKE 'ordeal %'";

static int64_t ask_number(PGconn *connection, const char *sql, const char *value,
                          int64_t deadline_ns)
{
    OWNED_PG_RESULT PGresult *result = NULL;
    enum status status =
        pg_query_params(connection, sql, value != NULL, &value, deadline_ns, &result, NULL);

    return status == STATUS_OK && PQntuples(result) == 1 && !PQgetisnull(result, 0, 0)
               ? strtoll(PQgetvalue(result, 0, 0), NULL, 10)
               : -1;
}

static struct pg_target target_of(const struct server_watch *watch, const struct fault_peer *host)
{
    const struct fault_database *database = watch->database;
    const struct fault_login *login =
        watch->replicates ? &database->replication : &database->superuser;

    return (struct pg_target){.host = host->address,
                              .port = database->port,
                              .database = watch->name != NULL ? watch->name : "postgres",
                              .user = login->user,
                              .password_file = login->password_file,
                              .sslmode = database->ssl_root != NULL ? "verify-ca" : NULL,
                              .ssl_root = database->ssl_root,
                              .application = "ordeal-watch",
                              .replication = watch->replicates};
}

/* Class 28: invalid authorization. A password that cannot be read is no answer of a server's. */
static void note_refusal(const struct error *err, struct server_look *look)
{
    if ((err->code == STATUS_DATABASE && strlen(err->detail) == PG_SQLSTATE_SIZE - 1) ||
        fork_failure_text(err->detail) != NULL)
        memcpy(look->sqlstate, err->detail, PG_SQLSTATE_SIZE);
    utf8_print(look->refusal, sizeof look->refusal, "%s", err->message);
    look->barred = err->code == STATUS_DATABASE ? strncmp(look->sqlstate, "28", 2) == 0
                                                : err->code != STATUS_UNREACHABLE;
}

/* A session for replication answers no question but SHOW. Who does not answer is not wanted. */
static bool is_wanted(const struct server_watch *watch, PGconn *connection, int64_t deadline_ns)
{
    const char *sql = watch->replicates ? "SHOW transaction_read_only"
                                        : "SELECT CASE WHEN pg_is_in_recovery() THEN 'on' END";
    char answer[8] = "";

    return pg_query_text(connection, sql, deadline_ns, answer, sizeof answer, NULL) == STATUS_OK &&
           (strcmp(answer, "on") == 0) == watch->standby;
}

/* NULL when this one is not wanted, or is not to be had. */
static PGconn *try_host(const struct server_watch *watch, const struct fault_peer *host,
                        int64_t deadline_ns, struct server_look *look)
{
    struct pg_target target = target_of(watch, host);
    PGconn *connection = NULL;
    struct error err = {0};
    int64_t begun_ns = clock_boot_ns();

    if (pg_connect(&target, deadline_ns, &connection, &err) != STATUS_OK) {
        note_refusal(&err, look);
        return NULL;
    }
    if (!is_wanted(watch, connection, deadline_ns)) {
        PQfinish(connection);
        return NULL;
    }
    look->login_us = (clock_boot_ns() - begun_ns) / 1000;
    look->in = true;
    look->barred = false;
    return connection;
}

static PGconn *enter_url(const struct pg_url *url, int64_t deadline_ns, struct server_look *look)
{
    PGconn *connection = NULL;
    struct error err = {0};
    enum status status = pg_url_connect(url, "ordeal-watch", deadline_ns, &connection, &err);

    if (status == STATUS_OK && pg_is_pooled(connection, deadline_ns))
        status = error_set(&err, STATUS_UNREACHABLE, "%s leads to a pooler", url->text);
    look->in = status == STATUS_OK;
    if (look->in)
        return connection;
    note_refusal(&err, look);
    PQfinish(connection);
    return NULL;
}

PGconn *server_enter(struct server_watch *watch, int64_t deadline_ns, struct server_look *ret_look)
{
    size_t count = watch->database->host_count;
    int64_t host_ms = watch->host_ms > 0 ? watch->host_ms : HOST_MS;

    *ret_look = (struct server_look){.sessions = -1, .begun = -1, .ended_us = -1, .pooled_us = -1};
    if (pg_url_inherited() != NULL)
        return enter_url(pg_url_inherited(), deadline_ns, ret_look);
    for (size_t i = 0; i < count && !deadline_passed(deadline_ns); i++) {
        size_t host = (watch->host + i) % count;
        int64_t until_ns = count > 1 ? deadline_in_ms(host_ms) : deadline_ns;
        PGconn *connection =
            try_host(watch, &watch->database->hosts[host], MIN(until_ns, deadline_ns), ret_look);
        if (connection == NULL)
            continue;
        watch->host = ret_look->host = host;
        watch->host_ms = HOST_MS;
        return connection;
    }
    watch->host_ms = 2 * host_ms < HOST_MOST_MS ? 2 * host_ms : HOST_MOST_MS;
    return NULL;
}

static int64_t ask_us(PGconn *connection, const char *sql, int64_t deadline_ns)
{
    int64_t ticks = ask_number(connection, sql, NULL, deadline_ns);

    return ticks < 0 ? -1 : ticks * TICK_US;
}

void server_look(struct server_watch *watch, int64_t deadline_ns, struct server_look *ret_look)
{
    OWNED_PG PGconn *connection = server_enter(watch, deadline_ns, ret_look);

    if (connection == NULL)
        return;
    ret_look->sessions = ask_number(connection, sessions_query, watch->application, deadline_ns);
    if (watch->database->version >= 14)
        ret_look->begun = ask_number(connection, begun_query, NULL, deadline_ns);
    ret_look->ended_us = ask_us(connection, cpu_query, deadline_ns);
    ret_look->pooled_us = watch->pooled ? ask_us(connection, sessions_cpu_query, deadline_ns) : 0;
}
