/* SPDX-License-Identifier: MIT */
/*
 * How much memory PostgreSQL used during a run, by the samples of its cgroup: the anonymous pages
 * of all its processes, in memory or in swap, without the page cache and the shared buffers.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_MEMORY_LEVELS_H
#define ORDEAL_ORCHESTRATOR_CHECKS_MEMORY_LEVELS_H

#include "orchestrator/analysis/analysis.h"
#include "orchestrator/analysis/samples/windows.h"

struct memory_level {
    size_t count;  /* of samples; 0: the rest is unknown */
    int64_t bytes; /* median */
    /* 10th to 90th percentile, plus the node's swap where the kernel does not count the cgroup's */
    int64_t spread_bytes;
    double connections; /* mean: probes connect and disconnect all the time */
    bool standby;       /* in the last sample */
};

struct memory_levels {
    const char *problem; /* why the levels are unknown, or NULL */
    bool damaged;        /* the problem is an unreadable file */
    struct memory_level before, after;
    /*
     * The time after the baseline with the most connections: as many as ten samples show, less a
     * tenth of the increase over the baseline, so that a brief spike does not count. Only the
     * second half of that time is used, since a new backend has allocated little.
     */
    struct memory_level peak;
};

/* Periods of more than five minutes are thinned out, but with `exact_peak` not that of the peak. */
struct memory_levels memory_levels_find(struct analysis *analysis, const char *node,
                                        const struct windows *windows, bool exact_peak);

#endif
