/* SPDX-License-Identifier: MIT */
/* The periods and the limits to which poor_time.h is applied. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_SERVICE_RETURN_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_SERVICE_RETURN_H

#include "orchestrator/analysis/analysis.h"
#include "orchestrator/analysis/outage/poor_time.h"

/* Follows a last value that meets the limit, although the service is not back. */
#define SERVICE_UNSTEADY ", but not for 10 s without a break"

/* By the promised limits, or else the baseline's. */
struct service_return {
    const char *unknown; /* why nothing was measured, or NULL */
    double usual_rate;   /* the baseline's, but no more than the workload asks for */
    struct service_limits limits;
    struct poor_time rate, p99, both;         /* outside the faults and their outages */
    struct poor_time rate_before, p99_before; /* only with a promise */
    struct period before, last; /* the latter: from the last fault or outage to the load's end */
    struct service start, end;  /* the baseline, and the last seconds of the load */
    const char *rate_text;      /* "the new primary n2 committed 84 of 300 writes/s ..." */
};

/*
 * All callers share the result. Without a fault, the whole load is `before`. That part may be
 * measured although the rest is unknown.
 */
const struct service_return *service_return_of(struct analysis *analysis);

/* All poor time after the first fault in which writes were answered, by the baseline's limits. */
struct brownout {
    const char *unknown; /* why nothing was measured, or NULL */
    struct service baseline;
    struct poor_time time;
};

struct brownout brownout_of(struct analysis *analysis);

#endif
