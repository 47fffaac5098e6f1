/* SPDX-License-Identifier: MIT */
/*
 * How the workload was served in some time: how many of its writes were acknowledged a second, and
 * how late, from their scheduled start. Whatever a run did to it is held against its own baseline,
 * the time before the first fault.
 *
 *     why = service_baseline(outage, first->f0_ns, workload_rate(record), &before);
 *     now = service_measure(outage, from_ns, to_ns);
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_SERVICE_H
#define ORDEAL_ORCHESTRATOR_CHECKS_SERVICE_H

#include "orchestrator/analysis/outage/outage.h"

enum {
    SERVICE_LEAST = 100,          /* writes: with fewer the p99 is the slowest one */
    SERVICE_GOODPUT_PERCENT = 90, /* of a rate: with less it is not what was asked for */
    SERVICE_WINDOW_MS = 10000,    /* service is normal only if it is for so long */
    SERVICE_WARM_UP_MS = 1000,    /* after the first write, before the baseline */
    SERVICE_BASELINE_LEAST_MS = 2000
};

/* A value and where it lies: one standard error to each side, and what stalls may have done. */
struct estimate {
    double value, low, high;
};

struct service {
    int64_t from_ns, to_ns;
    int64_t stalled_ns;   /* of the workload's workers */
    size_t count;         /* of acknowledged writes */
    struct estimate rate; /* a second */
    int64_t p50_ns;
    struct estimate p99_ns; /* says nothing with less than SERVICE_LEAST of them */
};

/* An answer on a branch that was abandoned is no service. */
struct service service_measure(const struct outage *outage, int64_t from_ns, int64_t to_ns);
/*
 * The p99 of its worst second in ten. A whole window must stay below a limit that follows from
 * this, so it has to include the stalls that a healthy server has, such as at each segment switch.
 */
int64_t service_usual_p99_ns(const struct outage *outage, const struct service *baseline);
/*
 * From a second after the first write, since clients connect then and work off what waited for
 * that, until the first fault. Why there is nothing to compare with, or NULL.
 */
const char *service_baseline(const struct outage *outage, int64_t fault_ns, double asked,
                             struct service *ret_service);

#endif
