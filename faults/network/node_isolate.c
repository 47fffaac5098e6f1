/* SPDX-License-Identifier: MIT */
/*
 * node.isolate: the node lives and sees nobody, and nobody sees it. Only the loopback and the
 * control connection are left. The rules are those of network.partition (partition.h) for all
 * peers, and one more for who is no node of the topology: its archive, its name server, its
 * operators.
 */
#include "faults/common/needs.h"
#include "faults/network/partition.h"

#include "lib/base/owned.h"

static const struct param params[] = {{0}};

static enum status make_record(const struct fault_context *context, json_t **ret_record,
                               struct error *err)
{
    const struct partition_order everybody = {
        .everybody = true, .direction = "both", .action = "drop"};

    return partition_record(context, &everybody, ret_record, err);
}

static enum status supported(const struct fault_context *context, const json_t *values,
                             struct error *err)
{
    OWNED_JSON json_t *record = NULL;

    (void) values;
    TRY(partition_needs(err));
    TRY(make_record(context, &record, err));
    return partition_check(context, record, err);
}

static enum status prepare(const struct fault_context *context, const json_t *values,
                           json_t **ret_record, struct error *err)
{
    (void) values;
    return make_record(context, ret_record, err);
}

static unsigned impact(const json_t *values)
{
    (void) values;
    return IMPACT_LINKS;
}

const struct fault fault_node_isolate = {
    .abi = FAULT_ABI,
    .name = "node.isolate",
    .summary = "cut a running node off from the whole network",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .loses = "nothing directly; an isolated primary may keep acknowledging commits of local "
             "sessions that do not wait for a synchronous standby",
    .excludes = "network",
    .params = params,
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
