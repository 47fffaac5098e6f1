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
#include "faults/network/partition_fault.h"
#include "faults/network/ssh_hops.h"
#include "faults/network/virtual_ip.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/array.h"

enum { PROBE_MS = 300, SCRIPT_MAX = 256 * 1024, PRIORITY = -450 };

static const struct partition_chain dropping = {
    .hook = "output", .verdict = "drop", .priority = PRIORITY};

static bool cuts_in(const struct partition *partition)
{
    return !choice_is(partition->direction, "out");
}

static bool cuts_out(const struct partition *partition)
{
    return !choice_is(partition->direction, "in");
}

static bool rejects(const struct partition *partition)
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
    return ssh_hops_check(&partition->ssh, err);
}

/* --- the ruleset ----------------------------------------------------------------------------- */

static void write_verdict(const struct partition *partition, const char *verdict, const char *match,
                          const char *counter, struct buffer *script)
{
    if (!rejects(partition)) {
        buffer_printf(script, "%s counter name \"%s\" %s\n", match, counter, verdict);
        return;
    }
    buffer_printf(script, "%s meta l4proto tcp counter name \"%s\" reject with tcp reset\n", match,
                  counter);
    if (partition->port == 0)
        buffer_printf(script, "%s counter name \"%s\" reject with icmpx type admin-prohibited\n",
                      match, counter);
}

static void write_peer(const struct partition *partition, const char *verdict,
                       const struct partition_peer *peer, bool input, const char *counter,
                       struct buffer *script)
{
    /* first the peer as the server, which is all that a DCS link is; then this node */
    const char *const ends[] = {input ? "sport" : "dport", input ? "dport" : "sport"};
    char host[96], match[160];

    if (peer->local)
        snprintf(host, sizeof host, "%s \"lo\"", input ? "iif" : "oif");
    else
        snprintf(host, sizeof host, "%s %s %s", nft_family(peer->address),
                 input ? "saddr" : "daddr", peer->address);
    if (partition->port == 0) {
        write_verdict(partition, verdict, host, counter, script);
        return;
    }
    for (size_t i = 0; i < (partition->dcs_link != NULL ? 1U : 2U); i++) {
        snprintf(match, sizeof match, "%s tcp %s %d", host, ends[i], (int) partition->port);
        write_verdict(partition, verdict, match, counter, script);
    }
}

static void write_chain(const struct partition *partition, const struct partition_chain *chain,
                        bool input, struct buffer *script)
{
    const char *word = input ? "in" : "out", *side = input ? "saddr" : "daddr";
    char counter[32];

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
    if (rejects(partition) && input)
        buffer_printf(script, "iif \"lo\" %saccept\n",
                      partition->dcs_link != NULL ? "tcp flags & rst == rst " : "");
    if (rejects(partition) && !input)
        buffer_puts(script, "tcp flags & rst == rst accept\n"
                            "icmp type destination-unreachable accept\n"
                            "icmpv6 type destination-unreachable accept\n");
    if (partition->dcs_link != NULL)
        dcs_link_write_exemption(partition->port, input, script);
    for (size_t i = 0; i < partition->peers.count; i++) {
        snprintf(counter, sizeof counter, "%s_%zu", word, i);
        write_peer(partition, chain->verdict, &partition->peers.items[i], input, counter, script);
    }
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
    if (cuts_in(partition))
        write_counters(partition, "in", script);
    if (cuts_out(partition))
        write_counters(partition, "out", script);
    if (cuts_in(partition))
        write_chain(partition, chain, true, script);
    if (cuts_out(partition))
        write_chain(partition, chain, false, script);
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
    if (script->overflow)
        return error_set(err, STATUS_INVALID, "too many peers: the ruleset exceeds %d bytes",
                         SCRIPT_MAX);
    return STATUS_OK;
}

/* How many rules write_script() makes. */
static size_t rules_expected(const struct partition *partition)
{
    bool link = partition->dcs_link != NULL;
    size_t of_peer = !link && (partition->port != 0 || rejects(partition)) ? 2 : 1;
    size_t both = 2 + ssh_hops_rules(&partition->ssh) + partition->peers.count * of_peer +
                  (partition->everybody || link || partition->any_dcs ? 1 : 0);
    size_t incoming = both + (rejects(partition) ? 1 : 0) + (partition->hears_vrrp ? 1 : 0);
    size_t outgoing = both + (rejects(partition) ? 3 : 0);

    return (cuts_in(partition) ? incoming : 0) + (cuts_out(partition) ? outgoing : 0) +
           (link ? dcs_link_object_rules(partition->dcs_link) : 0);
}

/* --- the record, and what it needs -------------------------------------------------------------
 */

static void append_peer(const struct fault_context *context, struct partition *partition,
                        struct partition_peer peer)
{
    ARRAY_APPEND(context->arena, partition->peers.items, partition->peers.count, peer);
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
    TRY(needs_program("nft", "nftables", err));
    return needs_capability(CAP_NET_ADMIN, "CAP_NET_ADMIN", err);
}

enum status partition_check(const struct fault_context *context, const struct partition *partition,
                            struct error *err)
{
    OWNED_BUFFER struct buffer script = BUFFER(SCRIPT_MAX);

    TRY(write_script(partition, &script, err));
    if (nft_check(buffer_text(&script), context->deadline_ns, err) == STATUS_OK)
        return STATUS_OK;
    error_context(err, "this kernel rejects the ruleset");
    error_hint(err, "The kernel needs nf_tables with the inet family, counters and reject.");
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

static enum status probe_peers(struct arena *arena, const struct partition *partition,
                               struct tcp_probe **ret_probes, struct error *err)
{
    struct tcp_probe *probes = arena_array(arena, partition->peers.count, sizeof *probes);

    for (size_t i = 0; i < partition->peers.count; i++)
        probes[i] =
            (struct tcp_probe){.address = partition->peers.items[i].address,
                               .port = port_to_probe(partition, &partition->peers.items[i])};
    *ret_probes = probes;
    return tcp_probe_all(probes, partition->peers.count, PROBE_MS, err);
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

    TRY(probe_peers(context->arena, partition, &probes, err));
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
    bool here = false, there = false;

    TRY(check_record(partition, err));
    if (partition->port == 0 && !cuts_out(partition))
        return choose_probe_ports(context, partition, err);
    if (partition->port == 0)
        return STATUS_OK;
    TRY(probe_peers(context->arena, partition, &probes, err));
    TRY(tcp_table_read(context->arena, &sockets, err));
    for (size_t i = 0; i < partition->peers.count; i++)
        there = there || probes[i].outcome == TCP_CONNECTED;
    for (size_t i = 0; i < sockets.count; i++)
        here =
            here || (sockets.items[i].listening && sockets.items[i].local_port == partition->port);
    partition->served_here = (struct opt_flag) KNOWN(here);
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
    return outcome == TCP_CONNECTED || (outcome == TCP_REFUSED && !rejects(partition));
}

static int64_t packets_of(const struct partition *partition, const json_t *objects, size_t index)
{
    char counter[32];
    int64_t packets = 0, one = 0;

    if (cuts_in(partition)) {
        snprintf(counter, sizeof counter, "in_%zu", index);
        one = nft_packets(objects, counter);
        packets += one > 0 ? one : 0;
    }
    if (cuts_out(partition)) {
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

    for (size_t i = 0; i < partition->peers.count; i++)
        json_object_set_new(connects, partition->peers.items[i].name,
                            json_string(tcp_outcome_name(probes[i].outcome)));
    json_object_set_new(numbers, "connects", connects);
    observation_set(observation, judge(partition, &tally, rules == expected), numbers,
                    "%zu of %zu peers are cut off, %zu still answer, %lld packets matched, %zu of "
                    "%zu rules in place%s",
                    tally.cut, partition->peers.count, tally.open, (long long) tally.packets, rules,
                    expected, scope_of(partition));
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
    TRY(probe_peers(context->arena, partition, &probes, err));
    TRY(nft_list(partition->table, context->deadline_ns, &after, err));
    describe(partition, probes, after, ret_observation);
    if (partition->dcs_link != NULL)
        TRY(dcs_link_observe(partition, ret_observation, err));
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

enum status partition_witness(const struct fault_context *context, const struct undo_record *record,
                              struct observation *ret_observation, struct error *err)
{
    const struct partition *partition = &record->partition;

    TRY(check_record(partition, err));
    if (cuts_nothing(partition, ret_observation))
        return STATUS_OK;
    int port = port_to_call(context, partition);
    const char *own = context_address(context, context->node);
    if (is_peer(partition, context->node) && port > 0 && partition->address != NULL &&
        !(own != NULL && ssh_hops_include(&partition->ssh, own, partition->address, port)))
        return call_target(partition, port, context->node, ret_observation, err);
    observation_set(ret_observation, EFFECT_UNKNOWN, NULL,
                    "%s cannot observe the partition: it is not a peer of %s, or there is no port "
                    "to connect to",
                    context->node, partition->node);
    return STATUS_OK;
}
