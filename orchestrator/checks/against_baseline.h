/* SPDX-License-Identifier: MIT */
/*
 * What the checks `latency` and `throughput` have in common: one measure of the workload's service,
 * at the end of the load and while faults hold, in percent of that of the baseline.
 *
 * The error of a p99 is its sampling error: the number of slower writes varies by its square root.
 * That of a rate is the standard error of the mean of 250 ms intervals. `during` runs from the
 * observed effect of a fault until its undo begins, and includes writes that were due then and
 * answered later; with only one-shot faults it is inconclusive.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_AGAINST_BASELINE_H
#define ORDEAL_ORCHESTRATOR_CHECKS_AGAINST_BASELINE_H

#include "orchestrator/analysis/outage/service.h"
#include "orchestrator/checks/against_promise.h"

struct baseline_measure {
    const char *check;
    void (*promised)(struct analysis *analysis, struct promise_findings *findings);
    const char *name;    /* of a value, for people, with a blank behind it, or "" */
    const char *unit;    /* of a value */
    double scale;        /* it is so much of the estimate's */
    int digits;          /* behind the point */
    bool more_is_worse;  /* a bound is the most, else the least */
    size_t least_writes; /* in some time, so that the estimate says something */
    struct estimate (*of)(const struct service *service);
};

/*
 * Parameters: percentages `after` and `during`, the latter only measured when absent. Under a
 * promise the check always counts, but these limits only if the scenario names it.
 */
void against_baseline(const struct baseline_measure *measure, struct analysis *analysis,
                      struct values params, struct check_result *result);

#endif
