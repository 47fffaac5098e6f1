/* SPDX-License-Identifier: MIT */
/*
 * The one calculation of when the service was poor (docs/verdicts.md, "Normal service").
 *
 * A moment is normal if it belongs to a second that meets the limits. A poor period of about a
 * second is ignored if the 10 s on both sides meet them. Normal service that relapses within 10 s
 * counts as poor. The service is back if it has been normal for 10 s, and is not poor at the end.
 * A load that comes in bursts must meet the limits over 10 s instead of a second.
 */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_POOR_TIME_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_POOR_TIME_H

#include "orchestrator/analysis/outage/service.h"

struct service_limits {
    double rate;    /* writes a second, at least; 0: any */
    int64_t p99_ns; /* at most; 0: any */
    bool in_bursts;
};

enum service_state { SERVICE_NOT_JUDGED, SERVICE_NOT_BACK, SERVICE_BACK };

struct poor_time {
    enum service_state state;
    bool was_normal;   /* for 10 s without a break */
    int64_t ns;        /* in total */
    int64_t least_ns;  /* the same if no stall of the client is held against the cluster */
    int64_t error_ns;  /* of both */
    int64_t normal_ns; /* without a break, at the end */
};

/*
 * Adds up the poor time within `counted`. The state is that of `watched`, at whose end the
 * measurement ends.
 */
struct poor_time poor_time_of(const struct outage *outage, const struct periods *counted,
                              struct period watched, struct service_limits limits);

/* What a load had done by some time: its writes, and those of them that missed the p99. */
struct service_mark {
    int64_t at_ns;
    double acked, late;
};

/* The same for a load of which only such totals are known. They are in the order of time. */
struct poor_time poor_time_of_marks(const struct service_mark *marks, size_t count,
                                    struct period counted, struct service_limits limits);

#endif
