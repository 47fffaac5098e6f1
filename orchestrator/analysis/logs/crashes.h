/* SPDX-License-Identifier: MIT */
/*
 * When a primary's PostgreSQL crashed: its postmaster died, or restarted all processes after one of
 * them had died. A shutdown in any mode does not count. Neither does the loss of the node, or a
 * kill of all processes at once, unless by the OOM killer.
 */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_LOGS_CRASHES_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_LOGS_CRASHES_H

#include "orchestrator/analysis/analysis.h"

struct crash {
    const char *node;
    int64_t at_ns; /* on the client node's clock; a log may place it up to a second early */
    bool by_oom;
    const char *text;   /* a clause: "the OOM killer ended a backend on n1" */
    const char *advice; /* a clause with the setting that the evidence points to, or NULL */
};

struct crashes {
    size_t count;
    const struct crash *items; /* by time */
};

/* Reads the evidence on first use; all callers share the result. */
struct crashes crashes_find(struct analysis *analysis);

#endif
