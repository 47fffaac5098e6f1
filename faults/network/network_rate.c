/* SPDX-License-Identifier: MIT */
/* network.rate: limit the bandwidth from a node to its peers. How is in impairment.h. */
#include "faults/network/impairment.h"
#include "faults/network/partition.h"

PARAM_TABLE(REQUIRED(THROUGHPUT, rate, .minimum = 1000, .maximum = INT64_C(1) << 37,
                     .help = "bandwidth for all peers together, such as 10Mbit/s or 1MB/s"),
            IMPAIRMENT_SELECTION("limit"));

static const struct fault_metric totals[] = {
    {.key = "packets", .label = "packets", .unit = "", .scale = 1},
    {.key = "dropped", .label = "dropped", .unit = "", .scale = 1},
    {.key = "bytes_per_second",
     .label = "mean throughput",
     .unit = "MiB/s",
     .scale = METRIC_MIB,
     .decimals = 3},
    {0},
};

static const struct fault_metrics metrics = {.params = (const char *const[]){"rate", NULL},
                                             .totals = totals};

const struct fault fault_network_rate = {
    .abi = FAULT_ABI,
    .name = "network.rate",
    .summary = "limit the bandwidth from a node to its peers",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "its nftables table, and a netem queue or the process ordeal-queue",
    .loses = "nothing directly; standbys may fall behind, and an HA manager may mistake the node "
             "for a failed one",
    .excludes = "network-rate",
    FAULT_TABLES,
    .params_key = "asked",
    .limitation = "only packets that the target sends are limited, in one queue for all peers and "
                  "connections",
    .metrics = &metrics,
    .manual = {.effect =
                   "Packets wait in one queue with room for 200 ms, and further ones are dropped.",
               .verified = "It is active when a packet has passed. If the reported throughput is "
                           "far below the rate, the limit changed little.",
               .models = "a link that negotiated a lower speed, a bandwidth quota"},
    .example = {.target = "n1", .with = "peers=n3 rate=1Mbit/s", .hold_ms = 3000},
    .tests = {.quick = "peers=n2 rate=1Mbit/s"},
    .needs = NEEDS_WRITE_LOAD,
    .validate = impairment_validate,
    .supported = impairment_supported,
    .prepare = impairment_prepare,
    .inject = impairment_inject,
    .observe = impairment_observe,
    .undo = impairment_undo,
    .settle_ms = IMPAIRMENT_SETTLE_MS,
    .variants = FAULT_VARIANTS({"database", "rate=1Mbit/s"}),
};
