/* SPDX-License-Identifier: MIT */
/* The workload's writes are answered as soon as in the baseline, by their p99. */
#include "lib/base/clock.h"
#include "orchestrator/checks/against_baseline.h"

static struct estimate of(const struct service *service)
{
    return service->p99_ns;
}

static enum status evaluate(struct analysis *analysis, struct values params,
                            struct check_result *result, struct error *)
{
    static const struct baseline_measure measure = {.check = "latency",
                                                    .promised = against_promised_p99,
                                                    .name = "p99 ",
                                                    .unit = "ms",
                                                    .scale = (double) NS_PER_MS,
                                                    .digits = 1,
                                                    .more_is_worse = true,
                                                    .least_writes = SERVICE_LEAST,
                                                    .of = of};

    against_baseline(&measure, analysis, params, result);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "after",
     .type = PARAM_PERCENTAGE,
     .fallback = "200%",
     .minimum = 1,
     .maximum = 1000000,
     .help = "highest p99 after the recovery, as a percentage of the baseline"},
    {.name = "during",
     .type = PARAM_PERCENTAGE,
     .minimum = 1,
     .maximum = 1000000,
     .help = "highest p99 while a fault is active; by default it is only reported"},
    {.name = NULL},
};

const struct check check_latency = {
    .name = "latency",
    .summary = "commit latency returns to the level of the baseline",
    .method = "Latency runs from the scheduled start of each write to its acknowledgment. Its p99 "
              "after the faults is compared with that of the baseline.",
    .counts = "when the scenario names it, or the topology promises a p99",
    .details = "The last 10 s of the load count. They and the baseline each need 100 writes.",
    .advice =
        "See in the report whether the latency was still falling. If so, raise recovery.settle.",
    .negative_control =
        "tests/calibration/test_calibration_state.c: writes that stay late after the recovery",
    .params = params,
    .of_faults = true,
    .by_name = true,
    .limitation = "Only the workload's acknowledged writes are measured. Failed writes show in the "
                  "throughput check.",
    .example = "after=200%",
    .needs = CHECK_NEEDS_LONG_LOAD,
    .evaluate = evaluate,
};
