/* SPDX-License-Identifier: MIT */
/*
 * No command of HAProxy tells which backend serves an address, since rules can choose one for each
 * connection. So the agent connects to the endpoint's port on this host, sends nothing, and finds
 * that connection in `show sess`. `show servers state` then gives the backend's servers and their
 * last health checks. A check may use another port, so the agent also tries each server's own.
 * Of HAProxy's answers, only names and addresses of servers leave this file.
 */
#include "agents/host/host_proxy.h"

#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "faults/common/tcp_probe.h"
#include "faults/common/tcp_table.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "lib/os/container.h"
#include "lib/os/host_lookup.h"

/* PATH_MS lets the kernel send its request three times. */
enum { ASK_MS = 4000, PATH_MS = 3500, SESSION_POLL_MS = 250, ANSWER_MAX = 32 << 20 };

struct proxy {
    struct arena *arena;
    const struct session *session;
    pid_t container;            /* 0: HAProxy runs on the host */
    struct tcp_table listeners; /* HAProxy's */
    struct proxy_socket socket; /* that answers */
    int64_t deadline_ns;
};

/* ---- connecting to HAProxy ---- */

static void find_listeners(struct proxy *proxy, const struct daemon_processes *processes)
{
    const json_t *files = daemon_open_files(proxy->arena, processes);
    struct tcp_table table = {0};

    if (tcp_table_read_all(proxy->arena, networks_find(proxy->arena, NULL, NULL), &table, NULL) !=
        STATUS_OK)
        return;
    EACH (socket, table)
        if (socket->listening && tcp_socket_is_among(socket, files))
            *LIST_ADD(proxy->arena, proxy->listeners) = *socket;
}

static bool is_local(struct arena *arena, const char *address)
{
    return host_is_loopback(address) || networks_device_of(arena, address) != NULL;
}

/*
 * Where this HAProxy takes connections to that port: at one of the `wanted` addresses if the host
 * has it, or else at its only address. The result has no address if there is no such place.
 */
static struct tcp_probe find_entrance(const struct proxy *proxy, struct texts wanted, int port)
{
    struct tcp_probe only = {.port = port};
    struct texts bound = {0};

    EACH (listener, proxy->listeners) {
        char *text = arena_alloc(proxy->arena, INET6_ADDRSTRLEN);

        if (listener->local_port != port)
            continue;
        tcp_socket_local_text(listener, text);
        bool any = strcmp(text, "0.0.0.0") == 0 || strcmp(text, "::") == 0;
        EACH (address, wanted)
            if (listener->network == 0 && (any || strcmp(text, *address) == 0) &&
                is_local(proxy->arena, *address))
                return (struct tcp_probe){.address = *address, .port = port};
        texts_include(proxy->arena, &bound, any ? "*" : text);
        only.address = !any ? text : text[0] == ':' ? "::1" : "127.0.0.1";
        only.network = listener->network;
    }
    if (bound.count != 1 || !is_local(proxy->arena, only.address))
        only.address = NULL;
    return only;
}

/* These three return a connection that does not block, or -1. */
static int connect_tcp(const struct proxy *proxy, struct tcp_probe entrance)
{
    int fd = -1;

    if (entrance.address == NULL ||
        tcp_probe_open(&entrance, deadline_left_ms(proxy->deadline_ns), &fd, NULL) != STATUS_OK)
        return -1;
    return fd;
}

static int connect_unix(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    OWNED_FD int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0 || path == NULL || strlen(path) >= sizeof address.sun_path)
        return -1;
    memcpy(address.sun_path, path, strlen(path));
    return connect(fd, (struct sockaddr *) &address, sizeof address) == 0 ? take_fd(&fd) : -1;
}

/* "/run/haproxy.sock mode 600", "unix@/run/haproxy.sock,mode,600" or "ipv4@127.0.0.1:9999" */
static int connect_socket(const struct proxy *proxy)
{
    const char *address = texts_at(texts_words(proxy->arena, proxy->socket.address, " \t,\"'"), 0);
    const char *colon = strrchr(address, ':');

    if (strncmp(address, "unix@", strlen("unix@")) == 0)
        address += strlen("unix@");
    if (address[0] == '/')
        return connect_unix(container_host_path(proxy->arena, proxy->container, address));
    if (colon == NULL)
        return -1;
    return connect_tcp(proxy,
                       find_entrance(proxy, (struct texts){0}, (int) strtol(colon + 1, NULL, 10)));
}

static bool is_readable(int fd, int timeout_ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, timeout_ms) > 0;
}

/* The complete answer, or "". A master passes the command on to its current worker. */
static const char *show(const struct proxy *proxy, struct arena *arena, const char *subject)
{
    const char *command =
        arena_printf(arena, "%sshow %s\n", proxy->socket.of_master ? "@1 " : "", subject);
    OWNED_BUFFER struct buffer answer = BUFFER(ANSWER_MAX);
    OWNED_FD int fd = connect_socket(proxy);
    char piece[16384];

    if (fd < 0 || send(fd, command, strlen(command), MSG_NOSIGNAL) != (ssize_t) strlen(command) ||
        (proxy->socket.of_master && shutdown(fd, SHUT_WR) != 0))
        return "";
    while (!answer.overflow && !deadline_passed(proxy->deadline_ns)) {
        if (!is_readable(fd, deadline_left_ms(proxy->deadline_ns)))
            continue;
        ssize_t length = recv(fd, piece, sizeof piece, 0);
        if (length <= 0)
            break;
        buffer_append(&answer, piece, (size_t) length);
        /* Only an empty line ends an answer; without it, servers could be missing. */
        if (answer.length >= 2 && strcmp(answer.data + answer.length - 2, "\n\n") == 0)
            return answer.overflow ? "" : utf8_repair(arena_strdup(arena, answer.data));
    }
    return "";
}

/* The list always has the session that asks for it, unless the socket's level is too low. */
static bool choose_socket(struct proxy *proxy, struct proxy_sockets sockets)
{
    EACH (socket, sockets) {
        OWNED_ARENA struct arena *arena = arena_new();

        proxy->socket = *socket;
        if (strstr(show(proxy, arena, "sess"), " proto=") != NULL)
            return true;
    }
    return false;
}

/* ---- the endpoint's backend ---- */

/* From "... src=127.0.0.1:59106 fe=in be=primary srv=n1 ...", once a server has been chosen. */
static const char *backend_of(const struct proxy *proxy, const char *source)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *sessions = show(proxy, arena, "sess");
    char backend[256], server[2];

    for (const char *at = sessions; (at = strstr(at, source)) != NULL; at++)
        if (at > sessions && (at[-1] == '=' || at[-1] == ':') &&
            sscanf(at + strlen(source), "%*s be=%255s srv=%1[^<]", backend, server) == 2)
            return arena_strdup(proxy->arena, backend);
    return NULL;
}

static const char *observe_backend(const struct proxy *proxy, struct tcp_probe entrance)
{
    OWNED_FD int fd = connect_tcp(proxy, entrance);
    struct sockaddr_storage own;
    socklen_t length = sizeof own;
    char host[NI_MAXHOST], port[NI_MAXSERV];

    if (fd < 0 || getsockname(fd, (struct sockaddr *) &own, &length) != 0 ||
        getnameinfo((struct sockaddr *) &own, length, host, sizeof host, port, sizeof port,
                    NI_NUMERICHOST | NI_NUMERICSERV) != 0)
        return NULL;
    const char *source = arena_printf(proxy->arena, "%s:%s fe=", host, port);
    /* The last part of the time is for the list of servers. */
    int64_t deadline_ns = deadline_in_ms(deadline_left_ms(proxy->deadline_ns) / 2);
    const char *backend = NULL;

    while ((backend = backend_of(proxy, source)) == NULL)
        if (deadline_passed(deadline_ns) || is_readable(fd, SESSION_POLL_MS)) /* it was closed */
            break;
    return backend;
}

/* ---- its servers ---- */

/* Columns and values of `show servers state`. That is also HAProxy's state file, version 1. */
enum column {
    BACKEND = 1,
    NAME = 3,
    ADDRESS = 4,
    OPERATIONAL_STATE = 5,
    ADMINISTRATIVE_STATE = 6,
    WEIGHT = 7,
    CHECK_STATUS = 10,
    CHECK_STATE = 13,
    AGENT_STATE = 14,
    HOST_NAME = 17,
    PORT = 18,
    CHECK_PORT = 21 /* since HAProxy 2.4 */
};
enum { STOPPED = 0 };
enum { MAINTENANCE = 0x63, DRAIN = 0x18 }; /* 0x04 stays set after `enable server` */
enum { CONFIGURED = 0x02, ENABLED = 0x04 };
enum { SOCKERR = 5, L4TOUT = 7, L4CON = 8, L6TOUT = 10, L6RSP = 11, L7OK = 15 };

struct rows {
    size_t count;
    struct texts *items;
};

static long number(struct texts row, enum column column)
{
    return strtol(texts_at(row, column), NULL, 10);
}

/* Of one backend, or with NULL of all. A template's unused servers have no address. */
static struct rows read_servers(const struct proxy *proxy, const char *backend)
{
    struct arena *arena = proxy->arena;
    const struct texts lines = texts_words(arena, show(proxy, arena, "servers state"), "\n");
    struct rows rows = {0};

    for (size_t i = 1; strcmp(texts_at(lines, 0), "1") == 0 && i < lines.count; i++) {
        const struct texts row = texts_words(arena, lines.items[i], " ");

        if (row.count > PORT && lines.items[i][0] != '#' &&
            (backend == NULL || strcmp(row.items[BACKEND], backend) == 0) &&
            (strcmp(row.items[ADDRESS], "-") != 0 || number(row, ADMINISTRATIVE_STATE) == 0))
            *LIST_ADD(arena, rows) = row;
    }
    return rows;
}

static const char *node_at(const struct session *session, const char *address)
{
    for (size_t i = 0; i < session->peer_count; i++)
        if (!session->peers[i].lacks_database && strcmp(session->peers[i].address, address) == 0)
            return session->peers[i].name;
    return NULL;
}

/* A standby fails its check by design, so only a check that cannot ask it is an obstacle. */
static void evaluate_check(struct texts row, bool others_answer, struct proxy_server *server)
{
    long state = number(row, CHECK_STATE), status = number(row, CHECK_STATUS);

    if ((state & CONFIGURED) == 0)
        server->doubt = "is down without a health check of its own";
    else if ((state & ENABLED) == 0)
        server->obstacle = "is down, and its health check is disabled";
    else if (status <= SOCKERR)
        server->doubt = "has no result of its health check";
    else if (status == L6TOUT || status == L6RSP)
        server->obstacle = "fails the TLS handshake of its health check";
    else if (status == L4TOUT || status == L4CON) /* a port may be open only on the primary */
        *(others_answer && number(row, CHECK_PORT) != 0 ? &server->obstacle : &server->doubt) =
            "takes no connection for its health check";
}

static struct proxy_server evaluate(const struct proxy *proxy, struct texts row, bool others_answer)
{
    long state = number(row, ADMINISTRATIVE_STATE);
    struct proxy_server server = {
        .backend = row.items[BACKEND],
        .name = row.items[NAME],
        .host = row.items[strcmp(row.items[HOST_NAME], "-") != 0 ? HOST_NAME : ADDRESS],
        .node = node_at(proxy->session, row.items[ADDRESS]),
        .up = number(row, OPERATIONAL_STATE) != STOPPED};
    /* An agent check may set the state and the weight by the member's role. */
    const char **problem =
        (number(row, AGENT_STATE) & CONFIGURED) != 0 ? &server.doubt : &server.obstacle;

    if (strcmp(server.host, "-") == 0) /* a Unix socket */
        server.host = server.name;
    if (server.node == NULL && proxy->session->is_database && host_is_loopback(row.items[ADDRESS]))
        server.node = proxy->session->node;
    if ((state & MAINTENANCE) != 0)
        *problem = "is in maintenance";
    else if ((state & DRAIN) != 0 || number(row, WEIGHT) == 0)
        *problem = "is drained or has the weight 0";
    else if (!server.up || ((number(row, CHECK_STATE) & ENABLED) != 0 &&
                            number(row, CHECK_STATUS) < SOCKERR)) /* up until its first check */
        evaluate_check(row, others_answer, &server);
    return server;
}

/* HAProxy may use another source than the agent. A server that is up shows whether that matters. */
static void try_paths(const struct proxy *proxy, struct rows rows, struct tcp_probe entrance,
                      struct proxy_server *servers)
{
    struct tcp_probe *probes = arena_array(proxy->arena, rows.count, sizeof *probes);
    struct proxy_server **tried = arena_array(proxy->arena, rows.count, sizeof(void *));
    size_t count = 0;
    bool comparable = false;

    for (size_t i = 0; i < rows.count; i++) {
        const char *address = rows.items[i].items[ADDRESS];
        int port = (int) number(rows.items[i], PORT);

        if (servers[i].obstacle != NULL || servers[i].doubt != NULL ||
            tcp_address_family(address) == 0)
            continue;
        tried[count] = &servers[i];
        probes[count++] = (struct tcp_probe){.address = address,
                                             .port = port != 0 ? port : entrance.port,
                                             .network = entrance.network};
    }
    bool complete = tcp_probe_all(probes, count, PATH_MS, NULL) == STATUS_OK;
    for (size_t i = 0; i < count; i++)
        comparable |= complete && tried[i]->up && probes[i].outcome == TCP_CONNECTED;
    for (size_t i = 0; i < count; i++)
        if (probes[i].outcome != TCP_CONNECTED)
            *(comparable ? &tried[i]->obstacle : &tried[i]->doubt) = arena_printf(
                proxy->arena, "takes no connection from that host on port %d", probes[i].port);
}

static void add_servers(const struct proxy *proxy, struct tcp_probe entrance,
                        struct proxy_state *state)
{
    const struct rows rows = read_servers(proxy, state->backend);
    struct proxy_server *servers = arena_array(proxy->arena, rows.count, sizeof *servers);
    struct texts answering = {0}; /* the backends whose check is more than a connection */

    EACH (row, rows)
        if (number(*row, CHECK_STATUS) == L7OK)
            texts_include(proxy->arena, &answering, row->items[BACKEND]);
    for (size_t i = 0; i < rows.count; i++)
        servers[i] =
            evaluate(proxy, rows.items[i], texts_has(answering, rows.items[i].items[BACKEND]));
    if (state->backend != NULL)
        try_paths(proxy, rows, entrance, servers);
    state->servers.count = rows.count;
    state->servers.items = servers;
}

const struct proxy_state *host_proxy_state(struct arena *arena, const struct session *session,
                                           const struct daemon_processes *processes,
                                           struct proxy_sockets sockets, int64_t deadline_ns)
{
    pid_t pid = processes->items[0].pid;
    struct proxy proxy = {.arena = arena,
                          .session = session,
                          .container = container_shares_pids(pid, getpid()) ? 0 : pid,
                          .deadline_ns = deadline_within_ms(deadline_ns, ASK_MS)};
    struct proxy_state *state = arena_alloc(arena, sizeof *state);
    struct host_lookup endpoint = {.host = session->endpoint_address};

    find_listeners(&proxy, processes);
    if (!choose_socket(&proxy, sockets)) {
        state->unknown = "HAProxy answers on no master socket, and on no `stats socket` of level "
                         "operator or admin";
        return state;
    }
    host_lookup_all(arena, &endpoint, 1, deadline_within_ms(proxy.deadline_ns, ASK_MS / 4));
    const struct tcp_probe entrance = find_entrance(
        &proxy, (struct texts){endpoint.count, endpoint.addresses}, session->endpoint_port);
    state->backend = observe_backend(&proxy, entrance);
    if (state->backend == NULL)
        state->unknown = arena_printf(arena, "HAProxy %s %s port %d",
                                      entrance.address == NULL
                                          ? "has no listener on this host for"
                                          : "passed no connection of the agent on to a server for",
                                      session->endpoint_address, session->endpoint_port);
    add_servers(&proxy, entrance, state);
    if (state->servers.count == 0)
        *state = (struct proxy_state){.unknown = "HAProxy did not list its servers"};
    return state;
}
