/* SPDX-License-Identifier: MIT */
/* node.facts and node.connections: what this host is like, and what its daemons talk to. */
#include <stdcountof.h>
#include <string.h>
#include <sys/utsname.h>

#include "agents/core/method.h"
#include "agents/host/host_facts.h"
#include "agents/host/host_health.h"
#include "agents/host/host_units.h"
#include "faults/common/daemons.h"
#include "faults/common/tcp_probe.h"
#include "faults/common/tcp_table.h"
#include "lib/base/owned.h"
#include "lib/kernel/kmsg.h"
#include "lib/os/container.h"

enum { FACTS_MS = 10000 };

/* "Linux 6.1.0-18-amd64 x86_64" */
static const char *kernel_name(struct arena *arena)
{
    struct utsname name;

    if (uname(&name) != 0)
        return NULL;
    return arena_printf(arena, "%s %s %s", name.sysname, name.release, name.machine);
}

static json_t *health_facts(struct arena *arena, const struct session *session)
{
    OWNED_FD int fd = kmsg_open();
    const struct nvme_sample sample =
        host_health(arena, "", session, &(struct nvme_messages){.fd = fd});

    return JSON_FROM(nvme_sample, &sample);
}

static enum status node_facts(const struct method_call *call, json_t **ret_result,
                              struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *data = call->session->database.data;
    struct mount_entry mounts[2] = {
        0}; /* of the data directory and the WAL, which may be the same */
    size_t count = 0;

    if (call->session->is_database) {
        const char *wal =
            container_server_path(arena, data, call->session->database.container_data, "pg_wal");

        TRY(disk_find_mount(arena, data, &mounts[0], err));
        TRY(disk_find_mount(arena, wal != NULL ? wal : data, &mounts[1], err));
        count = strcmp(mounts[0].point, mounts[1].point) == 0 ? 1 : 2;
    }
    struct host_mount facts[2];
    for (size_t i = 0; i < count; i++)
        facts[i] = host_mount_facts(arena, "", &mounts[i]);
    *ret_result = JSON_OF(node_facts_reply, .kernel = kernel_name(arena), .mounts = {count, facts});
    schema_with(*ret_result, "units", host_unit_facts(call->session));
    schema_with(*ret_result, "dcs", host_dcs_facts(mounts, count));
    schema_with(*ret_result, "haproxy",
                host_daemon_config("haproxy", call->session, call->deadline_ns));
    schema_with(*ret_result, "etcd", host_daemon_config("etcd", call->session, call->deadline_ns));
    schema_with(*ret_result, "boot", host_boot_facts("", call->state_folder, getpid()));
    if (host_health_applies("", call->session))
        schema_with(*ret_result, "health", health_facts(arena, call->session));
    return STATUS_OK;
}

struct sockets {
    struct arena *arena;
    const char *node, *address;
    struct tcp_table table;
    bool *listens; /* by port */
};

static void count_end(struct arena *arena, const char *host, int port, json_t *ends)
{
    const char *end = arena_printf(arena, "%s %d", host, port);

    json_object_set_new(ends, end, json_integer(values_int((struct values){ends}, end).value + 1));
}

/* A connection is known by its server's end. The node's name stands for a loopback address. */
static void count_socket(const struct sockets *sockets, const struct tcp_socket *socket,
                         bool accepted, json_t *ends)
{
    char address[INET6_ADDRSTRLEN];

    (accepted ? tcp_socket_local_text : tcp_socket_remote_text)(socket, address);
    int port = accepted ? socket->local_port : socket->remote_port;
    count_end(sockets->arena, tcp_address_is_loopback(address) ? sockets->node : address, port,
              ends);
    if (!accepted || socket->network == 0 || tcp_socket_is_local(socket))
        return;
    /* The client of a published port knows it by an address of the host. */
    count_end(sockets->arena, sockets->node, port, ends);
    if (sockets->address != NULL)
        count_end(sockets->arena, sockets->address, port, ends);
}

/* `files` NULL: of all processes. */
static json_t *describe(const struct sockets *sockets, const json_t *files)
{
    json_t *accepted = json_object(), *opened = json_object();

    EACH (socket, sockets->table) {
        bool inbound = sockets->listens[socket->local_port];

        if (!socket->listening && (files == NULL || tcp_socket_is_among(socket, files)))
            count_socket(sockets, socket, inbound, inbound ? accepted : opened);
    }
    return json_pack("{s:o, s:o}", "accepted", accepted, "opened", opened);
}

static void add_daemon(const struct sockets *sockets, const char *key, const char *program,
                       json_t *result)
{
    struct daemon_processes found = {0};

    if (program != NULL && daemon_find(sockets->arena, program, &found, NULL) == STATUS_OK)
        json_object_set_new(result, key,
                            describe(sockets, daemon_open_files(sockets->arena, &found)));
}

static enum status node_connections(const struct method_call *call, json_t **ret_result,
                                    struct error *err)
{
    static const char *const relays[] = {"etcd", "consul", "haproxy", "pgbouncer"};
    OWNED_ARENA struct arena *arena = arena_new();
    struct sockets sockets = {.arena = arena,
                              .node = call->session->node,
                              .listens = arena_array(arena, UINT16_MAX + 1, sizeof(bool))};
    const struct session *session = call->session;
    struct networks networks = networks_find(arena, session->ha.process,
                                             session->is_database ? session->database.data : NULL);

    for (size_t i = 0; i < session->peer_count; i++)
        if (strcmp(session->peers[i].name, session->node) == 0)
            sockets.address = session->peers[i].address;
    TRY(tcp_table_read_all(arena, networks, &sockets.table, err));
    EACH (socket, sockets.table)
        sockets.listens[socket->local_port] |= socket->listening;
    *ret_result = json_pack("{s:o}", "all", describe(&sockets, NULL));
    add_daemon(&sockets, "manager", call->session->ha.process, *ret_result);
    for (size_t i = 0; i < countof(relays); i++)
        add_daemon(&sockets, relays[i], relays[i], *ret_result);
    return STATUS_OK;
}

const struct method host_methods[] = {
    {.name = "node.facts", .timeout_ms = FACTS_MS, .call = node_facts},
    {.name = "node.connections", .timeout_ms = FACTS_MS, .call = node_connections},
    {0},
};
