/* SPDX-License-Identifier: MIT */
#include "faults/network/dcs_link.h"

#include <string.h>
#include <sys/stat.h>

#include "faults/common/daemons.h"
#include "faults/common/tcp_table.h"
#include "faults/network/partition.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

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

bool dcs_link_has_local_etcd(void)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct daemon_processes etcd = {0};
    json_t *files = daemon_find(arena, "etcd", &etcd, NULL) == STATUS_OK
                        ? daemon_open_files(arena, &etcd)
                        : NULL;

    for (void *file = json_object_iter(files); file != NULL;
         file = json_object_iter_next(files, file))
        if (strstr(json_object_iter_key(file), "/snap/db") != NULL)
            return true;
    return false;
}

/* --- the rules ------------------------------------------------------------------------------- */

size_t dcs_link_object_rules(const struct dcs_link *link)
{
    return link->own_uid.known ? 1 : 0;
}

void dcs_link_write_objects(const struct dcs_link *link, int port, int priority,
                            struct buffer *script)
{
    const json_t *ports = link->own_ports.json;
    size_t count = json_array_size(ports);
    bool learns = dcs_link_object_rules(link) > 0;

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
    char unknown_host[INET6_ADDRSTRLEN];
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

static struct connections count_connections(const struct partition *record,
                                            const struct tcp_table *sockets)
{
    const struct dcs_link *link = record->dcs_link;
    struct connections connections = {0};

    for (size_t i = 0; i < sockets->count; i++) {
        const struct tcp_socket *socket = &sockets->items[i];
        if (socket->listening || socket->remote_port != record->port)
            continue;
        if (tcp_socket_is_local(socket)) {
            connections.cut += !is_exempt(socket, link);
        } else if (leads_to_peer(socket, record)) {
            connections.cut++;
        } else if (leads_to_any(socket, link->known)) {
            connections.spared++;
        } else {
            connections.unknown++;
            tcp_socket_remote_text(socket, connections.unknown_host);
        }
    }
    return connections;
}

enum status dcs_link_observe(const struct partition *record, struct observation *observation,
                             struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    json_t *numbers = observation->numbers;
    struct tcp_table sockets = {0};

    TRY(tcp_table_read(arena, &sockets, err));
    struct connections seen = count_connections(record, &sockets);
    bool leaks = seen.unknown > 0 && observation->effect == EFFECT_ACTIVE;
    json_object_set_new(numbers, "established_cut", json_integer((json_int_t) seen.cut));
    json_object_set_new(numbers, "established_open",
                        json_integer((json_int_t) seen.spared + (json_int_t) seen.unknown));
    observation_set(
        observation, leaks ? EFFECT_PARTIAL : observation->effect, numbers,
        "only DCS client connections (port %d) are cut, to %d of %d hosts including this one; "
        "established: %zu cut, %zu not cut%s; %d of %d rules in place",
        (int) record->port, (int) json_number(numbers, "cut", 0),
        (int) json_number(numbers, "peers", 0), seen.cut, seen.spared + seen.unknown,
        seen.unknown > 0 ? arena_printf(arena, " (%s is not in the topology)", seen.unknown_host)
                         : "",
        (int) json_number(numbers, "rules", 0), (int) json_number(numbers, "rules_expected", 0));
    return STATUS_OK;
}
