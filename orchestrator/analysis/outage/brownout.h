/* SPDX-License-Identifier: MIT */
/*
 * The brownout: writes are answered, but fewer of them than before the fault, or later.
 *
 *     struct brownout brownout = brownout_measure(record, outage, &faults);
 *     brownout_judge(&brownout, max_ns, &wrong, &doubtful);
 *
 * A moment is normal when it belongs to 10 s with at least 90 % of the baseline's goodput and at
 * most twice its p99; `promise.service` replaces these two limits. The brownout is the time after
 * the first fault that is neither normal nor a gap in which nothing was answered. It is over when
 * the last such 10 s begin after the last fault, reach beyond the undo of those that hold, and end
 * less than 10 s before the load does.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_BROWNOUT_H
#define ORDEAL_ORCHESTRATOR_CHECKS_BROWNOUT_H

#include "orchestrator/analysis/outage/outage.h"

struct brownout {
    const char *unknown;   /* why there is nothing to compare with, or NULL */
    double rate;           /* of the baseline: acknowledged transactions of the workload a second */
    int64_t p99_ns;        /* of the baseline, from the scheduled start */
    bool ended;            /* it was seen to end */
    int64_t ns, error_ns;  /* its length; until it is seen to end what has passed for certain */
    struct interval range; /* in which that lies */
    int64_t stalled_ns;    /* of the workload's workers */
    int64_t load_ns;       /* how long the load went on after the last fault and the outage */
};

/* What 10 s of normal service have. */
struct normal_service {
    double rate;    /* at least */
    int64_t p99_ns; /* at most; INT64_MAX: any */
};

/* For a baseline with this rate and p99. */
struct normal_service brownout_limits(const struct record *record, double rate, int64_t p99_ns);
/* The normal moments of a period. `excused`: no stall of the client is held against the cluster. */
struct periods brownout_normal(const struct outage *outage, struct period period,
                               struct normal_service limits, bool excused);
/* Why the ledgers cannot show normal moments, or NULL. */
const char *brownout_obstacle(const struct record *record, const struct outage *outage,
                              const struct injections *faults);
/* Of a run with a fault. */
struct brownout brownout_measure(const struct record *record, const struct outage *outage,
                                 const struct injections *faults);
/* "2.300 s +- 0.100 s", "at least ...", "not measured: ..." */
const char *brownout_text(const struct brownout *brownout, struct arena *arena);
json_t *brownout_json(const struct brownout *brownout, struct arena *arena);
void brownout_judge(const struct brownout *brownout, int64_t max_ns, struct reasons *wrong,
                    struct reasons *doubtful);

#endif
