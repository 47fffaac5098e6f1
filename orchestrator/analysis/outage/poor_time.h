/* SPDX-License-Identifier: MIT */
/*
 * The one calculation of when the service was poor (docs/verdicts.md, "Normal service").
 *
 * A moment is normal if it belongs to a second that meets the limits. A poor period of about a
 * second is ignored if the 10 s around it meet them. Normal service that relapses within 10 s
 * counts as poor. The service is back if it has been normal for 10 s, and is not poor at the end.
 */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_POOR_TIME_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_POOR_TIME_H

#include "orchestrator/analysis/outage/service.h"

struct service_limits {
    double rate;          /* writes a second, at least; 0: any */
    int64_t p99_ns;       /* at most; 0: any */
    bool ignores_hitches; /* also those that recur; for a limit that comes from a median second */
};

enum service_state { SERVICE_NOT_JUDGED, SERVICE_NOT_BACK, SERVICE_BACK };

struct poor_time {
    enum service_state state;
    bool was_normal;  /* for 10 s without a break */
    int64_t ns;       /* in total */
    int64_t least_ns; /* the same if no stall of the client is held against the cluster */
    int64_t error_ns; /* of both */
};

/*
 * Adds up the poor time within `counted`. The state is that of `watched`, at whose end the
 * measurement ends.
 */
struct poor_time poor_time_of(const struct outage *outage, const struct periods *counted,
                              struct period watched, struct service_limits limits);

#endif
