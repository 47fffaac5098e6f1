/* SPDX-License-Identifier: MIT */
/* node.connections: where the established TCP connections of each daemon on this host lead. */
#include <string.h>

#include "agents/core/method.h"
#include "agents/host/host_facts.h"
#include "faults/common/daemons.h"
#include "faults/common/tcp_probe.h"
#include "faults/common/tcp_table.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

struct sockets {
    struct arena *arena;
    const char *node;
    struct tcp_table table;
    bool *listens; /* by port */
};

/* A connection is known by its server's end. The node's name stands for a loopback address. */
static void count(const struct sockets *sockets, const struct tcp_socket *socket, json_t *daemon)
{
    bool accepted = sockets->listens[socket->local_port];
    json_t *ends = json_object_get(daemon, accepted ? "accepted" : "opened");
    char address[INET6_ADDRSTRLEN];

    (accepted ? tcp_socket_local_text : tcp_socket_remote_text)(socket, address);
    const char *end = arena_printf(sockets->arena, "%s %d",
                                   tcp_address_is_loopback(address) ? sockets->node : address,
                                   accepted ? socket->local_port : socket->remote_port);
    json_object_set_new(ends, end, json_integer(json_number(ends, end, 0) + 1));
}

/* `files` NULL: of all processes. */
static json_t *describe(const struct sockets *sockets, const json_t *files)
{
    json_t *daemon = json_pack("{s:{}, s:{}}", "accepted", "opened");

    for (size_t i = 0; i < sockets->table.count; i++) {
        const struct tcp_socket *socket = &sockets->table.items[i];

        if (!socket->listening && (files == NULL || tcp_socket_is_among(socket, files)))
            count(sockets, socket, daemon);
    }
    return daemon;
}

enum status host_connections(const struct method_call *call, json_t **ret_result, struct error *err)
{
    static const char *const names[] = {"patroni", "etcd", "consul", "haproxy", "pgbouncer"};
    OWNED_ARENA struct arena *arena = arena_new();
    struct sockets sockets = {.arena = arena,
                              .node = call->session->node,
                              .listens = arena_array(arena, UINT16_MAX + 1, sizeof(bool))};
    enum status status = tcp_table_read(arena, &sockets.table, err);

    if (status != STATUS_OK)
        return status;
    for (size_t i = 0; i < sockets.table.count; i++)
        sockets.listens[sockets.table.items[i].local_port] |= sockets.table.items[i].listening;
    *ret_result = json_pack("{s:o}", "all", describe(&sockets, NULL));
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct daemon_processes found = {0};

        if (daemon_find(arena, names[i], &found, NULL) == STATUS_OK)
            json_object_set_new(*ret_result, names[i],
                                describe(&sockets, daemon_open_files(arena, &found)));
    }
    return STATUS_OK;
}
