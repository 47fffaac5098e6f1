/* SPDX-License-Identifier: MIT */
/*
 * The time to normal service, as brownout.h defines that. It counts from the end of a fault, or of
 * the outage that follows it, and is the longest time without normal service before the next fault.
 * So a relapse counts too.
 */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_SERVICE_RETURN_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_SERVICE_RETURN_H

#include "orchestrator/analysis/outage/brownout.h"
#include "orchestrator/analysis/outage/service.h"

struct return_time {
    bool seen;        /* the service was normal when the load ended */
    int64_t ns;       /* unless it was, what had passed for certain */
    int64_t least_ns; /* if no stall of the client is held against the cluster */
};

struct service_return {
    const char *unknown;          /* why nothing was measured, or NULL */
    double usual_rate;            /* the baseline's, but no more than the workload asks for */
    struct return_time rate, all; /* by the commit rate alone, and with the p99 */
    struct period last;           /* from the end of the last fault or outage to that of the load */
    struct service end;           /* in the second half of that, at most 10 s */
    const char *rate_text;        /* "the new primary n2 committed 84 of 300 writes/s ..." */
};

/* Of a run with a fault. All callers share the result. */
const struct service_return *service_return_of(struct analysis *analysis);

#endif
