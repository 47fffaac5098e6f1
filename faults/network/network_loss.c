/* SPDX-License-Identifier: MIT */
/* network.loss: drop a share of the packets that a node sends to its peers. How is in impairment.h.
 */
#include "faults/network/impairment.h"
#include "faults/network/partition.h"

static const struct param params[] = {
    {.name = "loss",
     .type = PARAM_PERCENTAGE,
     .required = true,
     .maximum = 100,
     .help = "probability that a packet is dropped"},
    IMPAIRMENT_SELECTION("drop"),
    {0},
};

static const struct fault_metric totals[] = {
    {.key = "packets", .label = "packets", .unit = "", .scale = 1},
    {.key = "dropped", .label = "dropped", .unit = "", .scale = 1},
    {.key = "loss_percent", .label = "measured loss", .unit = "%", .scale = 1, .decimals = 2},
    {0},
};

static const struct fault_metrics metrics = {.params = (const char *const[]){"loss", NULL},
                                             .totals = totals};

static enum status validate(const json_t *values, struct error *err)
{
    if (json_number_value(json_object_get(values, "loss")) <= 0)
        return error_set(err, STATUS_INVALID, "loss must be greater than 0%%");
    return partition_validate(values, err);
}

static unsigned impact(const json_t *values)
{
    if (json_number_value(json_object_get(values, "loss")) < 100)
        return 0;
    return partition_is_dcs_only(values) ? IMPACT_DCS_LINK : IMPACT_LINKS;
}

static enum fault_failure failure(const json_t *values)
{
    return impact(values) == IMPACT_DCS_LINK ? FAILURE_DCS_LINK : FAILURE_OTHER;
}

const struct fault fault_network_loss = {
    .abi = FAULT_ABI,
    .name = "network.loss",
    .summary = "drop a share of the packets that a node sends to its peers",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .loses = "nothing directly; standbys may fall behind, and an HA manager may mistake the node "
             "for a failed one",
    .excludes = "network-loss",
    .params = params,
    .limitation =
        "only packets that the target sends are dropped, each independently and not in bursts",
    .metrics = &metrics,
    .example = {.target = "n1", .with = "peers=n3 loss=20%", .hold_ms = 5000},
    .tests = {.quick = "peers=n2 loss=90%"},
    .needs = NEEDS_WRITE_LOAD,
    .validate = validate,
    .supported = impairment_supported,
    .prepare = impairment_prepare,
    .inject = impairment_inject,
    .observe = impairment_observe,
    .undo = impairment_undo,
    .settle_ms = IMPAIRMENT_SETTLE_MS,
    .failure = failure,
    .impact = impact,
    .variants = FAULT_VARIANTS({"database", "loss=10%"}),
};
