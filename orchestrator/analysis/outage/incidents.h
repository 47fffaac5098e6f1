/* SPDX-License-Identifier: MIT */
/*
 * What a run's faults did to its writes, one by one: the gaps that are worth a verdict, each with
 * the fault that it counts from. A run may hold several, and each is held against the bound.
 *
 *     incidents_find(&incidents, analysis, floor_ns);
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_INCIDENTS_H
#define ORDEAL_ORCHESTRATOR_CHECKS_INCIDENTS_H

#include "orchestrator/analysis/outage/outage.h"
#include "orchestrator/analysis/outage/primaries.h"

struct incident {
    struct gap gap;                    /* measured */
    const struct injected *fault;      /* that times count from; NULL: no fault before it */
    bool failover;                     /* another node became the primary */
    bool restart;                      /* the same node did, on a new timeline */
    const char *old_primary, *primary; /* around a change of the timeline; NULL: not known */
    bool again;                        /* and the fault had its failover before */
    int64_t onset_ns; /* the earliest moment at which the fault may have taken effect */
    int64_t time_ns;  /* of the failover: first acknowledgement minus onset_ns; -1 without one */
    struct interval time; /* in which that lies */

    const struct outage_phases *phases; /* set by failover-time for an outage; or NULL */
};

struct incidents {
    const struct outage *outage;
    struct primaries primaries;
    size_t count;
    struct incident
        *items; /* in time: all new timelines, gaps that may last `floor_ns`, the longest one */
    const struct incident *longest;  /* NULL when nothing was acknowledged */
    uint32_t old_timeline, timeline; /* before the first fault; of the final primary */
};

void incidents_find(struct incidents *incidents, struct analysis *analysis, int64_t floor_ns);
/* The fault that a gap without a failover counts from; NULL: there was none before its end. */
const struct injected *incidents_fault_of(const struct record *record,
                                          const struct injections *faults, const struct gap *gap);
/* Is this, or any of them, a failover of this fault? */
bool incident_follows(const struct incident *item, const struct injected *fault);
bool incidents_followed(const struct incidents *incidents, const struct injected *fault);

#endif
