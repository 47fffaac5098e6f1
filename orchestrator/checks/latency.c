/* SPDX-License-Identifier: MIT */
/* The workload's writes are answered as soon as in the baseline, by their p99. */
#include "lib/base/clock.h"
#include "orchestrator/checks/against_baseline.h"

static struct estimate of(const struct service *service)
{
    return service->p99_ns;
}

static enum status judge(const struct record *record, const json_t *params, struct arena *arena,
                         struct check_result *ret_result, struct error *err)
{
    static const struct baseline_measure measure = {.name = "p99 ",
                                                    .unit = "ms",
                                                    .scale = (double) NS_PER_MS,
                                                    .digits = 1,
                                                    .more_is_worse = true,
                                                    .least_writes = SERVICE_LEAST,
                                                    .of = of};

    (void) err;
    return against_baseline(&measure, record, params, arena, ret_result);
}

static const struct param params[] = {
    {.name = "after",
     .type = PARAM_PERCENTAGE,
     .fallback = "200%",
     .minimum = 1,
     .maximum = 1000000,
     .help = "of the baseline's p99 that it may be at the end, when every member is back"},
    {.name = "during",
     .type = PARAM_PERCENTAGE,
     .minimum = 1,
     .maximum = 1000000,
     .help = "of the baseline's p99 that it may be while a fault holds; only measured when absent"},
    {.name = NULL},
};

const struct check check_latency = {
    .name = "latency",
    .summary = "writes are answered as soon as before the faults",
    .negative_control =
        "tests/calibration/test_calibration_state.c: writes that stay late after the recovery",
    .params = params,
    .by_name = true,
    .judge = judge,
};
