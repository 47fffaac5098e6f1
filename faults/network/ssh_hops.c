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
#include "lib/data/list.h"

enum { GENERATIONS = 3 }; /* sshd, a shell, and the `nc` of a ProxyCommand */

static struct ssh_hop hop_of(const char *client, const char *server, int64_t port)
{
    return (struct ssh_hop){.client = client, .server = server, .port = port};
}

static struct ssh_hop tunnel_at(const struct fault_context *context, size_t index)
{
    const json_t *tunnel = json_array_get(context->tunnels, index);

    return hop_of(json_text(tunnel, "client", ""), json_text(tunnel, "server", ""),
                  json_number(tunnel, "port", 0));
}

static bool is_valid(struct ssh_hop hop)
{
    int family = tcp_address_family(hop.client);

    return family != 0 && family == tcp_address_family(hop.server) && hop.port > 0 &&
           hop.port <= UINT16_MAX;
}

bool ssh_hops_include(const struct ssh_hops *ssh, const char *client, const char *server, int port)
{
    for (size_t i = 0; i < ssh->hops.count; i++) {
        struct ssh_hop hop = ssh->hops.items[i];
        if (client != NULL && strcmp(hop.client, client) == 0 && strcmp(hop.server, server) == 0 &&
            hop.port == port)
            return true;
    }
    return false;
}

static void add(struct arena *arena, struct ssh_hops *ssh, struct ssh_hop hop)
{
    if (is_valid(hop) && !ssh_hops_include(ssh, hop.client, hop.server, (int) hop.port))
        *LIST_ADD(arena, ssh->hops) =
            hop_of(arena_strdup(arena, hop.client), arena_strdup(arena, hop.server), hop.port);
}

/* --- this node as a jump host ---------------------------------------------------------------- */

/*
 * A node sees only the last hop of a login. The earlier ones are found on the jump host: the sshd
 * process that holds a known hop also holds the connection from the hop before it.
 */
struct search {
    struct arena *arena;
    struct tcp_table sockets;
    struct ssh_hops *ssh;
};

/* The client's address is not compared: NAT may lie between the two hosts. */
static bool is_outgoing_hop(const struct search *search, const struct tcp_socket *socket)
{
    for (size_t i = 0; !socket->listening && i < search->ssh->hops.count; i++) {
        struct ssh_hop hop = search->ssh->hops.items[i];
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
        add(search->arena, search->ssh, hop_of(client, server, socket->local_port));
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

static enum status add_earlier_hops(struct arena *arena, struct ssh_hops *ssh, struct error *err)
{
    struct search search = {.arena = arena, .ssh = ssh};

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

static enum status add_tunnels(const struct fault_context *context, struct ssh_hops *ssh,
                               struct error *err)
{
    for (size_t i = 0; i < json_array_size(context->tunnels); i++) {
        const char *node = json_text(json_array_get(context->tunnels, i), "node", "");
        bool own = strcmp(node, context->node) == 0;
        if (own && !is_valid(tunnel_at(context, i)))
            return refuse_unknown(node, err);
        add(context->arena, ssh, tunnel_at(context, i));
        /* the rules for a peer on this host would match the relay's connection to the agent */
        if (own && shares_address(context))
            add(context->arena, ssh,
                hop_of(context->control_address, context->control_address, context->control_port));
    }
    return ssh->hops.count == 0 ? STATUS_OK : add_earlier_hops(context->arena, ssh, err);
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

static void add_other_agents(const struct fault_context *context, struct ssh_hops *ssh)
{
    for (size_t i = 0; i < context->peer_count; i++)
        if (strcmp(context->peers[i].address, context->control_address) != 0)
            add(context->arena, ssh,
                hop_of(context->control_address, context->peers[i].address, context->control_port));
}

enum status ssh_hops_record(const struct fault_context *context, struct ssh_hops *ssh,
                            struct error *err)
{
    TRY(add_tunnels(context, ssh, err));
    if (hosts_orchestrator(context))
        add_other_agents(context, ssh);
    return STATUS_OK;
}

/* --- the rules ------------------------------------------------------------------------------- */

enum status ssh_hops_check(const struct ssh_hops *ssh, struct error *err)
{
    for (size_t i = 0; i < ssh->hops.count; i++)
        if (!is_valid(ssh->hops.items[i]))
            return error_set(err, STATUS_INVALID,
                             "record: SSH hop %zu has an invalid address or port", i + 1);
    return STATUS_OK;
}

/* Both directions in both chains: a jump host is the client of some hops, the server of others. */
void ssh_hops_write(const struct ssh_hops *ssh, struct buffer *script)
{
    for (size_t i = 0; i < ssh->hops.count; i++) {
        struct ssh_hop hop = ssh->hops.items[i];
        const char *ip = tcp_address_family(hop.client) == AF_INET6 ? "ip6" : "ip";
        buffer_printf(script, "%s saddr %s %s daddr %s tcp dport %d accept\n", ip, hop.client, ip,
                      hop.server, (int) hop.port);
        buffer_printf(script, "%s saddr %s %s daddr %s tcp sport %d accept\n", ip, hop.server, ip,
                      hop.client, (int) hop.port);
    }
}
