/* SPDX-License-Identifier: MIT */
#include "faults/network/dcs_link.h"

#include <string.h>
#include <sys/stat.h>

#include "faults/common/daemons.h"
#include "faults/common/tcp_probe.h"
#include "faults/common/tcp_table.h"
#include "faults/network/partition.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/data/list.h"

enum { PROBE_MS = 300 };

/* --- the record ------------------------------------------------------------------------------ */

/* The agent probes as its own user, and a manager runs as the owner of the data directory. */
static bool is_user_of_clients(const struct fault_context *context, uid_t uid)
{
    struct stat info;

    return uid == geteuid() || (context->data_directory != NULL &&
                                (stat(context->data_directory, &info) != 0 || info.st_uid == uid));
}

static void record_member(const struct fault_context *context, const struct tcp_table *sockets,
                          const json_t *etcd, struct dcs_link *link)
{
    json_t *ports = json_own(context->arena, json_array());
    int port = context->ha.dcs_port;

    link->own_ports.json = ports;
    for (size_t i = 0; i < sockets->count; i++) {
        const struct tcp_socket *socket = &sockets->items[i];
        if ((socket->listening ? socket->local_port : socket->remote_port) != port ||
            !tcp_socket_is_among(socket, etcd))
            continue;
        if (!socket->listening && tcp_socket_is_local(socket))
            json_array_append_new(ports, json_integer(socket->local_port));
        if (socket->listening && !is_user_of_clients(context, socket->uid))
            link->own_uid = (struct opt_int) KNOWN(socket->uid);
    }
}

enum status dcs_link_record(const struct fault_context *context, const struct dcs_link **ret_link,
                            struct error *err)
{
    struct dcs_link *link = arena_alloc(context->arena, sizeof *link);
    const char **known = arena_array(context->arena, context->peer_count + 1, sizeof *known);
    struct daemon_processes etcd = {0};
    struct tcp_table sockets = {0};

    TRY(tcp_table_read(context->arena, &sockets, err));
    for (size_t i = 0; i < context->peer_count; i++)
        known[i] = context->peers[i].address;
    link->known = (struct texts){context->peer_count, known};
    if (daemon_find(context->arena, "etcd", &etcd, NULL) == STATUS_OK)
        record_member(context, &sockets, daemon_open_files(context->arena, &etcd), link);
    *ret_link = link;
    return STATUS_OK;
}

static json_t *files_of_etcd(struct arena *arena)
{
    struct daemon_processes etcd = {0};

    return daemon_find(arena, "etcd", &etcd, NULL) == STATUS_OK ? daemon_open_files(arena, &etcd)
                                                                : NULL;
}

bool dcs_link_has_local_etcd(void)
{
    OWNED_ARENA struct arena *arena = arena_new();
    json_t *files = files_of_etcd(arena);

    for (void *file = json_object_iter(files); file != NULL;
         file = json_object_iter_next(files, file))
        if (strstr(json_object_iter_key(file), "/snap/db") != NULL)
            return true;
    return false;
}

/* --- the rules ------------------------------------------------------------------------------- */

void dcs_link_write_objects(const struct dcs_link *link, int port, int priority,
                            struct buffer *script)
{
    const json_t *ports = link->own_ports.json;
    size_t count = json_array_size(ports);
    bool learns = link->own_uid.known;

    buffer_printf(script, "set own {\ntype inet_service\n%s", learns ? "flags dynamic\n" : "");
    for (size_t i = 0; i < count; i++)
        buffer_printf(script, "%s%d%s", i == 0 ? "elements = { " : "",
                      (int) json_integer_value(json_array_get(ports, i)),
                      i + 1 < count ? ", " : " }\n");
    buffer_puts(script, "}\n");
    if (learns)
        buffer_printf(script,
                      "chain learn {\ntype filter hook output priority %d; policy accept;\n"
                      "oif \"lo\" tcp dport %d meta skuid %lld add @own { tcp sport }\n}\n",
                      priority, port, (long long) link->own_uid.value);
}

void dcs_link_write_exemption(int port, bool input, struct buffer *script)
{
    if (input)
        buffer_printf(script, "iif \"lo\" tcp sport %d tcp dport @own accept\n", port);
    else
        buffer_printf(script, "oif \"lo\" tcp dport %d tcp sport @own accept\n", port);
}

/* --- established connections ----------------------------------------------------------------- */

struct connections {
    size_t cut, spared, unknown; /* spared: to a node that is not among the peers */
    const char *remark;
    /* Their address does not tell whether they stay on this host. */
    LIST_OF(struct tcp_probe) doubts;
};

static bool leads_to_peer(const struct tcp_socket *socket, const struct partition *record)
{
    EACH (peer, record->peers)
        if (tcp_socket_leads_to(socket, peer->address))
            return true;
    return false;
}

static bool leads_to_any(const struct tcp_socket *socket, struct texts addresses)
{
    EACH (address, addresses)
        if (tcp_socket_leads_to(socket, *address))
            return true;
    return false;
}

static bool is_exempt(const struct tcp_socket *socket, const struct dcs_link *link)
{
    const json_t *ports = link->own_ports.json;

    for (size_t i = 0; i < json_array_size(ports); i++)
        if (json_integer_value(json_array_get(ports, i)) == socket->local_port)
            return true;
    return link->own_uid.known && link->own_uid.value == socket->uid;
}

static void count_unknown(struct arena *arena, const char *host, struct connections *seen)
{
    seen->unknown++;
    seen->remark =
        arena_printf(arena, " (%s is %s)", host,
                     tcp_address_is_loopback(host) ? "within a container" : "not in the topology");
}

static void count_connection(struct arena *arena, const struct partition *record,
                             const struct tcp_socket *socket, struct connections *seen)
{
    char *host = arena_alloc(arena, INET6_ADDRSTRLEN);
    const struct tcp_probe probe = {
        .address = host, .port = record->port, .network = socket->network};
    bool local = tcp_socket_is_local(socket);

    tcp_socket_remote_text(socket, host);
    if (local && socket->network == 0)
        seen->cut += !is_exempt(socket, record->dcs_link);
    else if (!local && (leads_to_peer(socket, record) ||
                        (record->address != NULL && tcp_socket_leads_to(socket, record->address))))
        seen->cut++;
    else if (!local && leads_to_any(socket, record->dcs_link->known))
        seen->spared++;
    else if (!local && record->bridges != NULL)
        *LIST_ADD(arena, seen->doubts) = probe;
    else
        count_unknown(arena, host, seen);
}

static enum status count_connections(struct arena *arena, const struct partition *record,
                                     struct networks networks, struct connections *seen,
                                     struct error *err)
{
    const json_t *etcd = networks.count > 1 ? files_of_etcd(arena) : NULL;
    struct tcp_table sockets = {0};

    TRY(tcp_table_read_all(arena, networks, &sockets, err));
    EACH (socket, sockets)
        if (!socket->listening && socket->remote_port == record->port &&
            !(socket->network != 0 && tcp_socket_is_local(socket) &&
              tcp_socket_is_among(socket, etcd)))
            count_connection(arena, record, socket, seen);
    TRY(tcp_probe_all(seen->doubts.items, seen->doubts.count, PROBE_MS, err));
    for (size_t i = 0; i < seen->doubts.count; i++) {
        if (seen->doubts.items[i].outcome == TCP_CONNECTED)
            count_unknown(arena, seen->doubts.items[i].address, seen);
        else
            seen->cut++;
    }
    return STATUS_OK;
}

enum status dcs_link_observe(const struct partition *record, struct networks networks,
                             struct observation *observation, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    json_t *numbers = observation->numbers;
    struct connections seen = {.remark = ""};

    TRY(count_connections(arena, record, networks, &seen, err));
    bool leaks = seen.unknown > 0 && observation->effect == EFFECT_ACTIVE;
    json_object_set_new(numbers, "established_cut", json_integer((json_int_t) seen.cut));
    json_object_set_new(numbers, "established_open",
                        json_integer((json_int_t) seen.spared + (json_int_t) seen.unknown));
    observation_set(
        observation, leaks ? EFFECT_PARTIAL : observation->effect, numbers,
        "only DCS client connections (port %d) are cut, to %d of %d hosts including this one; "
        "established: %zu cut, %zu not cut%s; %d of %d rules in place",
        (int) record->port, (int) json_number(numbers, "cut", 0),
        (int) json_number(numbers, "peers", 0), seen.cut, seen.spared + seen.unknown, seen.remark,
        (int) json_number(numbers, "rules", 0), (int) json_number(numbers, "rules_expected", 0));
    return STATUS_OK;
}
