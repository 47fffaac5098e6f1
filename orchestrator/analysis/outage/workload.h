/* SPDX-License-Identifier: MIT */
/*
 * Did the workload come back? A probe that keeps its connection may write again while no client of
 * the application can connect; an outage is over when its clients are served too.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_WORKLOAD_H
#define ORDEAL_ORCHESTRATOR_CHECKS_WORKLOAD_H

#include "orchestrator/analysis/outage/outage.h"

struct workload_return {
    size_t before, back; /* acknowledged before the gap, and of those again after it */
    bool looked;         /* the load went on so long that whoever can come back has */
};

/* Transactions a second that the workload was started with; 0: as many as possible. */
double workload_rate(const struct record *record);
/*
 * The time before an instant in which a workload that is well is acknowledged ten times and more: a
 * second at least. 0: the run has no workload.
 */
int64_t workload_window_ns(const struct record *record);
/* After `from_ns`, and until `to_ns`: were probes acknowledged, and none of its clients? */
bool workload_silent(const struct outage *outage, int64_t from_ns, int64_t to_ns);
struct workload_return workload_return(const struct outage *outage, const struct gap *gap);

#endif
