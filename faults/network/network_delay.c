/* SPDX-License-Identifier: MIT */
/* network.delay: delay the packets that a node sends to its peers. How is in impairment.h. */
#include "faults/network/impairment.h"
#include "faults/network/partition.h"

PARAM_TABLE(REQUIRED(DURATION, delay, .minimum = 1, .maximum = 60000,
                     .help = "time by which each packet is delayed"),
            DEFAULT(DURATION, jitter, "0s", .maximum = 2000,
                    .help = "each delay is drawn evenly from delay - jitter to delay + jitter"),
            IMPAIRMENT_SELECTION("delay"));

static const struct fault_metric totals[] = {
    {.key = "packets", .label = "packets", .unit = "", .scale = 1},
    {.key = "delay_ms",
     .label = "measured delay",
     .unit = "ms",
     .scale = 1,
     .decimals = 1,
     .zero_is_unknown = true},
    {0},
};

static const struct fault_metrics metrics = {
    .params = (const char *const[]){"delay", "jitter", NULL}, .totals = totals};

static enum status validate(const struct fault_params *params, struct error *err)
{
    if (params->jitter > params->delay)
        return error_set(err, STATUS_INVALID, "jitter must not be greater than delay");
    return impairment_validate(params, err);
}

const struct fault fault_network_delay = {
    .abi = FAULT_ABI,
    .name = "network.delay",
    .summary = "delay the packets that a node sends to its peers",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "its nftables table, and a netem queue or the process ordeal-queue",
    .loses = "nothing directly; standbys may fall behind, and an HA manager may mistake the node "
             "for a failed one",
    .excludes = "network-delay",
    FAULT_TABLES,
    .params_key = "asked",
    .limitation =
        "only packets that the target sends are delayed, and jitter does not reorder them",
    .metrics = &metrics,
    .manual = {.effect = "The round trip grows by delay, which jitter must not exceed. On a busy "
                         "link, the mean delay approaches their sum.",
               .verified = "It is active when it has delayed a packet.",
               .models = "a standby in another region, a congested link, a slow DCS"},
    .example = {.target = "n1", .with = "peers=n3 delay=50ms jitter=5ms", .hold_ms = 3000},
    .tests = {.quick = "peers=n2 delay=20ms", .representative = true},
    .needs = NEEDS_WRITE_LOAD,
    .validate = validate,
    .supported = impairment_supported,
    .prepare = impairment_prepare,
    .inject = impairment_inject,
    .observe = impairment_observe,
    .undo = impairment_undo,
    .settle_ms = IMPAIRMENT_SETTLE_MS,
    .variants = FAULT_VARIANTS({"database", "delay=20ms jitter=5ms"}, {"database", "delay=200ms"}),
};
