/* SPDX-License-Identifier: MIT */
/* As many of the workload's writes are acknowledged a second as in the baseline. */
#include "orchestrator/checks/against_baseline.h"

static struct estimate of(const struct service *service)
{
    return service->rate;
}

static enum status evaluate(struct analysis *analysis, struct values params,
                            struct check_result *result, struct error *)
{
    static const struct baseline_measure measure = {.check = "throughput",
                                                    .promised = against_promised_rates,
                                                    .name = "",
                                                    .unit = "writes/s",
                                                    .scale = 1,
                                                    .of = of};

    against_baseline(&measure, analysis, params, result);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "after",
     .type = PARAM_PERCENTAGE,
     .fallback = "90%",
     .minimum = 1,
     .maximum = 1000000,
     .help = "lowest commit rate after the recovery, as a percentage of the baseline"},
    {.name = "during",
     .type = PARAM_PERCENTAGE,
     .minimum = 1,
     .maximum = 1000000,
     .help = "lowest commit rate while a fault is active; by default it is only reported"},
    {.name = NULL},
};

const struct check check_throughput = {
    .name = "throughput",
    .summary = "the commit rate returns to the level of the baseline",
    .method =
        "The rate of acknowledged writes after the faults is compared with that of the baseline.",
    .counts = "when the scenario names it, or the topology promises service or logins",
    .details = "Only with `rate: max` is this the cluster's capacity. The check also judges "
               "promise.logins: of a storm at that rate that overlaps no other fault, 90% must "
               "succeed. It is inconclusive if Ordeal's client could not attempt that many.",
    .advice = "Check whether all clients have reconnected, and whether the new primary is slower.",
    .negative_control =
        "tests/calibration/test_calibration_state.c: fewer writes than in the baseline",
    .params = params,
    .of_faults = true,
    .by_name = true,
    .limitation = "Capacity beyond the workload's rate is not measured.",
    .example = "after=90%",
    .evaluate = evaluate,
};
