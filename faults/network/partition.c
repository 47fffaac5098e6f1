/* SPDX-License-Identifier: MIT */
#include "faults/network/partition.h"

#include <linux/capability.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "faults/common/needs.h"
#include "faults/common/networks.h"
#include "faults/common/tcp_probe.h"
#include "faults/common/tcp_table.h"
#include "faults/database.h"
#include "faults/network/dcs_link.h"
#include "faults/network/nft.h"
#include "faults/network/partition_fault.h"
#include "faults/network/partition_rules.h"
#include "faults/network/ssh_hops.h"
#include "faults/network/virtual_ip.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/list.h"

enum { PROBE_MS = 300, SCRIPT_MAX = 256 * 1024, PRIORITY = -450 };

static const struct partition_chain dropping = {
    .hook = "output", .verdict = "drop", .priority = PRIORITY};

bool partition_cuts(const struct partition *partition, bool input)
{
    return !choice_is(partition->direction, input ? "out" : "in");
}

bool partition_rejects(const struct partition *partition)
{
    return choice_is(partition->action, "reject");
}

/* Everything that gets into a script is checked here: addresses, numbers and the table's name. */
static enum status check_record(const struct partition *partition, struct error *err)
{
    TRY(nft_check_name(partition->table, err));
    if (tcp_address_family(partition->control_address) == 0 || partition->control_port <= 0)
        return error_set(err, STATUS_INVALID, "record: no control connection to exempt");
    if (partition->virtual_ip != NULL && tcp_address_family(partition->virtual_ip) == 0)
        return error_set(err, STATUS_INVALID, "record: virtual_ip is not a numeric IP address");
    EACH (peer, partition->peers)
        if (tcp_address_family(peer->address) == 0)
            return error_set(err, STATUS_INVALID, "node %s: not a numeric IP address: \"%s\"",
                             peer->name, peer->address);
    if (partition->bridges != NULL)
        TRY(bridges_check(partition->bridges, err));
    return ssh_hops_check(&partition->ssh, err);
}

/* --- the ruleset ----------------------------------------------------------------------------- */

void partition_write_verdict(const struct partition *partition, const struct partition_chain *chain,
                             const char *match, bool input, size_t index, struct buffer *script)
{
    char counter[32];

    snprintf(counter, sizeof counter, "%s_%zu", input ? "in" : "out", index);
    if (!partition_rejects(partition)) {
        buffer_printf(script, "%s counter name \"%s\" %s\n", match, counter, chain->verdict);
        return;
    }
    buffer_printf(script, "%s meta l4proto tcp counter name \"%s\" reject with tcp reset\n", match,
                  counter);
    if (partition->port == 0)
        buffer_printf(script, "%s counter name \"%s\" reject with icmpx type admin-prohibited\n",
                      match, counter);
}

void partition_write_peer(const struct partition *partition, const struct partition_chain *chain,
                          const char *path, const char *own_port, bool input, size_t index,
                          struct buffer *script)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct partition_peer *peer = &partition->peers.items[index];
    /* first the peer as the server, which is all that a DCS link is; then this node */
    const char *const ends[] = {input ? "tcp sport" : "tcp dport", own_port};
    const char *host = input ? "iif \"lo\"" : "oif \"lo\"";

    if (!peer->local)
        host = arena_printf(arena, "%s %s %s %s", path, nft_family(peer->address),
                            input ? "saddr" : "daddr", peer->address);
    if (partition->port == 0) {
        partition_write_verdict(partition, chain, host, input, index, script);
        return;
    }
    for (size_t i = 0; i < (partition->dcs_link != NULL ? 1U : 2U); i++) {
        const char *match = arena_printf(arena, "%s %s %d", host, ends[i], (int) partition->port);
        partition_write_verdict(partition, chain, match, input, index, script);
    }
}

/* There a container's packets already have the host's address and the published port. */
static bool follows_nat(const struct partition_chain *chain)
{
    return strcmp(chain->hook, "postrouting") == 0;
}

static void write_chain(const struct partition *partition, const struct partition_chain *chain,
                        bool input, struct buffer *script)
{
    const char *word = input ? "in" : "out", *side = input ? "saddr" : "daddr";
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_printf(script, "chain %s {\ntype filter hook %s priority %d; policy accept;\n", word,
                  input ? "input" : chain->hook, chain->priority);
    buffer_printf(script, "%s %s %s tcp %s %d counter name \"control_%s\" accept\n",
                  nft_family(partition->control_address), side, partition->control_address,
                  input ? "dport" : "sport", (int) partition->control_port, word);
    ssh_hops_write(&partition->ssh, script);
    /* as ARP is not touched, so its sister: the exempted connection may need it */
    buffer_puts(script, "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept\n");
    if (partition->hears_vrrp && input)
        buffer_puts(script, VIRTUAL_IP_VRRP " accept\n");
    /* what the reject rules answer must come through: to ourselves, and to the peer */
    if (partition_rejects(partition) && input)
        buffer_printf(script, "iif \"lo\" %saccept\n",
                      partition->dcs_link != NULL ? "tcp flags & rst == rst " : "");
    if (partition_rejects(partition) && !input)
        buffer_puts(script, "tcp flags & rst == rst accept\n"
                            "icmp type destination-unreachable accept\n"
                            "icmpv6 type destination-unreachable accept\n");
    if (partition->dcs_link != NULL)
        dcs_link_write_exemption(partition->port, input, script);
    if (partition->bridges != NULL && follows_nat(chain))
        buffer_puts(script, "fib saddr type != local accept\n"); /* routed for another host */
    for (size_t i = 0; i < partition->peers.count; i++)
        partition_write_peer(partition, chain, "", input ? "tcp dport" : "tcp sport", input, i,
                             script);
    if (partition->bridges != NULL)
        buffer_printf(script, "%s accept\n", bridges_match(arena, partition->bridges, input));
    if (partition->any_dcs)
        buffer_printf(script, "%s tcp %s %d drop\n",
                      partition->relayed_dcs.value ? ""
                      : input                      ? "iifname != \"lo\""
                                                   : "oifname != \"lo\"",
                      input ? "sport" : "dport", (int) partition->dcs_port.value);
    if (partition->everybody)
        buffer_printf(script, "%s != \"lo\" drop\n", input ? "iifname" : "oifname");
    buffer_puts(script, "}\n");
}

static void write_counters(const struct partition *partition, const char *word,
                           struct buffer *script)
{
    buffer_printf(script, "counter control_%s { }\n", word);
    for (size_t i = 0; i < partition->peers.count; i++)
        buffer_printf(script, "counter %s_%zu { }\n", word, i);
}

enum status partition_write_selection(const struct partition *partition,
                                      const struct partition_chain *chain, struct buffer *script,
                                      struct error *err)
{
    TRY(check_record(partition, err));
    if (partition->dcs_link != NULL)
        dcs_link_write_objects(partition->dcs_link, partition->port, PRIORITY - 1, script);
    if (partition_cuts(partition, true))
        write_counters(partition, "in", script);
    if (partition_cuts(partition, false))
        write_counters(partition, "out", script);
    if (partition_cuts(partition, true))
        write_chain(partition, chain, true, script);
    if (partition_cuts(partition, false))
        write_chain(partition, chain, false, script);
    if (partition->bridges != NULL && !follows_nat(chain))
        bridges_write_chains(partition, chain, script);
    return STATUS_OK;
}

static enum status write_script(const struct partition *partition, struct buffer *script,
                                struct error *err)
{
    nft_write_removal(partition->table, script);
    buffer_printf(script, "table inet %s {\n", partition->table);
    TRY(partition_write_selection(partition, &dropping, script, err));
    buffer_puts(script, "}\n");
    virtual_ip_write(partition->table, partition->virtual_ip, script);
    bridges_write_table(partition, script);
    if (script->overflow)
        return error_set(err, STATUS_INVALID, "too many peers: the ruleset exceeds %d bytes",
                         SCRIPT_MAX);
    return STATUS_OK;
}

/* In the table of the family inet. */
static size_t rules_expected(const struct partition *partition)
{
    OWNED_BUFFER struct buffer script = BUFFER(SCRIPT_MAX);

    if (partition_write_selection(partition, &dropping, &script, NULL) != STATUS_OK)
        return 0;
    return nft_rules_in(buffer_text(&script));
}

/* --- the record, and what it needs -------------------------------------------------------------
 */

static void append_peer(const struct fault_context *context, struct partition *partition,
                        struct partition_peer peer)
{
    *LIST_ADD(context->arena, partition->peers) = peer;
}

static enum status add_peer(const struct fault_context *context, const char *name,
                            struct partition *partition, struct error *err)
{
    const char *address = context_address(context, name);

    if (address == NULL)
        return error_set(err, STATUS_INVALID, "peers: the topology has no node \"%s\"", name);
    if (strcmp(name, context->node) != 0)
        append_peer(context, partition, (struct partition_peer){.name = name, .address = address});
    return STATUS_OK;
}

static bool has_address(const struct partition *partition, const char *address)
{
    EACH (peer, partition->peers)
        if (strcmp(peer->address, address) == 0)
            return true;
    return false;
}

/* A second rule for one address would never match, and its peer would never count as cut. */
static void add_dcs_hosts(const struct fault_context *context, struct partition *partition)
{
    const char *own = context_address(context, context->node);

    for (const char *const *host = context->ha.dcs; host != NULL && *host != NULL; host++)
        if (!has_address(partition, *host) && !tcp_address_is_loopback(*host) &&
            (own == NULL || strcmp(own, *host) != 0))
            append_peer(context, partition,
                        (struct partition_peer){.name = *host, .address = *host, .dcs_host = true});
}

static enum status add_peers(const struct fault_context *context,
                             const struct partition_order *order, struct partition *partition,
                             struct error *err)
{
    for (size_t i = 0; order->everybody && i < context->peer_count; i++)
        TRY(add_peer(context, context->peers[i].name, partition, err));
    EACH (name, order->names)
        TRY(add_peer(context, *name, partition, err));
    if (order->dcs_hosts || order->dcs_only)
        add_dcs_hosts(context, partition);
    if (order->dcs_only)
        append_peer(
            context, partition,
            (struct partition_peer){.name = context->node, .address = "127.0.0.1", .local = true});
    if (partition->peers.count > 0)
        return STATUS_OK;
    return error_set(err, STATUS_INVALID, "peers: the only peer is %s itself", context->node);
}

static bool reaches_no_node(const struct fault_context *context,
                            const struct partition_order *order, const struct partition *partition)
{
    for (size_t i = 0; i < context->peer_count; i++)
        if (strcmp(context->peers[i].name, context->node) != 0 &&
            !has_address(partition, context->peers[i].address))
            return false;
    return order->port == 0 && !order->dcs_only && strcmp(order->direction, "in") != 0;
}

enum status partition_record(const struct fault_context *context,
                             const struct partition_order *order, struct partition *partition,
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
    *partition = (struct partition){.table = arena_strdup(context->arena, table),
                                    .node = context->node,
                                    .address = context_address(context, context->node),
                                    .control_address = context->control_address,
                                    .control_port = context->control_port,
                                    .database_port = context->database_port,
                                    .direction = order->direction,
                                    .action = order->action,
                                    .port = order->dcs_only ? context->ha.dcs_port : order->port,
                                    .everybody = order->everybody,
                                    .dcs_port = KNOWN(context->ha.dcs_port)};
    /* Otherwise a leader would keep its lock on hosts that the topology does not list. */
    partition->any_dcs =
        order->dcs_hosts && !order->dcs_only && order->port == 0 && context->ha.process != NULL;
    if (partition->any_dcs)
        partition->relayed_dcs = (struct opt_flag) KNOWN(!dcs_link_has_local_etcd());
    TRY(add_peers(context, order, partition, err));
    partition->hears_vrrp = context->endpoint != NULL && reaches_no_node(context, order, partition);
    if (partition->hears_vrrp)
        partition->virtual_ip = virtual_ip_held(context);
    if (order->dcs_only)
        TRY(dcs_link_record(context, &partition->dcs_link, err));
    bridges_record(context, partition);
    int ssh_port = context_ssh_port(context, context->node);
    if (ssh_port > 0)
        partition->witness_port = (struct opt_int) KNOWN(
            context->data_directory != NULL ? context->database_port : ssh_port);
    return ssh_hops_record(context, &partition->ssh, err);
}

enum status partition_validate(const struct partition_order *order, struct error *err)
{
    if (order->dcs_only && order->port != 0) {
        error_set(err, STATUS_INVALID, "port cannot be combined with only: dcs");
        error_hint(err, "The DCS port is taken from the topology.");
        return STATUS_INVALID;
    }
    if (order->names.count == 0 && !order->dcs_hosts)
        return error_set(err, STATUS_INVALID,
                         "parameter peers names no node, and dcs-hosts is not set");
    return STATUS_OK;
}

enum status partition_needs(struct error *err)
{
    TRY(needs_capability(CAP_NET_ADMIN, "CAP_NET_ADMIN", err));
    return needs_program("nft", "nftables", err);
}

enum status partition_check(const struct fault_context *context, const struct partition *partition,
                            struct error *err)
{
    OWNED_BUFFER struct buffer script = BUFFER(SCRIPT_MAX);

    TRY(write_script(partition, &script, err));
    if (nft_check(buffer_text(&script), context->deadline_ns, err) == STATUS_OK)
        return STATUS_OK;
    error_context(err, "this kernel rejects the ruleset");
    error_hint(err, "The kernel needs nf_tables with the inet family, counters and reject; on a "
                    "host that forwards packets, also nft_ct and the bridge family.");
    if (err != NULL)
        err->code = STATUS_UNSUPPORTED;
    return STATUS_UNSUPPORTED;
}

static int port_to_probe(const struct partition *partition, const struct partition_peer *peer)
{
    if (partition->port != 0)
        return partition->port;
    if (peer->probe_port.known)
        return peer->probe_port.value;
    if (ssh_hops_include(&partition->ssh, partition->address, peer->address,
                         partition->control_port))
        return partition->database_port;
    return peer->dcs_host && partition->dcs_port.value > 0 ? partition->dcs_port.value
                                                           : partition->control_port;
}

/* A container calls the service that it would use, and its own node by the host's address. */
static struct tcp_probe probe_of(const struct partition *partition,
                                 const struct partition_peer *peer, pid_t network)
{
    struct tcp_probe probe = {
        .address = peer->address, .port = port_to_probe(partition, peer), .network = network};

    if (network != 0 && peer->local && partition->address != NULL)
        probe.address = partition->address;
    if (network != 0 && partition->port == 0 && !peer->dcs_host && partition->database_port > 0)
        probe.port = partition->database_port;
    return probe;
}

/* One probe for each peer: the host's, unless that of a container connected. */
static enum status probe_peers(struct arena *arena, const struct partition *partition,
                               struct networks networks, struct tcp_probe **ret_probes,
                               struct error *err)
{
    size_t peers = partition->peers.count, count = peers * networks.count;
    struct tcp_probe *probes = arena_array(arena, count, sizeof *probes);

    for (size_t i = 0; i < count; i++)
        probes[i] =
            probe_of(partition, &partition->peers.items[i % peers], networks.items[i / peers]);
    *ret_probes = probes;
    TRY(tcp_probe_all(probes, count, PROBE_MS, err));
    for (size_t i = peers; i < count; i++)
        if (probes[i].outcome == TCP_CONNECTED)
            probes[i % peers] = probes[i];
    return STATUS_OK;
}

/* The database's port comes first, because sshd logs a connection without a login. */
static enum status find_other_port(const struct fault_context *context,
                                   const struct partition *partition, struct partition_peer *peer,
                                   struct error *err)
{
    const int ports[] = {partition->database_port, context_ssh_port(context, peer->name)};
    enum tcp_outcome outcome = TCP_SILENT;

    for (size_t i = 0; i < 2 && !tcp_answered(outcome); i++) {
        if (ports[i] == 0 ||
            ssh_hops_include(&partition->ssh, partition->address, peer->address, ports[i]))
            continue;
        TRY(tcp_probe(peer->address, ports[i], PROBE_MS, &outcome, err));
        if (tcp_answered(outcome))
            peer->probe_port = (struct opt_int) KNOWN(ports[i]);
    }
    return STATUS_OK;
}

/* If only incoming packets are cut, a probe moves a counter only when the peer answers it. */
static enum status choose_probe_ports(const struct fault_context *context,
                                      struct partition *partition, struct error *err)
{
    struct tcp_probe *probes = NULL;

    TRY(probe_peers(context->arena, partition, OWN_NETWORK, &probes, err));
    for (size_t i = 0; i < partition->peers.count; i++) {
        struct partition_peer *peer = &partition->peers.items[i];

        if (!peer->local && !peer->dcs_host && !tcp_answered(probes[i].outcome))
            TRY(find_other_port(context, partition, peer, err));
    }
    return STATUS_OK;
}

enum status partition_probe_ports(const struct fault_context *context, struct partition *partition,
                                  struct error *err)
{
    struct tcp_probe *probes = NULL;
    struct tcp_table sockets = {0};
    enum tcp_outcome published = TCP_SILENT; /* such a port needs no socket on the host */
    bool here = false, there = false;

    TRY(check_record(partition, err));
    if (partition->port == 0 && !partition_cuts(partition, false))
        return choose_probe_ports(context, partition, err);
    if (partition->port == 0)
        return STATUS_OK;
    TRY(probe_peers(context->arena, partition, OWN_NETWORK, &probes, err));
    TRY(tcp_table_read(context->arena, &sockets, err));
    for (size_t i = 0; i < partition->peers.count; i++)
        there = there || probes[i].outcome == TCP_CONNECTED;
    for (size_t i = 0; i < sockets.count; i++)
        here =
            here || (sockets.items[i].listening && sockets.items[i].local_port == partition->port);
    if (!here && partition->bridges != NULL && partition->address != NULL)
        TRY(tcp_probe(partition->address, partition->port, PROBE_MS, &published, err));
    partition->served_here = (struct opt_flag) KNOWN(here || published == TCP_CONNECTED);
    partition->served_there = (struct opt_flag) KNOWN(there);
    return STATUS_OK;
}

/* --- inject and undo ------------------------------------------------------------------------- */

enum status partition_inject(const struct fault_context *context, const struct undo_record *record,
                             struct error *err)
{
    OWNED_BUFFER struct buffer script = BUFFER(SCRIPT_MAX);

    TRY(write_script(&record->partition, &script, err));
    TRY(nft_apply(buffer_text(&script), context->deadline_ns, err));
    KILL_POINT("inside-inject"); /* one transaction: there is no half of it */
    return STATUS_OK;
}

enum status partition_undo(const struct fault_context *context, const struct undo_record *record,
                           struct error *err)
{
    OWNED_BUFFER struct buffer script = BUFFER(SCRIPT_MAX);
    const char *table = record->partition.table;

    TRY(nft_check_name(table, err));
    nft_write_removal(table, &script);
    virtual_ip_write_removal(table, record->partition.virtual_ip, &script);
    bridges_write_removal(&record->partition, &script);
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
    return outcome == TCP_CONNECTED || (outcome == TCP_REFUSED && !partition_rejects(partition));
}

static int64_t packets_of(const struct partition *partition, const json_t *objects, size_t index)
{
    char counter[32];
    int64_t packets = 0, one = 0;

    if (partition_cuts(partition, true)) {
        snprintf(counter, sizeof counter, "in_%zu", index);
        one = nft_packets(objects, counter);
        packets += one > 0 ? one : 0;
    }
    if (partition_cuts(partition, false)) {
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

    for (size_t i = 0; i < partition->peers.count; i++) {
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
    if (tally->cut == partition->peers.count)
        return whole ? EFFECT_ACTIVE : EFFECT_PARTIAL;
    if (tally->cut > 0)
        return EFFECT_PARTIAL;
    return tally->open > 0 ? EFFECT_ABSENT : EFFECT_UNKNOWN;
}

static bool cuts_nothing(const struct partition *partition, struct observation *observation)
{
    if (partition->port == 0 || partition->served_here.value || partition->served_there.value)
        return false;
    observation_set(observation, EFFECT_ABSENT, NULL,
                    "the rule would match nothing: port %d is served neither by %s nor by a peer",
                    (int) partition->port, partition->node);
    return true;
}

static const char *scope_of(const struct partition *partition)
{
    if (partition->everybody || partition->dcs_link != NULL)
        return "";
    if (partition->any_dcs)
        return "; for hosts outside the topology only the DCS port is cut";
    EACH (peer, partition->peers)
        if (peer->dcs_host)
            return "; hosts outside the topology are not cut, except its DCS hosts";
    return "; hosts outside the topology are not cut";
}

static void describe(const struct partition *partition, const struct tcp_probe *probes,
                     const json_t *objects, struct observation *observation)
{
    struct tally tally = count_peers(partition, probes, objects);
    size_t rules = nft_count(objects, "rule"), expected = rules_expected(partition);
    json_t *numbers =
        json_pack("{s:I, s:I, s:I, s:I, s:I, s:I}", "peers", (json_int_t) partition->peers.count,
                  "cut", (json_int_t) tally.cut, "open", (json_int_t) tally.open, "packets",
                  (json_int_t) tally.packets, "rules", (json_int_t) rules, "rules_expected",
                  (json_int_t) expected);
    json_t *connects = json_object();
    const char *remark = scope_of(partition);

    for (size_t i = 0; i < partition->peers.count; i++) {
        json_object_set_new(connects, partition->peers.items[i].name,
                            json_string(tcp_outcome_name(probes[i].outcome)));
        if (probes[i].network != 0)
            remark = "; a container's traffic bypasses the rules";
    }
    json_object_set_new(numbers, "connects", connects);
    observation_set(observation, judge(partition, &tally, rules == expected), numbers,
                    "%zu of %zu peers are cut off, %zu still answer, %lld packets matched, %zu of "
                    "%zu rules in place%s",
                    tally.cut, partition->peers.count, tally.open, (long long) tally.packets, rules,
                    expected, remark);
}

enum status partition_observe(const struct fault_context *context, const struct undo_record *record,
                              struct observation *ret_observation, struct error *err)
{
    OWNED_JSON json_t *before = NULL, *after = NULL;
    const struct partition *partition = &record->partition;
    struct tcp_probe *probes = NULL;

    TRY(check_record(partition, err));
    enum status status = nft_list(partition->table, context->deadline_ns, &before, err);
    if (status == STATUS_NOT_FOUND) {
        observation_set(ret_observation, EFFECT_ABSENT, NULL, "table inet %s does not exist",
                        partition->table);
        return STATUS_OK;
    }
    if (status != STATUS_OK || cuts_nothing(partition, ret_observation))
        return status;
    struct networks networks =
        networks_find(context->arena, context->ha.process, context->data_directory);
    TRY(probe_peers(context->arena, partition, networks, &probes, err));
    TRY(nft_list(partition->table, context->deadline_ns, &after, err));
    describe(partition, probes, after, ret_observation);
    if (partition->dcs_link != NULL)
        TRY(dcs_link_observe(partition, networks, ret_observation, err));
    return STATUS_OK;
}

/* --- witness --------------------------------------------------------------------------------- */

static bool is_peer(const struct partition *partition, const char *node)
{
    for (size_t i = 0; i < partition->peers.count; i++)
        if (strcmp(partition->peers.items[i].name, node) == 0)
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
        return partition->served_here.value ? partition->port : 0;
    if (partition->witness_port.known)
        return partition->witness_port.value;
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

static bool is_exempt(const struct fault_context *context, const struct partition *partition,
                      int port)
{
    const char *own = context_address(context, context->node);

    return own != NULL && ssh_hops_include(&partition->ssh, own, partition->address, port);
}

/* Packets to a service may take another path than those to the agent, so each one is called. */
static enum status call_target(const struct fault_context *context,
                               const struct partition *partition, int port,
                               struct observation *ret_observation, struct error *err)
{
    const int services[] = {partition->database_port, partition->dcs_port.value,
                            context->ha.api.port,
                            context->database != NULL ? context->database->endpoint_port : 0};
    enum { SERVICES = countof(services) };
    struct tcp_probe probes[1 + SERVICES] = {{.address = partition->address, .port = port}};
    size_t count = 1;

    for (size_t i = 0; i < SERVICES && partition->port == 0; i++)
        if (services[i] > 0 && services[i] != port && !is_exempt(context, partition, services[i]))
            probes[count++] =
                (struct tcp_probe){.address = partition->address, .port = services[i]};
    TRY(tcp_probe_all(probes, count, PROBE_MS, err));
    enum tcp_outcome outcome = probes[0].outcome;
    for (size_t i = 1; i < count && outcome != TCP_CONNECTED; i++) {
        if (probes[i].outcome == TCP_CONNECTED) {
            outcome = TCP_CONNECTED;
            port = probes[i].port;
        }
    }
    observation_set(ret_observation, judge_call(partition, port, outcome),
                    json_pack("{s:s}", "connect", tcp_outcome_name(outcome)),
                    "connect from %s to %s port %d: %s", context->node, partition->address, port,
                    tcp_outcome_name(outcome));
    return STATUS_OK;
}

enum status partition_witness(const struct fault_context *context, const struct undo_record *record,
                              struct observation *ret_observation, struct error *err)
{
    const struct partition *partition = &record->partition;

    TRY(check_record(partition, err));
    if (cuts_nothing(partition, ret_observation))
        return STATUS_OK;
    int port = port_to_call(context, partition);
    if (is_peer(partition, context->node) && port > 0 && partition->address != NULL &&
        !is_exempt(context, partition, port))
        return call_target(context, partition, port, ret_observation, err);
    observation_set(ret_observation, EFFECT_UNKNOWN, NULL,
                    "%s cannot observe the partition: it is not a peer of %s, or there is no port "
                    "to connect to",
                    context->node, partition->node);
    return STATUS_OK;
}
