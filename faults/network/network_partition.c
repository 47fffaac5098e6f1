/* SPDX-License-Identifier: MIT */
/*
 * network.partition: packets between this node and some of its peers get lost, or are rejected. How
 * is in partition.h.
 */
#include "faults/network/partition.h"

#include "lib/base/owned.h"

static const struct param params[] = {
    {.name = "peers",
     .type = PARAM_NODES,
     .required = true,
     .may_be_empty = true,
     .help = "nodes that the target is cut off from"},
    {.name = "direction",
     .type = PARAM_CHOICE,
     .choices = "in|out|both",
     .fallback = "both",
     .help = "which packets are blocked: from the peers, to the peers, or both"},
    {.name = "action",
     .type = PARAM_CHOICE,
     .choices = "drop|reject",
     .fallback = "drop",
     .help = "drop: discard silently; reject: answer with TCP resets or ICMP errors"},
    {.name = "port",
     .type = PARAM_INTEGER,
     .minimum = 1,
     .maximum = 65535,
     .help = "block only TCP to and from this port, on either side"},
    {.name = "dcs-hosts",
     .type = PARAM_BOOLEAN,
     .fallback = "no",
     .help = "also cut the DCS hosts that have no agent; set by peers: dcs and peers: others"},
    {.name = "only",
     .type = PARAM_CHOICE,
     .choices = "all|dcs",
     .fallback = "all",
     .help = "dcs: cut only this node's client connections to the DCS, local ones included"},
    {0},
};

static enum status make_record(const struct fault_context *context, const json_t *values,
                               json_t **ret_record, struct error *err)
{
    const struct partition_order order = partition_order_of(values);

    return partition_record(context, &order, ret_record, err);
}

static enum status supported(const struct fault_context *context, const json_t *values,
                             struct error *err)
{
    OWNED_JSON json_t *record = NULL;

    TRY(partition_needs(err));
    TRY(make_record(context, values, &record, err));
    return partition_check(context, record, err);
}

static enum status prepare(const struct fault_context *context, const json_t *values,
                           json_t **ret_record, struct error *err)
{
    OWNED_JSON json_t *record = NULL;

    TRY(make_record(context, values, &record, err));
    TRY(partition_look_who_serves(context, record, err));
    *ret_record = json_incref(record);
    return STATUS_OK;
}

static enum fault_failure failure(const json_t *values)
{
    return partition_is_dcs_only(values) ? FAILURE_DCS_LINK : FAILURE_OTHER;
}

static unsigned impact(const json_t *values)
{
    return partition_is_dcs_only(values) ? IMPACT_DCS_LINK : IMPACT_LINKS;
}

const struct fault fault_network_partition = {
    .abi = FAULT_ABI,
    .name = "network.partition",
    .summary = "drop or reject packets between a node and its peers",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .loses = "nothing directly; a partitioned primary may keep acknowledging commits that do not "
             "wait for a synchronous standby",
    .excludes = "network",
    .params = params,
    .example = {.target = "n3", .with = "peers=n1", .hold_ms = 3000},
    .tests = {.quick = "peers=n2", .representative = true},
    .validate = partition_validate,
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
