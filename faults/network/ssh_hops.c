/* SPDX-License-Identifier: MIT */
#include "faults/network/ssh_hops.h"

#include <string.h>
#include <sys/socket.h>

#include "faults/common/daemons.h"
#include "faults/common/needs.h"
#include "faults/common/tcp_probe.h"
#include "faults/common/tcp_table.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { GENERATIONS = 3 }; /* sshd, a shell, and the `nc` of a ProxyCommand */

struct hop {
    const char *client, *server;
    int64_t port;
};

static struct hop hop_at(const json_t *hops, size_t index)
{
    const json_t *item = json_array_get(hops, index);

    return (struct hop){.client = json_text(item, "client", ""),
                        .server = json_text(item, "server", ""),
                        .port = json_number(item, "port", 0)};
}

static bool is_valid(struct hop hop)
{
    int family = tcp_address_family(hop.client);

    return family != 0 && family == tcp_address_family(hop.server) && hop.port > 0 &&
           hop.port <= UINT16_MAX;
}

bool ssh_hops_include(const json_t *hops, const char *client, const char *server, int port)
{
    for (size_t i = 0; i < json_array_size(hops); i++) {
        struct hop hop = hop_at(hops, i);
        if (strcmp(hop.client, client) == 0 && strcmp(hop.server, server) == 0 && hop.port == port)
            return true;
    }
    return false;
}

static void add(json_t *hops, struct hop hop)
{
    if (is_valid(hop) && !ssh_hops_include(hops, hop.client, hop.server, (int) hop.port))
        json_array_append_new(hops, json_pack("{s:s, s:s, s:i}", "client", hop.client, "server",
                                              hop.server, "port", (int) hop.port));
}

/* --- this node as a jump host ---------------------------------------------------------------- */

/*
 * A node sees only the last hop of a login. The earlier ones are found on the jump host: the sshd
 * process that holds a known hop also holds the connection from the hop before it.
 */
struct search {
    struct arena *arena;
    struct tcp_table sockets;
    json_t *hops;
};

/* The client's address is not compared: NAT may lie between the two hosts. */
static bool is_outgoing_hop(const struct search *search, const struct tcp_socket *socket)
{
    for (size_t i = 0; !socket->listening && i < json_array_size(search->hops); i++) {
        struct hop hop = hop_at(search->hops, i);
        if (socket->remote_port == hop.port && tcp_socket_leads_to(socket, hop.server))
            return true;
    }
    return false;
}

static bool is_held_by(const struct tcp_socket *socket, pid_t pid)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct process_id id = {.pid = pid};

    return tcp_socket_is_among(socket,
                               daemon_open_files(arena, &(struct daemon_processes){1, &id}));
}

static bool holds_hop(const struct search *search, pid_t pid)
{
    for (size_t i = 0; i < search->sockets.count; i++)
        if (is_outgoing_hop(search, &search->sockets.items[i]) &&
            is_held_by(&search->sockets.items[i], pid))
            return true;
    return false;
}

static bool forwards(const struct search *search, struct process_id process)
{
    for (int i = 1; !holds_hop(search, process.pid); i++)
        if (i == GENERATIONS || !process_child(process, &process))
            return false;
    return true;
}

static bool is_incoming(const struct search *search, const struct tcp_socket *socket)
{
    for (size_t i = 0; !socket->listening && i < search->sockets.count; i++)
        if (search->sockets.items[i].listening &&
            search->sockets.items[i].local_port == socket->local_port)
            return true;
    return false;
}

static void add_incoming(const struct search *search, pid_t pid)
{
    char client[INET6_ADDRSTRLEN], server[INET6_ADDRSTRLEN];

    for (size_t i = 0; i < search->sockets.count; i++) {
        const struct tcp_socket *socket = &search->sockets.items[i];
        if (!is_incoming(search, socket) || !is_held_by(socket, pid))
            continue;
        tcp_socket_remote_text(socket, client);
        tcp_socket_local_text(socket, server);
        add(search->hops, (struct hop){client, server, socket->local_port});
    }
}

static void search_daemon(const struct search *search, const char *name)
{
    struct daemon_processes found = {0};

    if (daemon_find(search->arena, name, &found, NULL) != STATUS_OK)
        return;
    for (size_t i = 0; i < found.count; i++)
        if (forwards(search, found.items[i]))
            add_incoming(search, found.items[i].pid);
}

static bool has_outgoing_hop(const struct search *search)
{
    for (size_t i = 0; i < search->sockets.count; i++)
        if (is_outgoing_hop(search, &search->sockets.items[i]))
            return true;
    return false;
}

static enum status add_earlier_hops(json_t *hops, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct search search = {.arena = arena, .hops = hops};

    TRY(tcp_table_read(arena, &search.sockets, err));
    if (has_outgoing_hop(&search)) {
        search_daemon(&search, "sshd");
        search_daemon(&search, "sshd-session"); /* OpenSSH 9.8 and later */
    }
    return STATUS_OK;
}

/* --- the record ------------------------------------------------------------------------------ */

static enum status refuse_unknown(const char *node, struct error *err)
{
    error_set(err, STATUS_UNSUPPORTED,
              "the addresses of the SSH connection to %s are unknown, so it cannot be exempted",
              node);
    error_hint(err, "The SSH server must set SSH_CONNECTION, and the login shell must keep it.");
    return STATUS_UNSUPPORTED;
}

static bool shares_address(const struct fault_context *context)
{
    for (size_t i = 0; i < context->peer_count; i++)
        if (strcmp(context->peers[i].name, context->node) != 0 &&
            strcmp(context->peers[i].address, context->control_address) == 0)
            return true;
    return false;
}

static enum status add_tunnels(const struct fault_context *context, json_t *hops, struct error *err)
{
    for (size_t i = 0; i < json_array_size(context->tunnels); i++) {
        const char *node = json_text(json_array_get(context->tunnels, i), "node", "");
        bool own = strcmp(node, context->node) == 0;
        if (own && !is_valid(hop_at(context->tunnels, i)))
            return refuse_unknown(node, err);
        add(hops, hop_at(context->tunnels, i));
        /* the rules for a peer on this host would match the relay's connection to the agent */
        if (own && shares_address(context))
            add(hops, (struct hop){context->control_address, context->control_address,
                                   context->control_port});
    }
    return json_array_size(hops) == 0 ? STATUS_OK : add_earlier_hops(hops, err);
}

/* Through SSH, the control connection comes from the relay, wherever the orchestrator runs. */
static bool hosts_orchestrator(const struct fault_context *context)
{
    const char *own = context_address(context, context->node);

    for (size_t i = 0; i < json_array_size(context->tunnels); i++)
        if (strcmp(json_text(json_array_get(context->tunnels, i), "node", ""), context->node) == 0)
            return false;
    return own != NULL && strcmp(own, context->control_address) == 0;
}

static void add_other_agents(const struct fault_context *context, json_t *hops)
{
    for (size_t i = 0; i < context->peer_count; i++)
        if (strcmp(context->peers[i].address, context->control_address) != 0)
            add(hops, (struct hop){context->control_address, context->peers[i].address,
                                   context->control_port});
}

enum status ssh_hops_record(const struct fault_context *context, json_t *record, struct error *err)
{
    OWNED_JSON json_t *hops = json_array();
    enum status status = add_tunnels(context, hops, err);

    if (hosts_orchestrator(context))
        add_other_agents(context, hops);
    if (json_array_size(hops) > 0)
        json_object_set(record, "hops", hops);
    return status;
}

/* --- the rules ------------------------------------------------------------------------------- */

enum status ssh_hops_check(const json_t *hops, struct error *err)
{
    for (size_t i = 0; i < json_array_size(hops); i++)
        if (!is_valid(hop_at(hops, i)))
            return error_set(err, STATUS_INVALID,
                             "record: SSH hop %zu has an invalid address or port", i + 1);
    return STATUS_OK;
}

/* Both directions in both chains: a jump host is the client of some hops, the server of others. */
void ssh_hops_write(const json_t *hops, struct buffer *script)
{
    for (size_t i = 0; i < json_array_size(hops); i++) {
        struct hop hop = hop_at(hops, i);
        const char *ip = tcp_address_family(hop.client) == AF_INET6 ? "ip6" : "ip";
        buffer_printf(script, "%s saddr %s %s daddr %s tcp dport %d accept\n", ip, hop.client, ip,
                      hop.server, (int) hop.port);
        buffer_printf(script, "%s saddr %s %s daddr %s tcp sport %d accept\n", ip, hop.server, ip,
                      hop.client, (int) hop.port);
    }
}

size_t ssh_hops_rules(const json_t *hops)
{
    return 2 * json_array_size(hops);
}
