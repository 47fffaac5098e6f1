/* SPDX-License-Identifier: MIT */
#include "agents/postgres/kept_session.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "agents/postgres/postgres_local.h"
#include "lib/base/clock.h"
#include "lib/base/crc32c.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/own_process.h"

enum {
    LOGIN_MS = 30000,
    QUERY_MS = 10000,
    SHUTDOWN_POLL_MS = 200,
    QUICK_QUERY_MS = 20,
    KEEP_FACTOR = 30, /* the session lasts at least this many times as long as its login took */
    REST_FACTOR = 5,  /* and rests this many times as long as a query took, */
    REST_MAX_MS = 1000,
    WAITING_MAX = 64,
    ANSWER_MAX = 128 * 1024
};

static const char request_name[] = ".state-is-slow";
static struct process child = {.pidfd = -1};

static int open_spool(const struct session *session)
{
    return open(session->spool, O_PATH | O_DIRECTORY | O_CLOEXEC);
}

/* A restored copy shares the spool with the node's own server, but must answer for itself. */
static const char *socket_name(const struct session *session)
{
    static char name[32];
    const char *data = session->database.data;

    snprintf(name, sizeof name, "state-%08x.socket", crc32c(data, strlen(data)));
    return name;
}

/* The path of a spool may be too long for a socket address. */
static int open_socket(const struct session *session, int spool, bool listening)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const struct sockaddr *generic = (const struct sockaddr *) &address;
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/%s", spool,
             socket_name(session));
    if (fd < 0 ||
        (listening ? bind(fd, generic, sizeof address) == 0 && listen(fd, WAITING_MAX) == 0
                   : connect(fd, generic, sizeof address) == 0))
        return fd;
    close(fd);
    return -1;
}

/* ---- the child ---- */

struct work {
    const struct session *session;
    const char *query;
    int listener;
};

/* The Unix socket needs no TLS handshake, and no network fault affects it. */
static enum status log_in(const struct work *work, PGconn **ret_connection, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t deadline_ns = deadline_in_ms(LOGIN_MS);
    char folder[1024];
    enum status status = STATUS_NOT_FOUND;

    if (postgres_socket_folder(work->session, folder, sizeof folder))
        status = postgres_connect(work->session, folder, NULL, deadline_ns, ret_connection, err);
    if (status != STATUS_OK && !deadline_passed(deadline_ns))
        status = postgres_connect(work->session, NULL, NULL, deadline_ns, ret_connection, err);
    if (status != STATUS_OK)
        return status;
    return pg_query(*ret_connection, arena_printf(arena, "PREPARE state AS %s", work->query),
                    deadline_ns, NULL, err);
}

/* False when the server has ended the session, or is waiting for it to end. */
static bool await_request(const struct work *work, PGconn *connection)
{
    struct pollfd listener = {.fd = work->listener, .events = POLLIN};

    for (;;) {
        int ready = poll(&listener, 1, SHUTDOWN_POLL_MS);

        if (!PQconsumeInput(connection) || postgres_is_stopping(work->session))
            return false;
        if (ready > 0)
            return true;
    }
}

/* All jobs that are waiting share one query. */
static bool answer_all(const struct work *work, PGconn *connection)
{
    OWNED_PG_RESULT PGresult *result = NULL;
    struct error ignored;
    int jobs[WAITING_MAX];
    size_t count = 0;

    while (count < WAITING_MAX && (jobs[count] = accept(work->listener, NULL, NULL)) >= 0)
        count++;
    bool answered = pg_query(connection, "EXECUTE state", deadline_in_ms(QUERY_MS), &result,
                             &ignored) == STATUS_OK;
    for (size_t i = 0; i < count; i++) {
        if (answered)
            send(jobs[i], PQgetvalue(result, 0, 0), (size_t) PQgetlength(result, 0, 0),
                 MSG_NOSIGNAL | MSG_DONTWAIT);
        close(jobs[i]);
    }
    return answered;
}

static int serve(void *argument)
{
    struct work *work = argument;
    OWNED_PG PGconn *connection = NULL;
    struct error ignored;
    int64_t began_ns = clock_boot_ns();

    /* with the agent's sockets it would keep the agent's connections alive */
    work->listener = dup2(work->listener, STDIN_FILENO);
    own_descriptors_close(3U, UINT_MAX, CLOSE_NOW);
    if (log_in(work, &connection, &ignored) != STATUS_OK)
        return 1;
    int64_t keep_until_ns = began_ns + KEEP_FACTOR * (clock_boot_ns() - began_ns);
    while (await_request(work, connection)) {
        began_ns = clock_boot_ns();
        if (!answer_all(work, connection))
            return 1;
        int64_t took_ms = (clock_boot_ns() - began_ns) / NS_PER_MS;
        if (took_ms < QUICK_QUERY_MS && deadline_passed(keep_until_ns))
            break;
        sleep_ms(took_ms < REST_MAX_MS / REST_FACTOR ? took_ms * REST_FACTOR : REST_MAX_MS);
    }
    return 0;
}

/* ---- the agent ---- */

void kept_session_stop(void)
{
    if (child.pid != 0)
        process_kill(&child);
    child = (struct process){.pidfd = -1};
}

void kept_session_start(const struct session *session, const char *query)
{
    OWNED_FD int spool = open_spool(session);

    if (poll(&(struct pollfd){.fd = child.pidfd, .events = POLLIN}, 1, 0) > 0)
        kept_session_stop(); /* it has exited */
    if (unlinkat(spool, request_name, 0) != 0 || child.pid != 0)
        return;
    unlinkat(spool, socket_name(session), 0);
    OWNED_FD int listener = open_socket(session, spool, true);
    struct work work = {.session = session, .query = query, .listener = listener};
    if (listener >= 0 && process_fork(serve, &work, &child, NULL) != STATUS_OK)
        child = (struct process){.pidfd = -1}; /* jobs go on logging in by themselves */
}

/* ---- jobs ---- */

void kept_session_request(const struct session *session)
{
    OWNED_FD int spool = open_spool(session);
    int fd = openat(spool, request_name, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

    if (fd >= 0)
        close(fd);
}

enum status kept_session_ask(const struct session *session, int64_t deadline_ns,
                             json_t **ret_answer, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FD int spool = open_spool(session);
    OWNED_FD int fd = open_socket(session, spool, false);

    if (fd < 0)
        return STATUS_NOT_FOUND;
    if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, deadline_left_ms(deadline_ns)) <= 0)
        return error_set(err, STATUS_TIMEOUT, "timed out waiting for the server");
    char *text = arena_alloc(arena, ANSWER_MAX);
    ssize_t length = recv(fd, text, ANSWER_MAX, 0);
    return length > 0 && json_parse_text(text, (size_t) length, ret_answer, NULL) == STATUS_OK
               ? STATUS_OK
               : STATUS_NOT_FOUND;
}
