/* SPDX-License-Identifier: MIT */
/* Connections of a client: which host, how far, and when to give up. */
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "agents/load/client.h"
#include "agents/load/pool.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "lib/pg/pg_options.h"
#include "lib/pg/pg_url.h"

enum {
    TURN_HANDSHAKES_MS = 4,
    QUEUE_POLL_MS = 10,
    LOGIN_POLL_MS = 250,
    CONNECT_MS = 1000, /* the kernel of a slow server accepts a connection as fast as any other */
    LOGIN_MAX_MS = 60000,      /* PostgreSQL's authentication_timeout */
    PROXY_LOGIN_MAX_MS = 10000 /* a proxy may hold it for a server that is gone */
};

static void watch(struct client *client, uint32_t events)
{
    int fd = PQsocket(client->connection);

    client->fd = fd;
    client->events = events;
    worker_watch(client->worker, fd, events, client->index, client->generation);
}

/*
 * libpq keeps what the kernel does not take; the kernel says when it does. The events are changed
 * only when they differ, which is hardly ever.
 */
static bool flush_out(struct client *client)
{
    int left = PQflush(client->connection);

    if (left < 0)
        return false;
    uint32_t events = left > 0 ? EPOLLIN | EPOLLOUT : EPOLLIN;
    if (events != client->events)
        watch(client, events);
    return true;
}

bool client_flush(struct client *client)
{
    return (client->events & EPOLLOUT) == 0 || flush_out(client);
}

bool client_send(struct client *client, const char *text)
{
    memset(&client->reply, 0, sizeof(client->reply));
    return PQsendQuery(client->connection, text) && flush_out(client);
}

/* --- notices --------------------------------------------------------------------------------- */

/*
 * The warning of an ended synchronous wait is known by the function that raises it, whatever its
 * language. What a server says before it ends an idle session comes here, too.
 */
static void on_notice(void *argument, const PGresult *notice)
{
    struct client *client = argument;
    const char *function = PQresultErrorField(notice, PG_DIAG_SOURCE_FUNCTION);
    const char *severity = PQresultErrorField(notice, PG_DIAG_SEVERITY_NONLOCALIZED);
    const char *sqlstate = PQresultErrorField(notice, PG_DIAG_SQLSTATE);
    bool sync_wait = function != NULL && strcmp(function, "SyncRepWaitForLSN") == 0;
    bool last_word = severity != NULL && strcmp(severity, "FATAL") == 0;

    reply_note_crash(client, notice);
    if (sync_wait)
        client->reply.sync_wait_notice = true;
    if (sqlstate != NULL && (sync_wait || last_word))
        snprintf(client->reply.sqlstate, sizeof(client->reply.sqlstate), "%s", sqlstate);
}

/* --- opening --------------------------------------------------------------------------------- */

/* After an orderly close, HAProxy counts a connection against maxconn until its server answers. */
static void drop_connection(struct client *client)
{
    const struct linger reset = {.l_onoff = 1};

    if (!client->answered && PQsocket(client->connection) >= 0)
        setsockopt(PQsocket(client->connection), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    client->answered = client->pinging = false;
    PQfinish(client->connection);
    client->connection = NULL;
    client->generation++; /* events of the old socket that are still on their way are nobody's */
    client->fd = -1;
    client->events = 0;
}

/* Index of the node to connect to, or LOAD_ROUTE_CLOSED. */
static int pick_host(const struct client *client)
{
    const struct load_plan *plan = client->worker->plan;

    if (client->group->node >= 0)
        return client->group->node;
    if (plan->has_address)
        return plan->address;
    if (plan->managed)
        return atomic_load_explicit(&client->worker->shared->route, memory_order_relaxed);
    return plan->endpoint[client->host % plan->endpoint_count];
}

static bool has_choice(const struct client *client)
{
    const struct load_plan *plan = client->worker->plan;

    return client->group->node < 0 && !plan->managed && !plan->has_address &&
           plan->endpoint_count > 1;
}

static bool more_hosts(const struct client *client)
{
    return has_choice(client) && client->host + 1 < client->worker->plan->endpoint_count;
}

static void end_login(struct client *client, enum login_end end)
{
    if (client->login_ns != 0)
        logins_end(&client->worker->logins[client->peer], end, client->login_ns, clock_boot_ns());
    client->login_ns = 0;
    client->queued = false;
}

static void note_problem(struct client *client, const char *host, const char *text)
{
    struct load_counters *counters = client->worker->counters;

    utf8_print(counters->problem, sizeof(counters->problem), "%s: %s", host, text);
}

static void forget_server(struct client *client)
{
    client->node = client->peer;
    client->server = 0;
    client->timeline = 0;
    client->level = LEDGER_LEVEL_UNKNOWN;
    client->sync_set = LEDGER_SYNC_UNKNOWN;
    memset(&client->reply, 0, sizeof(client->reply));
}

/* Is this the last chance of an attempt, at a host that may lead to another server next time? */
static bool replaces_logins(const struct client *client)
{
    return client->group->pace == LOAD_FRESH && !more_hosts(client) &&
           client_may_be_proxied(client);
}

bool session_is_replaceable(const struct client *client)
{
    return client->connection != NULL && !client->answered &&
           PQstatus(client->connection) != CONNECTION_AWAITING_RESPONSE;
}

/* The host owes an earlier attempt an answer, and libpq would begin with the startup message. */
static bool needs_ping(const struct client *client)
{
    int64_t waiting_ns = client->worker->logins[client->peer].waiting_ns;

    if (!replaces_logins(client) || waiting_ns == 0 || waiting_ns >= client->attempt_ns)
        return false;
    OWNED_ARENA struct arena *arena = arena_new();
    const char *mode = pg_option(arena, client->connection, "sslmode");
    return strcmp(mode, "disable") == 0 || strcmp(mode, "allow") == 0 ||
           PQhost(client->connection)[0] == '/';
}

/* To the host's present address. False when not even a beginning could be made. */
static bool start_connecting(struct client *client)
{
    struct pg_target target = client->worker->plan->nodes[client->peer].target;
    struct error err = {0};

    if (client->addresses.count > 0)
        target.address = client->addresses.texts[client->address];
    if (pg_connect_start(&target, &client->connection, &err) != STATUS_OK) {
        client->connection = NULL;
        note_problem(client, target.host, err.message);
        return false;
    }
    client->pinging = needs_ping(client);
    client_arm(client, deadline_in_ms(CONNECT_MS));
    watch(client, EPOLLOUT);
    return true;
}

/* False when the host has no further address. */
static bool try_addresses(struct client *client, size_t first)
{
    for (client->address = first; client->address < client->addresses.count; client->address++)
        if (start_connecting(client))
            return true;
    return false;
}

/* While its name is looked up, a client is connecting and has no connection yet. */
static bool start_login(struct client *client)
{
    struct worker *worker = client->worker;
    const char *name = worker->plan->nodes[client->peer].target.host;

    if (worker->plan->nodes[client->peer].target.address != NULL || !resolver_is_needed(name))
        return start_connecting(client);
    if (!resolver_ask(&worker->resolver, name,
                      (uint64_t) client->generation << 32 | client->index)) {
        note_problem(client, name, "too many host name lookups are waiting for an answer");
        return false;
    }
    client_arm(client, deadline_in_ms(RESOLVE_MS));
    return true;
}

/*
 * False when the client goes on to the next host, or fails. It has not asked a host that hangs
 * itself, so its attempt dates from those that did.
 */
static bool wait_for_turn(struct client *client, enum login_turn turn)
{
    if (turn == LOGIN_HANGS && !has_choice(client))
        client->attempt_ns = client->worker->logins[client->peer].waiting_ns;
    client->queued = turn == LOGIN_SOON || (turn == LOGIN_NOT_READY && !more_hosts(client));
    if (client->queued)
        client_arm(client, deadline_in_ms(QUEUE_POLL_MS));
    return client->queued;
}

/* One whose host has a further address goes on there, and keeps its place. */
static void replace_login(struct client *client)
{
    drop_connection(client);
    if (try_addresses(client, client->address + 1))
        return;
    end_login(client, LOGIN_UNANSWERED);
    client_refused(client, LEDGER_REPLACED);
}

static enum login_turn take_turn(const struct client *client, int host, int64_t now_ns)
{
    const struct worker *worker = client->worker;
    size_t crowd = client->group->role == LEDGER_WORKLOAD ? client->group->clients : 0;
    int64_t timeout_ms = worker->plan->login_timeout_ms;
    enum login_turn turn = logins_turn(&worker->logins[host], crowd, timeout_ms, now_ns);

    if (turn != LOGIN_HANGS || !replaces_logins(client))
        return turn;
    struct client *other = fresh_replaceable(&worker->fresh, host);
    if (other != NULL)
        replace_login(other);
    return logins_turn(&worker->logins[host], crowd, timeout_ms, now_ns);
}

static bool start_host(struct client *client, int host)
{
    struct logins *logins = &client->worker->logins[host];
    int64_t now_ns = clock_boot_ns();
    enum login_turn turn = take_turn(client, host, now_ns);

    client->peer = (uint16_t) host;
    client->addresses.count = 0;
    client->state = CLIENT_CONNECTING;
    forget_server(client);
    if (turn != LOGIN_NOW)
        return wait_for_turn(client, turn);
    if (!start_login(client))
        return false;
    client->login_ns = now_ns;
    logins_begin(logins, now_ns);
    return true;
}

void session_resolved(struct client *client, const struct resolver_answer *answer)
{
    if (answer->error != 0) {
        note_problem(client, client->worker->plan->nodes[client->peer].target.host,
                     gai_strerror(answer->error));
        session_host_failed(client, LEDGER_UNRESOLVED);
        return;
    }
    client->addresses = answer->addresses;
    if (!try_addresses(client, 0))
        session_host_failed(client, "");
}

static void try_hosts(struct client *client, const char *sqlstate)
{
    int host = pick_host(client);

    while (host >= 0 && !start_host(client, host)) {
        if (!more_hosts(client)) {
            host = LOAD_ROUTE_CLOSED;
        } else {
            client->host++;
            host = pick_host(client);
        }
    }
    if (host < 0)
        client_refused(client, sqlstate);
}

void session_open(struct client *client)
{
    client->host = 0;
    client->attempt_ns = clock_boot_ns();
    try_hosts(client, "");
}

void session_reroute(struct client *client)
{
    if (pick_host(client) == client->peer)
        return;
    end_login(client, LOGIN_UNANSWERED);
    drop_connection(client);
    session_open(client);
}

/* An address that says nothing does not replace what an earlier one of the same name said. */
static void leave_address(struct client *client, const char *sqlstate, enum login_end end)
{
    char kept[sizeof(client->reply.sqlstate)]; /* it may lie in the connection */

    snprintf(kept, sizeof(kept), "%s", sqlstate[0] != '\0' ? sqlstate : client->reply.sqlstate);
    memcpy(client->reply.sqlstate, kept, sizeof(kept));
    drop_connection(client);
    client->state = CLIENT_CONNECTING;
    if (try_addresses(client, client->address + 1))
        return;
    end_login(client, strcmp(kept, PG_CANNOT_CONNECT_NOW) == 0 ? LOGIN_REFUSED_NOT_READY : end);
    if (more_hosts(client)) {
        client->host++;
        try_hosts(client, kept);
    } else {
        client_refused(client, kept);
    }
}

void session_host_failed(struct client *client, const char *sqlstate)
{
    leave_address(client, sqlstate, LOGIN_ANSWERED);
}

/* An answer that the server's kernel never acknowledges is waited for SILENT_HOST_MS, not for ever.
 */
static void set_socket(int fd)
{
    const struct {
        int level, option, value;
    } options[] = {
        {SOL_SOCKET, SO_KEEPALIVE, 1},
        {IPPROTO_TCP, TCP_KEEPIDLE, 1},
        {IPPROTO_TCP, TCP_KEEPINTVL, 1},
        {IPPROTO_TCP, TCP_KEEPCNT, 2},
        {IPPROTO_TCP, TCP_USER_TIMEOUT, SILENT_HOST_MS},
    };

    for (size_t i = 0; i < countof(options); i++)
        setsockopt(fd, options[i].level, options[i].option, &options[i].value, sizeof(int));
}

static bool is_unacknowledged(int fd)
{
    struct tcp_info info;
    socklen_t size = sizeof(info);

    return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
           info.tcpi_state == TCP_SYN_SENT;
}

/* A much later login has found a server that takes writes, so this one waits for another. */
static bool is_overtaken(const struct client *client)
{
    return (client->group->node < 0 || client_uses_address(client)) &&
           atomic_load(&client->worker->shared->writable_ns) >
               client->login_ns + client->worker->plan->login_timeout_ms * NS_PER_MS;
}

static bool is_hopeless(const struct client *client)
{
    int64_t most_ms = client_uses_address(client) ? PROXY_LOGIN_MAX_MS : LOGIN_MAX_MS;

    return is_unacknowledged(client->fd) || is_overtaken(client) ||
           deadline_passed(client->login_ns + most_ms * NS_PER_MS);
}

/* A login that the host's kernel has accepted goes on: the server would work on it anyway. */
void session_expired(struct client *client)
{
    if (client->queued) {
        client->queued = false;
        if (client->host == 0) /* no host has been asked yet */
            client->attempt_ns = clock_boot_ns();
        try_hosts(client, "");
    } else if (client->connection == NULL || is_hopeless(client)) {
        leave_address(client, client->connection == NULL ? LEDGER_UNRESOLVED : "",
                      LOGIN_UNANSWERED);
    } else {
        set_socket(client->fd);
        if (logins_hang(&client->worker->logins[client->peer],
                        client->worker->plan->login_timeout_ms, clock_boot_ns()))
            client_kept_waiting(client);
        client_arm(client, deadline_in_ms(LOGIN_POLL_MS));
    }
}

/* RDS Proxy pins a session that mentions set_config(), so a possible pooler is identified first. */
static void send_set_up(struct client *client, bool configure)
{
    OWNED_BUFFER struct buffer sql = BUFFER(2 * PG_SESSION_TEXT_MAX);
    const struct statement *statement = &client->worker->statement;

    if (configure) {
        pg_session_unless_pooled(&sql, PG_SESSION_WORKLOAD,
                                 PQserverVersion(client->connection) / 10000,
                                 PQbackendPID(client->connection));
        buffer_puts(&sql, statement->server);
    } else {
        buffer_printf(&sql, "BEGIN;%sSELECT pg_catalog.pg_backend_pid();%sCOMMIT",
                      statement->local_settings, statement->server);
    }
    client->configured = configure;
    set_socket(PQsocket(client->connection));
    PQsetErrorVerbosity(client->connection, PQERRORS_DEFAULT);
    PQsetNoticeReceiver(client->connection, on_notice, client);
    forget_server(client);
    client->set_up = false;
    client->state = CLIENT_SETTING_UP; /* the deadline is still that of connecting */
    if (PQsetnonblocking(client->connection, 1) != 0 || !client_send(client, buffer_text(&sql)))
        session_host_failed(client, "");
}

/*
 * TLS and SCRAM take milliseconds each. When many clients reconnect at once, the timers and the
 * open sessions come first, and epoll reports the waiting handshakes again in the next turn. A
 * probe that measures new connections never waits like this: its worker's delay must be recorded.
 */
static bool waits_for_next_turn(const struct client *client)
{
    return client->events == EPOLLIN && !client->group->one_shot &&
           client->worker->turn_handshakes_ns >= TURN_HANDSHAKES_MS * NS_PER_MS;
}

static PostgresPollingStatusType poll_handshake(struct client *client)
{
    int64_t begun_ns = clock_boot_ns();
    PostgresPollingStatusType polled = PQconnectPoll(client->connection);
    int64_t spent_ns = clock_boot_ns() - begun_ns;

    client->worker->turn_handshakes_ns += spent_ns;
    if (client->events == EPOLLIN)
        logins_progress(&client->worker->logins[client->peer], begun_ns + spent_ns);
    return polled;
}

/* libpq's verbose form is "... FATAL:  53300: text". */
static void keep_refusal(const struct client *client, const char *sqlstate)
{
    char mark[PG_SQLSTATE_SIZE + 8];

    snprintf(mark, sizeof mark, ":  %s: ", sqlstate);
    const char *found = strstr(PQerrorMessage(client->connection), mark);
    if (found != NULL)
        reply_keep_message(client, sqlstate, found + strlen(mark));
}

/* On any answer or error, the login itself begins. */
static void ping(struct client *client)
{
    static const unsigned char ssl_request[] = {0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f};

    if (client->events == EPOLLOUT &&
        send(client->fd, ssl_request, sizeof ssl_request, MSG_NOSIGNAL) > 0) {
        watch(client, EPOLLIN);
        return;
    }
    logins_progress(&client->worker->logins[client->peer], clock_boot_ns());
    drop_connection(client);
    if (!start_connecting(client))
        session_host_failed(client, "");
}

void session_connecting(struct client *client)
{
    char sqlstate[PG_SQLSTATE_SIZE];

    client->answered |= client->events == EPOLLIN;
    if (client->pinging) {
        ping(client);
        return;
    }
    if (waits_for_next_turn(client))
        return;
    switch (poll_handshake(client)) {
    case PGRES_POLLING_READING:
        watch(client, EPOLLIN); /* always: the socket may be another one now */
        break;
    case PGRES_POLLING_WRITING:
        watch(client, EPOLLOUT);
        break;
    case PGRES_POLLING_OK:
        send_set_up(client, !client_style(client).pooled);
        break;
    default:
        if (pg_connect_sqlstate(client->connection, sqlstate)) {
            forget_server(client);
            keep_refusal(client, sqlstate);
        }
        pg_url_login_failed(sqlstate);
        pool_note_refusal(client, sqlstate);
        session_host_failed(client, sqlstate);
    }
}

/* --- the session ----------------------------------------------------------------------------- */

void session_set_up_row(struct client *client, const PGresult *result)
{
    if (!client->configured && PQntuples(result) == 1 && PQnfields(result) == 1)
        client->pooled =
            strtol(PQgetvalue(result, 0, 0), NULL, 10) != PQbackendPID(client->connection);
    client->set_up = server_take_row(client, result);
}

/* A pooler may send the write to another server than the set-up, so only the write can tell. */
static bool writes_anyway(const struct client *client)
{
    return client->group->one_shot && client_uses_address(client) &&
           client->address + 1 >= client->addresses.count;
}

/* An endpoint leads to who takes writes; a client of one node takes it as it is. */
void session_set_up(struct client *client, bool lost)
{
    bool by_address = client_uses_address(client);

    if (lost || !client->set_up) {
        session_host_failed(client, client->reply.sqlstate);
        return;
    }
    if (client->in_recovery && (by_address || client->group->node < 0) && !writes_anyway(client)) {
        if (by_address) { /* a wrong route, where a host list expects standbys */
            snprintf(client->reply.sqlstate, sizeof(client->reply.sqlstate), LEDGER_READ_ONLY);
            server_record_session(client);
            end_login(client, LOGIN_ANSWERED);
            session_close(client);
        }
        session_host_failed(client, "");
        return;
    }
    if (!client->configured && !client->pooled && !client->group->one_shot) {
        send_set_up(client, true);
        return;
    }
    client->failures = 0;
    end_login(client, LOGIN_ANSWERED);
    server_record_session(client);
    client_opened(client);
}

/* libpq then reads an end of file in place of the error. */
void session_socket_failed(struct client *client)
{
    int error = 0;
    socklen_t size = sizeof error;

    if (client->in_session && client->group->role == LEDGER_WORKLOAD &&
        getsockopt(client->fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 &&
        (error == ETIMEDOUT || error == EHOSTUNREACH))
        client->ending = LEDGER_HOST_SILENT;
}

void session_close(struct client *client)
{
    if (client->in_session) {
        struct ledger_record record = client_about(client, LEDGER_SESSION_END);
        record.seq = client->ending;
        record.lsn = client->crash;
        record.done_ns = clock_boot_ns();
        memcpy(record.sqlstate, client->reply.sqlstate, sizeof(record.sqlstate));
        client->in_session = false;
        client->ending = LEDGER_CLOSED;
        worker_record(client->worker, record);
    }
    client->crash = LEDGER_NO_CRASH;
    end_login(client, LOGIN_UNANSWERED);
    drop_connection(client);
}
