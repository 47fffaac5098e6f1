/* SPDX-License-Identifier: MIT */
/* network.loss: drop a share of the packets that a node sends to its peers. How is in impairment.h.
 */
#include "faults/network/impairment.h"
#include "faults/network/partition.h"

PARAM_TABLE(REQUIRED(PERCENTAGE, loss, .maximum = 100,
                     .help = "probability that a packet is dropped"),
            IMPAIRMENT_SELECTION("drop"));

static const struct fault_metric totals[] = {
    {.key = "packets", .label = "packets", .unit = "", .scale = 1},
    {.key = "dropped", .label = "dropped", .unit = "", .scale = 1},
    {.key = "loss_percent", .label = "measured loss", .unit = "%", .scale = 1, .decimals = 2},
    {0},
};

static const struct fault_metrics metrics = {.params = (const char *const[]){"loss", NULL},
                                             .totals = totals};

static enum status validate(const struct fault_params *params, struct error *err)
{
    if (params->loss <= 0)
        return error_set(err, STATUS_INVALID, "loss must be greater than 0%%");
    return impairment_validate(params, err);
}

static unsigned impact(const struct fault_params *params)
{
    if (params->loss < 100)
        return 0;
    return choice_is(params->only, "dcs") ? IMPACT_DCS_LINK : IMPACT_LINKS;
}

static enum fault_failure failure(const struct fault_params *params)
{
    return impact(params) == IMPACT_DCS_LINK ? FAILURE_DCS_LINK : FAILURE_OTHER;
}

const struct fault fault_network_loss = {
    .abi = FAULT_ABI,
    .name = "network.loss",
    .summary = "drop a share of the packets that a node sends to its peers",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "its nftables table, and a netem queue or the process ordeal-queue",
    .loses = "nothing directly; standbys may fall behind, and an HA manager may mistake the node "
             "for a failed one",
    .excludes = "network-loss",
    FAULT_TABLES,
    .params_key = "asked",
    .limitation =
        "only packets that the target sends are dropped, each independently and not in bursts",
    .metrics = &metrics,
    .manual = {.effect = "TCP retransmits, which stalls a quiet connection for 200 ms or more.",
               .verified =
                   "It is active when it has dropped a packet. At 1%, allow about 500 packets.",
               .models = "a damaged cable, an overloaded switch"},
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
