/* SPDX-License-Identifier: MIT */
#include "faults/network/partition.h"

#include <linux/capability.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "faults/common/needs.h"
#include "faults/common/tcp_probe.h"
#include "faults/common/tcp_table.h"
#include "faults/network/dcs_link.h"
#include "faults/network/nft.h"
#include "faults/network/ssh_hops.h"
#include "faults/network/virtual_ip.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { PROBE_MS = 300, SCRIPT_MAX = 256 * 1024, PRIORITY = -450 };

enum peer_kind {
    PEER_NODE,
    PEER_DCS_HOST, /* has no agent */
    PEER_LOCAL     /* this node, by any of its addresses */
};

struct peer {
    const char *name, *address;
    enum peer_kind kind;
    int probe_port; /* 0: the default of its kind */
};

/* A record, read. */
struct partition {
    const char *table, *node, *address;
    const char *control_address;
    int control_port, database_port;
    const json_t *hops; /* ssh_hops.h */
    int witness_port;   /* instead of the agent's port, which is firewalled; 0: that one */
    bool in, out, reject;
    bool everybody;         /* also who is no node of the topology */
    bool hears_vrrp;        /* virtual_ip.h */
    const char *virtual_ip; /* that this node holds and must not announce; or NULL */
    int port;               /* 0: everything */
    bool served_here;       /* port: the node listens on it */
    bool served_there;      /* port: one of the peers accepted a connection */
    int dcs_port;
    bool any_dcs;           /* dcs_port is also cut on hosts that the topology does not know */
    bool relayed_dcs;       /* and on loopback, where a Consul agent or an etcd proxy may listen */
    const json_t *dcs_link; /* only DCS clients are cut, and `port` is dcs_port; else NULL */
    size_t count, dcs_hosts;
    struct peer *peers;
    const char *verdict; /* on a packet that is selected and not rejected */
    const char *hook;    /* of the chain for outgoing packets */
    int priority;
};

static enum status read_peers(struct arena *arena, const json_t *list, struct partition *partition,
                              struct error *err)
{
    partition->peers = arena_array(arena, json_array_size(list), sizeof *partition->peers);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        struct peer peer = {.name = json_text(item, "name", ""),
                            .address = json_text(item, "address", ""),
                            .probe_port = (int) json_number(item, "probe_port", 0),
                            .kind = json_flag(item, "local", false)      ? PEER_LOCAL
                                    : json_flag(item, "dcs_host", false) ? PEER_DCS_HOST
                                                                         : PEER_NODE};
        if (tcp_address_family(peer.address) == 0)
            return error_set(err, STATUS_INVALID, "node %s: not a numeric IP address: \"%s\"",
                             peer.name, peer.address);
        partition->peers[partition->count++] = peer;
        partition->dcs_hosts += peer.kind == PEER_DCS_HOST;
    }
    if (partition->count == 0)
        return error_set(err, STATUS_INVALID, "record: no peers");
    return STATUS_OK;
}

/* Everything that gets into a script is checked here: addresses, numbers and the table's name. */
static enum status read_record(struct arena *arena, const json_t *record,
                               struct partition *partition, struct error *err)
{
    const char *direction = json_text(record, "direction", "");

    *partition = (struct partition){
        .table = json_text(record, "table", ""),
        .node = json_text(record, "node", ""),
        .address = json_text(record, "address", ""),
        .control_address = json_text(record, "control_address", ""),
        .control_port = (int) json_number(record, "control_port", 0),
        .database_port = (int) json_number(record, "database_port", 0),
        .hops = json_object_get(record, "hops"),
        .witness_port = (int) json_number(record, "witness_port", 0),
        .in = strcmp(direction, "out") != 0,
        .out = strcmp(direction, "in") != 0,
        .reject = strcmp(json_text(record, "action", ""), "reject") == 0,
        .everybody = json_flag(record, "everybody", false),
        .hears_vrrp = json_flag(record, "hears_vrrp", false),
        .virtual_ip = json_text(record, "virtual_ip", NULL),
        .port = (int) json_number(record, "port", 0),
        .served_here = json_flag(record, "served_here", false),
        .served_there = json_flag(record, "served_there", false),
        .dcs_port = (int) json_number(record, "dcs_port", 0),
        .any_dcs = json_flag(record, "any_dcs", false),
        .relayed_dcs = json_flag(record, "relayed_dcs", false),
        .dcs_link = json_object_get(record, "dcs_link"),
        .verdict = "drop",
        .hook = "output",
        .priority = PRIORITY,
    };
    if (nft_check_name(partition->table, err) != STATUS_OK)
        return STATUS_INVALID;
    if (tcp_address_family(partition->control_address) == 0 || partition->control_port <= 0)
        return error_set(err, STATUS_INVALID, "record: no control connection to exempt");
    if (partition->virtual_ip != NULL && tcp_address_family(partition->virtual_ip) == 0)
        return error_set(err, STATUS_INVALID, "record: virtual_ip is not a numeric IP address");
    TRY(ssh_hops_check(partition->hops, err));
    return read_peers(arena, json_object_get(record, "peers"), partition, err);
}

/* --- the ruleset ----------------------------------------------------------------------------- */

static void write_verdict(const struct partition *partition, const char *match, const char *counter,
                          struct buffer *script)
{
    if (!partition->reject) {
        buffer_printf(script, "%s counter name \"%s\" %s\n", match, counter, partition->verdict);
        return;
    }
    buffer_printf(script, "%s meta l4proto tcp counter name \"%s\" reject with tcp reset\n", match,
                  counter);
    if (partition->port == 0)
        buffer_printf(script, "%s counter name \"%s\" reject with icmpx type admin-prohibited\n",
                      match, counter);
}

static void write_peer(const struct partition *partition, const struct peer *peer, bool input,
                       const char *counter, struct buffer *script)
{
    /* first the peer as the server, which is all that a DCS link is; then this node */
    const char *const ends[] = {input ? "sport" : "dport", input ? "dport" : "sport"};
    char host[96], match[160];

    if (peer->kind == PEER_LOCAL)
        snprintf(host, sizeof host, "%s \"lo\"", input ? "iif" : "oif");
    else
        snprintf(host, sizeof host, "%s %s %s", nft_family(peer->address),
                 input ? "saddr" : "daddr", peer->address);
    if (partition->port == 0) {
        write_verdict(partition, host, counter, script);
        return;
    }
    for (size_t i = 0; i < (partition->dcs_link != NULL ? 1U : 2U); i++) {
        snprintf(match, sizeof match, "%s tcp %s %d", host, ends[i], partition->port);
        write_verdict(partition, match, counter, script);
    }
}

static void write_chain(const struct partition *partition, bool input, struct buffer *script)
{
    const char *word = input ? "in" : "out", *side = input ? "saddr" : "daddr";
    char counter[32];

    buffer_printf(script, "chain %s {\ntype filter hook %s priority %d; policy accept;\n", word,
                  input ? "input" : partition->hook, partition->priority);
    buffer_printf(script, "%s %s %s tcp %s %d counter name \"control_%s\" accept\n",
                  nft_family(partition->control_address), side, partition->control_address,
                  input ? "dport" : "sport", partition->control_port, word);
    ssh_hops_write(partition->hops, script);
    /* as ARP is not touched, so its sister: the exempted connection may need it */
    buffer_puts(script, "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept\n");
    if (partition->hears_vrrp && input)
        buffer_puts(script, VIRTUAL_IP_VRRP " accept\n");
    /* what the reject rules answer must come through: to ourselves, and to the peer */
    if (partition->reject && input)
        buffer_printf(script, "iif \"lo\" %saccept\n",
                      partition->dcs_link != NULL ? "tcp flags & rst == rst " : "");
    if (partition->reject && !input)
        buffer_puts(script, "tcp flags & rst == rst accept\n"
                            "icmp type destination-unreachable accept\n"
                            "icmpv6 type destination-unreachable accept\n");
    if (partition->dcs_link != NULL)
        dcs_link_write_exemption(partition->port, input, script);
    for (size_t i = 0; i < partition->count; i++) {
        snprintf(counter, sizeof counter, "%s_%zu", word, i);
        write_peer(partition, &partition->peers[i], input, counter, script);
    }
    if (partition->any_dcs)
        buffer_printf(script, "%s tcp %s %d drop\n",
                      partition->relayed_dcs ? ""
                      : input                ? "iifname != \"lo\""
                                             : "oifname != \"lo\"",
                      input ? "sport" : "dport", partition->dcs_port);
    if (partition->everybody)
        buffer_printf(script, "%s != \"lo\" drop\n", input ? "iifname" : "oifname");
    buffer_puts(script, "}\n");
}

static void write_counters(const struct partition *partition, const char *word,
                           struct buffer *script)
{
    buffer_printf(script, "counter control_%s { }\n", word);
    for (size_t i = 0; i < partition->count; i++)
        buffer_printf(script, "counter %s_%zu { }\n", word, i);
}

static void write_objects(const struct partition *partition, struct buffer *script)
{
    if (partition->dcs_link != NULL)
        dcs_link_write_objects(partition->dcs_link, partition->port, PRIORITY - 1, script);
    if (partition->in)
        write_counters(partition, "in", script);
    if (partition->out)
        write_counters(partition, "out", script);
    if (partition->in)
        write_chain(partition, true, script);
    if (partition->out)
        write_chain(partition, false, script);
}

static enum status write_script(const json_t *record, struct buffer *script, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct partition partition;

    TRY(read_record(arena, record, &partition, err));
    nft_write_removal(partition.table, script);
    buffer_printf(script, "table inet %s {\n", partition.table);
    write_objects(&partition, script);
    buffer_puts(script, "}\n");
    virtual_ip_write(partition.table, partition.virtual_ip, script);
    if (script->overflow)
        return error_set(err, STATUS_INVALID, "too many peers: the ruleset exceeds %d bytes",
                         SCRIPT_MAX);
    return STATUS_OK;
}

enum status partition_write_selection(const json_t *record, const struct partition_chain *chain,
                                      struct buffer *script, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct partition partition;
    enum status status = read_record(arena, record, &partition, err);

    partition.verdict = chain->verdict;
    partition.hook = chain->hook;
    partition.priority = chain->priority;
    if (status == STATUS_OK)
        write_objects(&partition, script);
    return status;
}

/* How many rules write_ruleset() makes. */
static size_t rules_expected(const struct partition *partition)
{
    bool link = partition->dcs_link != NULL;
    size_t of_peer = !link && (partition->port != 0 || partition->reject) ? 2 : 1;
    size_t both = 2 + ssh_hops_rules(partition->hops) + partition->count * of_peer +
                  (partition->everybody || link || partition->any_dcs ? 1 : 0);
    size_t incoming = both + (partition->reject ? 1 : 0) + (partition->hears_vrrp ? 1 : 0);
    size_t outgoing = both + (partition->reject ? 3 : 0);

    return (partition->in ? incoming : 0) + (partition->out ? outgoing : 0) +
           (link ? dcs_link_object_rules(partition->dcs_link) : 0);
}

/* --- the record, and what it needs -------------------------------------------------------------
 */

static enum status add_peer(const struct fault_context *context, const char *name, json_t *peers,
                            struct error *err)
{
    const char *address = name == NULL ? NULL : context_address(context, name);

    if (address == NULL)
        return error_set(err, STATUS_INVALID, "peers: the topology has no node \"%s\"",
                         name == NULL ? "" : name);
    if (strcmp(name, context->node) != 0)
        json_array_append_new(peers, json_pack("{s:s, s:s}", "name", name, "address", address));
    return STATUS_OK;
}

static bool has_address(const json_t *peers, const char *address)
{
    for (size_t i = 0; i < json_array_size(peers); i++)
        if (strcmp(json_text(json_array_get(peers, i), "address", ""), address) == 0)
            return true;
    return false;
}

/* A second rule for one address would never match, and its peer would never count as cut. */
static void add_dcs_hosts(const struct fault_context *context, json_t *peers)
{
    const char *own = context_address(context, context->node);

    for (const char *const *host = context->ha.dcs; host != NULL && *host != NULL; host++)
        if (!has_address(peers, *host) && !tcp_address_is_loopback(*host) &&
            (own == NULL || strcmp(own, *host) != 0))
            json_array_append_new(peers, json_pack("{s:s, s:s, s:b}", "name", *host, "address",
                                                   *host, "dcs_host", true));
}

static enum status add_peers(const struct fault_context *context,
                             const struct partition_order *order, json_t *record, struct error *err)
{
    const json_t *names = order->names;
    json_t *peers = json_array();
    size_t count = order->everybody ? context->peer_count : json_array_size(names);

    json_object_set_new(record, "peers", peers);
    for (size_t i = 0; i < count; i++)
        TRY(add_peer(context,
                     names != NULL ? json_string_value(json_array_get(names, i))
                                   : context->peers[i].name,
                     peers, err));
    if (order->dcs_hosts || order->dcs_only)
        add_dcs_hosts(context, peers);
    if (order->dcs_only)
        json_array_append_new(peers, json_pack("{s:s, s:s, s:b}", "name", context->node, "address",
                                               "127.0.0.1", "local", true));
    if (json_array_size(peers) > 0)
        return STATUS_OK;
    return error_set(err, STATUS_INVALID, "peers: the only peer is %s itself", context->node);
}

static bool reaches_no_node(const struct fault_context *context,
                            const struct partition_order *order, const json_t *peers)
{
    for (size_t i = 0; i < context->peer_count; i++)
        if (strcmp(context->peers[i].name, context->node) != 0 &&
            !has_address(peers, context->peers[i].address))
            return false;
    return order->port == 0 && !order->dcs_only && strcmp(order->direction, "in") != 0;
}

enum status partition_record(const struct fault_context *context,
                             const struct partition_order *order, json_t **ret_record,
                             struct error *err)
{
    char table[NFT_TABLE_SIZE];

    if (context->control_address == NULL) {
        error_set(err, STATUS_UNSUPPORTED, "the address of the control connection is unknown");
        error_hint(
            err, "Connect to the agent over TCP, so that the control connection can be exempted.");
        return STATUS_UNSUPPORTED;
    }
    if (order->dcs_only && context->ha.dcs_port <= 0) {
        error_set(err, STATUS_UNSUPPORTED, "the topology has no DCS port");
        error_hint(err, "only: dcs needs an HA manager that uses a DCS, such as patroni.");
        return STATUS_UNSUPPORTED;
    }
    nft_table_name(context->uid, table);
    OWNED_JSON json_t *record = json_pack(
        "{s:s, s:s, s:s?, s:s, s:i, s:i, s:s, s:s, s:i, s:b, s:i}", "table", table, "node",
        context->node, "address", context_address(context, context->node), "control_address",
        context->control_address, "control_port", context->control_port, "database_port",
        context->database_port, "direction", order->direction, "action", order->action, "port",
        order->dcs_only ? context->ha.dcs_port : order->port, "everybody", order->everybody,
        "dcs_port", context->ha.dcs_port);
    /* or a leader would keep its lock on hosts that the topology does not list */
    if (order->dcs_hosts && !order->dcs_only && order->port == 0 && context->ha.process != NULL)
        json_object_update_new(record, json_pack("{s:b, s:b}", "any_dcs", true, "relayed_dcs",
                                                 !dcs_link_has_local_etcd()));
    TRY(add_peers(context, order, record, err));
    if (context->endpoint != NULL &&
        reaches_no_node(context, order, json_object_get(record, "peers"))) {
        json_object_set_new(record, "hears_vrrp", json_true());
        virtual_ip_record(context, record);
    }
    if (order->dcs_only)
        TRY(dcs_link_record(context, record, err));
    int ssh_port = context_ssh_port(context, context->node);
    if (ssh_port > 0)
        json_object_set_new(
            record, "witness_port",
            json_integer(context->data_directory != NULL ? context->database_port : ssh_port));
    TRY(ssh_hops_record(context, record, err));
    *ret_record = json_incref(record);
    return STATUS_OK;
}

bool partition_is_dcs_only(const json_t *values)
{
    return strcmp(json_text(values, "only", "all"), "dcs") == 0;
}

struct partition_order partition_order_of(const json_t *values)
{
    return (struct partition_order){
        .names = json_object_get(values, "peers"),
        .direction = json_text(values, "direction", "both"),
        .action = json_text(values, "action", "drop"),
        .port = (int) json_number(values, "port", 0),
        .dcs_hosts = json_flag(values, "dcs-hosts", false),
        .dcs_only = partition_is_dcs_only(values),
    };
}

enum status partition_validate(const json_t *values, struct error *err)
{
    if (partition_is_dcs_only(values) && json_object_get(values, "port") != NULL) {
        error_set(err, STATUS_INVALID, "port cannot be combined with only: dcs");
        error_hint(err, "The DCS port is taken from the topology.");
        return STATUS_INVALID;
    }
    if (json_array_size(json_object_get(values, "peers")) == 0 &&
        !json_flag(values, "dcs-hosts", false))
        return error_set(err, STATUS_INVALID,
                         "parameter peers names no node, and dcs-hosts is not set");
    return STATUS_OK;
}

enum status partition_needs(struct error *err)
{
    TRY(needs_program("nft", "nftables", err));
    return needs_capability(CAP_NET_ADMIN, "CAP_NET_ADMIN", err);
}

enum status partition_check(const struct fault_context *context, const json_t *record,
                            struct error *err)
{
    OWNED_BUFFER struct buffer script = BUFFER(SCRIPT_MAX);

    TRY(write_script(record, &script, err));
    if (nft_check(buffer_text(&script), context->deadline_ns, err) == STATUS_OK)
        return STATUS_OK;
    error_context(err, "this kernel rejects the ruleset");
    error_hint(err, "The kernel needs nf_tables with the inet family, counters and reject.");
    if (err != NULL)
        err->code = STATUS_UNSUPPORTED;
    return STATUS_UNSUPPORTED;
}

static int port_to_probe(const struct partition *partition, const struct peer *peer)
{
    if (partition->port != 0)
        return partition->port;
    if (peer->probe_port != 0)
        return peer->probe_port;
    if (ssh_hops_include(partition->hops, partition->address, peer->address,
                         partition->control_port))
        return partition->database_port;
    return peer->kind == PEER_DCS_HOST && partition->dcs_port > 0 ? partition->dcs_port
                                                                  : partition->control_port;
}

static enum status probe_peers(struct arena *arena, const struct partition *partition,
                               struct tcp_probe **ret_probes, struct error *err)
{
    struct tcp_probe *probes = arena_array(arena, partition->count, sizeof *probes);

    for (size_t i = 0; i < partition->count; i++)
        probes[i] = (struct tcp_probe){.address = partition->peers[i].address,
                                       .port = port_to_probe(partition, &partition->peers[i])};
    *ret_probes = probes;
    return tcp_probe_all(probes, partition->count, PROBE_MS, err);
}

/* The database's port comes first, because sshd logs a connection without a login. */
static enum status find_other_port(const struct fault_context *context,
                                   const struct partition *partition, const struct peer *peer,
                                   json_t *item, struct error *err)
{
    const int ports[] = {partition->database_port, context_ssh_port(context, peer->name)};
    enum tcp_outcome outcome = TCP_SILENT;

    for (size_t i = 0; i < 2 && !tcp_answered(outcome); i++) {
        if (ports[i] == 0 ||
            ssh_hops_include(partition->hops, partition->address, peer->address, ports[i]))
            continue;
        TRY(tcp_probe(peer->address, ports[i], PROBE_MS, &outcome, err));
        if (tcp_answered(outcome))
            json_object_set_new(item, "probe_port", json_integer(ports[i]));
    }
    return STATUS_OK;
}

/* If only incoming packets are cut, a probe moves a counter only when the peer answers it. */
static enum status choose_probe_ports(struct arena *arena, const struct fault_context *context,
                                      const struct partition *partition, const json_t *peers,
                                      struct error *err)
{
    struct tcp_probe *probes = NULL;

    TRY(probe_peers(arena, partition, &probes, err));
    for (size_t i = 0; i < partition->count; i++)
        if (partition->peers[i].kind == PEER_NODE && !tcp_answered(probes[i].outcome))
            TRY(find_other_port(context, partition, &partition->peers[i], json_array_get(peers, i),
                                err));
    return STATUS_OK;
}

enum status partition_look_who_serves(const struct fault_context *context, json_t *record,
                                      struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct partition partition;
    struct tcp_probe *probes = NULL;
    struct tcp_table sockets = {0};
    bool here = false, there = false;

    TRY(read_record(arena, record, &partition, err));
    if (partition.port == 0 && !partition.out)
        return choose_probe_ports(arena, context, &partition, json_object_get(record, "peers"),
                                  err);
    if (partition.port == 0)
        return STATUS_OK;
    TRY(probe_peers(arena, &partition, &probes, err));
    TRY(tcp_table_read(arena, &sockets, err));
    for (size_t i = 0; i < partition.count; i++)
        there = there || probes[i].outcome == TCP_CONNECTED;
    for (size_t i = 0; i < sockets.count; i++)
        here =
            here || (sockets.items[i].listening && sockets.items[i].local_port == partition.port);
    json_object_set_new(record, "served_here", json_boolean(here));
    json_object_set_new(record, "served_there", json_boolean(there));
    return STATUS_OK;
}

/* --- inject and undo ------------------------------------------------------------------------- */

enum status partition_inject(const struct fault_context *context, const json_t *record,
                             struct error *err)
{
    OWNED_BUFFER struct buffer script = BUFFER(SCRIPT_MAX);
    enum status status = write_script(record, &script, err);

    if (status == STATUS_OK)
        status = nft_apply(buffer_text(&script), context->deadline_ns, err);
    KILL_POINT("inside-inject"); /* one transaction: there is no half of it */
    return status;
}

enum status partition_undo(const struct fault_context *context, const json_t *record,
                           struct error *err)
{
    OWNED_BUFFER struct buffer script = BUFFER(SCRIPT_MAX);
    const char *table = json_text(record, "table", "");

    if (nft_check_name(table, err) != STATUS_OK)
        return STATUS_INVALID;
    nft_write_removal(table, &script);
    virtual_ip_write_removal(table, json_text(record, "virtual_ip", NULL), &script);
    enum status status = nft_apply(buffer_text(&script), context->deadline_ns, err);
    KILL_POINT("inside-undo");
    return status;
}

/* --- observe --------------------------------------------------------------------------------- */

struct tally {
    size_t cut, open, unproven;
    int64_t packets;
};

/* Has traffic come through? With reject a refusal is what the rule itself answers. */
static bool comes_through(const struct partition *partition, enum tcp_outcome outcome)
{
    return outcome == TCP_CONNECTED || (outcome == TCP_REFUSED && !partition->reject);
}

static int64_t packets_of(const struct partition *partition, const json_t *objects, size_t index)
{
    char counter[32];
    int64_t packets = 0, one = 0;

    if (partition->in) {
        snprintf(counter, sizeof counter, "in_%zu", index);
        one = nft_packets(objects, counter);
        packets += one > 0 ? one : 0;
    }
    if (partition->out) {
        snprintf(counter, sizeof counter, "out_%zu", index);
        one = nft_packets(objects, counter);
        packets += one > 0 ? one : 0;
    }
    return packets;
}

static struct tally count_peers(const struct partition *partition, const struct tcp_probe *probes,
                                const json_t *objects)
{
    struct tally tally = {0};

    for (size_t i = 0; i < partition->count; i++) {
        int64_t packets = packets_of(partition, objects, i);
        tally.packets += packets;
        if (comes_through(partition, probes[i].outcome))
            tally.open++;
        else if (packets > 0)
            tally.cut++;
        else
            tally.unproven++;
    }
    return tally;
}

static enum effect judge(const struct partition *partition, const struct tally *tally, bool whole)
{
    if (tally->cut == partition->count)
        return whole ? EFFECT_ACTIVE : EFFECT_PARTIAL;
    if (tally->cut > 0)
        return EFFECT_PARTIAL;
    return tally->open > 0 ? EFFECT_ABSENT : EFFECT_UNKNOWN;
}

static bool cuts_nothing(const struct partition *partition, struct observation *observation)
{
    if (partition->port == 0 || partition->served_here || partition->served_there)
        return false;
    observation_set(observation, EFFECT_ABSENT, NULL,
                    "the rule would match nothing: port %d is served neither by %s nor by a peer",
                    partition->port, partition->node);
    return true;
}

static const char *scope_of(const struct partition *partition)
{
    if (partition->everybody || partition->dcs_link != NULL)
        return "";
    if (partition->any_dcs)
        return "; for hosts outside the topology only the DCS port is cut";
    return partition->dcs_hosts > 0
               ? "; hosts outside the topology are not cut, except its DCS hosts"
               : "; hosts outside the topology are not cut";
}

static void describe(const struct partition *partition, const struct tcp_probe *probes,
                     const json_t *objects, struct observation *observation)
{
    struct tally tally = count_peers(partition, probes, objects);
    size_t rules = nft_count(objects, "rule"), expected = rules_expected(partition);
    json_t *numbers =
        json_pack("{s:I, s:I, s:I, s:I, s:I, s:I}", "peers", (json_int_t) partition->count, "cut",
                  (json_int_t) tally.cut, "open", (json_int_t) tally.open, "packets",
                  (json_int_t) tally.packets, "rules", (json_int_t) rules, "rules_expected",
                  (json_int_t) expected);
    json_t *connects = json_object();

    for (size_t i = 0; i < partition->count; i++)
        json_object_set_new(connects, partition->peers[i].name,
                            json_string(tcp_outcome_name(probes[i].outcome)));
    json_object_set_new(numbers, "connects", connects);
    observation_set(observation, judge(partition, &tally, rules == expected), numbers,
                    "%zu of %zu peers are cut off, %zu still answer, %lld packets matched, %zu of "
                    "%zu rules in place%s",
                    tally.cut, partition->count, tally.open, (long long) tally.packets, rules,
                    expected, scope_of(partition));
}

enum status partition_observe(const struct fault_context *context, const json_t *record,
                              struct observation *ret_observation, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *before = NULL, *after = NULL;
    struct partition partition;
    struct tcp_probe *probes = NULL;
    enum status status = read_record(arena, record, &partition, err);

    if (status == STATUS_OK)
        status = nft_list(partition.table, context->deadline_ns, &before, err);
    if (status == STATUS_NOT_FOUND) {
        observation_set(ret_observation, EFFECT_ABSENT, NULL, "table inet %s does not exist",
                        partition.table);
        return STATUS_OK;
    }
    if (status != STATUS_OK || cuts_nothing(&partition, ret_observation))
        return status;
    TRY(probe_peers(arena, &partition, &probes, err));
    TRY(nft_list(partition.table, context->deadline_ns, &after, err));
    describe(&partition, probes, after, ret_observation);
    if (partition.dcs_link != NULL)
        TRY(dcs_link_observe(record, ret_observation, err));
    return STATUS_OK;
}

/* --- witness --------------------------------------------------------------------------------- */

static bool is_peer(const struct partition *partition, const char *node)
{
    for (size_t i = 0; i < partition->count; i++)
        if (strcmp(partition->peers[i].name, node) == 0)
            return true;
    return false;
}

/*
 * The port by which the witness calls the target, 0 when there is none that would tell. From the
 * orchestrator's own address the agent's port is exempt.
 */
static int port_to_call(const struct fault_context *context, const struct partition *partition)
{
    const char *own = context_address(context, context->node);

    if (partition->dcs_link != NULL) /* others still reach this node's DCS member */
        return 0;
    if (partition->port != 0)
        return partition->served_here ? partition->port : 0;
    if (partition->witness_port != 0)
        return partition->witness_port;
    if (own == NULL || strcmp(own, partition->control_address) != 0)
        return partition->control_port;
    return partition->database_port;
}

static enum effect judge_call(const struct partition *partition, int port, enum tcp_outcome outcome)
{
    if (comes_through(partition, outcome))
        return EFFECT_ABSENT;
    /* a database that is down refuses as well */
    if (outcome == TCP_REFUSED && port != partition->control_port)
        return EFFECT_UNKNOWN;
    return EFFECT_ACTIVE;
}

static enum status call_target(const struct partition *partition, int port, const char *witness,
                               struct observation *ret_observation, struct error *err)
{
    enum tcp_outcome outcome = TCP_SILENT;

    TRY(tcp_probe(partition->address, port, PROBE_MS, &outcome, err));
    observation_set(ret_observation, judge_call(partition, port, outcome),
                    json_pack("{s:s}", "connect", tcp_outcome_name(outcome)),
                    "connect from %s to %s port %d: %s", witness, partition->address, port,
                    tcp_outcome_name(outcome));
    return STATUS_OK;
}

enum status partition_witness(const struct fault_context *context, const json_t *record,
                              struct observation *ret_observation, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct partition partition;

    TRY(read_record(arena, record, &partition, err));
    if (cuts_nothing(&partition, ret_observation))
        return STATUS_OK;
    int port = port_to_call(context, &partition);
    const char *own = context_address(context, context->node);
    if (is_peer(&partition, context->node) && port > 0 &&
        !(own != NULL && ssh_hops_include(partition.hops, own, partition.address, port)))
        return call_target(&partition, port, context->node, ret_observation, err);
    observation_set(ret_observation, EFFECT_UNKNOWN, NULL,
                    "%s cannot observe the partition: it is not a peer of %s, or there is no port "
                    "to connect to",
                    context->node, partition.node);
    return STATUS_OK;
}
