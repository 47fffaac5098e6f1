/* SPDX-License-Identifier: MIT */
/*
 * node.isolate: the node lives and sees nobody, and nobody sees it. Only the loopback and the
 * control connection are left. The rules are those of network.partition (partition.h) for all
 * peers, and one more for who is no node of the topology: its archive, its name server, its
 * operators.
 */
#include "faults/common/needs.h"
#include "faults/network/partition_fault.h"

PARAMS();

static const struct partition_order everybody = {
    .everybody = true, .direction = "both", .action = "drop"};

static enum status supported(const struct fault_context *context, const struct fault_params *,
                             struct error *err)
{
    struct partition partition;

    TRY(partition_needs(err));
    TRY(partition_record(context, &everybody, &partition, err));
    return partition_check(context, &partition, err);
}

static enum status prepare(const struct fault_context *context, const struct fault_params *,
                           struct undo_record *record, struct error *err)
{
    return partition_record(context, &everybody, &record->partition, err);
}

static unsigned impact(const struct fault_params *)
{
    return IMPACT_LINKS;
}

const struct fault fault_node_isolate = {
    .abi = FAULT_ABI,
    .name = "node.isolate",
    .summary = "cut a running node off from the whole network",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "the nftables rules that isolate the node",
    .loses = "nothing directly; an isolated primary may keep acknowledging commits of local "
             "sessions that do not wait for a synchronous standby",
    .excludes = "network",
    FAULT_TABLES,
    .manual = {.effect =
                   "Every packet is dropped, also to the archive, name servers and administrators. "
                   "Only loopback and the control connection pass. A node with network storage "
                   "hangs meanwhile. Its containers reach only their host and each other.",
               .verified = "As for network.partition, with every node as a peer.",
               .requires = "As for network.partition.",
               .models = "a failed network card or switch port, a wrong security group"},
    .example = {.target = "n3", .hold_ms = 3000},
    .supported = supported,
    .prepare = prepare,
    .inject = partition_inject,
    .observe = partition_observe,
    .undo = partition_undo,
    .witness = partition_witness,
    .failure = failure_of_node,
    .impact = impact,
    .variants = FAULT_VARIANTS({"database", ""}, {"dcs", ""}),
};
