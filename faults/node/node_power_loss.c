/* SPDX-License-Identifier: MIT */
/*
 * node.power-loss: node.crash, and what was not flushed to the node's disks is lost, too. The power
 * driver's word "cut". What the kernel had written back by itself stays; how near the rest comes to
 * a real loss of power (a volatile cache, torn sectors) depends on the driver.
 */
#include "faults/common/needs.h"
#include "faults/node/power_off.h"

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    return power_off_prepare(context, params, "cut", record, err);
}

static unsigned causes(const struct fault_params *, const json_t *)
{
    return CAUSES_POWER_LOSS;
}

const struct fault fault_node_power_loss = {
    .abi = FAULT_ABI,
    .name = "node.power-loss",
    .summary = "cut a node's power, discarding all writes that were not flushed to disk",
    .executor = EXECUTE_POWER,
    .holds = true,
    .reversible = false,
    .restores = "power on, then rejoin through the HA manager",
    .leaves = "a node that is powered off",
    .loses = "all sessions of the node, their transactions in flight, and all writes that were not "
             "flushed to disk",
    .cost = COST_MEMBER_COPY,
    .paths = PATHS_ALL,
    .application_data = "a power driver that stops a cloud instance erases its local drives",
    .excludes = "power",
    FAULT_TABLES,
    .limitation = "data that the kernel had written back survives the power loss; volatile device "
                  "caches, missing flush commands and torn sectors are not modeled unless the "
                  "power driver cuts real power",
    .manual = {.effect = "This is node.crash with the power driver's command cut. Commits that "
                         "were acknowledged with fsync = off, or by a drive that ignores flushes, "
                         "are lost. To cut several nodes at once, use `mode: all` or a zone.",
               .verified = "As for node.crash. The loss of unflushed pages cannot be observed.",
               .models = "a power failure in a rack or a zone"},
    .example = {.target = "n3", .hold_ms = 3000},
    .needs = NEEDS_POWER_DRIVER,
    .destroys = DESTROYS_NODE,
    .supported = power_cut_supported,
    .prepare = prepare,
    .inject = power_off_inject,
    .observe = power_off_observe,
    .undo = power_off_undo,
    .witness = power_off_witness,
    .failure = failure_of_node,
    .causes = causes,
    .variants = FAULT_VARIANTS({"database", ""}),
};
