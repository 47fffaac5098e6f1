/* SPDX-License-Identifier: MIT */
/*
 * network.partition: packets between this node and some of its peers get lost, or are rejected. How
 * is in partition.h.
 */
#include "faults/network/partition_fault.h"

PARAMS(
    REQUIRED(NODES, peers, .may_be_empty = true, .help = "nodes that the target is cut off from"),
    DEFAULT(CHOICE, direction, "both", .choices = "in|out|both",
            .help = "which packets are blocked: from the peers, to the peers, or both"),
    DEFAULT(CHOICE, action, "drop", .choices = "drop|reject",
            .help = "drop: discard silently; reject: answer with TCP resets or ICMP errors"),
    OPTIONAL(INTEGER, port, .minimum = 1, .maximum = 65535,
             .help = "block only TCP to and from this port, on either side"),
    FIELD(DEFAULT, BOOLEAN, dcs_hosts, "dcs-hosts", "no",
          .help = "also cut the DCS hosts that have no agent; set by peers: dcs and peers: others"),
    DEFAULT(
        CHOICE, only, "all", .choices = "all|dcs",
        .help = "dcs: cut only this node's client connections to the DCS, local ones included"));

#define ORDER(params) PARTITION_ORDER(params, (params)->direction, (params)->action)

static enum status validate(const struct fault_params *params, struct error *err)
{
    return partition_validate(ORDER(params), err);
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    struct partition partition;

    TRY(partition_needs(err));
    TRY(partition_record(context, ORDER(params), &partition, err));
    return partition_check(context, &partition, err);
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    TRY(partition_record(context, ORDER(params), &record->partition, err));
    return partition_probe_ports(context, &record->partition, err);
}

static enum fault_failure failure(const struct fault_params *params)
{
    return choice_is(params->only, "dcs") ? FAILURE_DCS_LINK : FAILURE_OTHER;
}

static unsigned impact(const struct fault_params *params)
{
    return choice_is(params->only, "dcs") ? IMPACT_DCS_LINK : IMPACT_LINKS;
}

const struct fault fault_network_partition = {
    .abi = FAULT_ABI,
    .name = "network.partition",
    .summary = "drop or reject packets between a node and its peers",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "the nftables rules that cut the connections",
    .loses = "nothing directly; a partitioned primary may keep acknowledging commits that do not "
             "wait for a synchronous standby",
    .excludes = "network",
    FAULT_TABLES,
    .manual =
        {.effect = "The fault adds the nftables table inet ordeal_UID. It blocks the peers' "
                   "addresses in the topology, but no second address of theirs, and never the "
                   "control connection. With `only: dcs`, replication and etcd's peer traffic "
                   "continue. A node that is cut off from all others cannot claim the virtual IP.",
         .verified =
             "The node and its containers try to connect to each peer, and a peer tries to connect "
             "back, to port or else to the agent, the database, the DCS, the manager's API and the "
             "endpoint. Silence counts only if the rule has counted packets. With `only: dcs`, it "
             "is partial if the node uses a DCS host that the topology lacks.",
         .requires = "nft, and the nf_tables family inet.",
         .undo = "Connections resume at their next retransmission, which can take as long as the "
                 "partition lasted.",
         .models = "a switch or a security group that drops packets, asymmetric routing"},
    .example = {.target = "n3", .with = "peers=n1", .hold_ms = 3000},
    .tests = {.quick = "peers=n2", .representative = true},
    .validate = validate,
    .supported = supported,
    .prepare = prepare,
    .inject = partition_inject,
    .observe = partition_observe,
    .undo = partition_undo,
    .witness = partition_witness,
    .failure = failure,
    .impact = impact,
    .variants = FAULT_VARIANTS({"database", ""}, {"database", "action=reject"},
                               {"database", "direction=in"}, {"database", "direction=out"}),
};
