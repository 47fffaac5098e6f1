/* SPDX-License-Identifier: MIT */
/*
 * node.crash: everything on a node ends at once, and nobody is told. The power driver's word "off":
 * what was written is on the disks afterwards, flushed or not.
 */
#include "faults/common/needs.h"
#include "faults/node/power_off.h"

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    return power_off_prepare(context, params, "off", record, err);
}

const struct fault fault_node_crash = {
    .abi = FAULT_ABI,
    .name = "node.crash",
    .summary = "power off a node abruptly through the topology's power driver",
    .executor = EXECUTE_POWER,
    .holds = true,
    .reversible = false,
    .restores = "power on, then rejoin through the HA manager",
    .leaves = "a node that is powered off",
    .loses = "all sessions of the node and their transactions in flight",
    .cost = COST_MEMBER_COPY,
    .paths = PATHS_DATA,
    .application_data = "a power driver that stops a cloud instance erases its local drives",
    .excludes = "power",
    FAULT_TABLES,
    .limitation =
        "a crash keeps writes that were not flushed to disk; node.power-loss discards them",
    .manual = {.effect =
                   "No FIN or RST is sent, so clients and standbys wait for their own timeouts.",
               .verified =
                   "It is active when the ports of the agent and of the database are silent.",
               .requires = "The node with the role power cannot be the target.",
               .undo = "That node's guardian powers the target on, and waits for its boot.",
               .models = "a hypervisor's failure, a kernel panic, a terminated instance"},
    .example = {.target = "n3", .hold_ms = 3000},
    .needs = NEEDS_POWER_DRIVER,
    .destroys = DESTROYS_NODE,
    .tests = {.representative = true},
    .supported = power_off_supported,
    .prepare = prepare,
    .inject = power_off_inject,
    .observe = power_off_observe,
    .undo = power_off_undo,
    .witness = power_off_witness,
    .failure = failure_of_node,
    .variants = FAULT_VARIANTS({"database", ""}, {"dcs", ""}),
};
