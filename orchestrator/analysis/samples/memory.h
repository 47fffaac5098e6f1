/* SPDX-License-Identifier: MIT */
/*
 * Is a node's memory back at its baseline after the faults? From what its sampler saw of the
 * kernel: how much came back from swap, and for how long some task waited for memory. Both of the
 * server's control group, or of the whole node where the kernel does not count them for a group.
 *
 *     struct memory memory = memory_find(analysis, "n1", fault_ns, began_ns);
 *
 * It is back with the first 2 s of the recovery that are calm: at most 1 MiB/s more comes back from
 * swap than before the first fault, and tasks wait for at most 5 % more of the time. What is left
 * in swap is told, and not waited for: it comes back in a burst whenever somebody touches it.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_MEMORY_H
#define ORDEAL_ORCHESTRATOR_CHECKS_MEMORY_H

#include "orchestrator/analysis/analysis.h"

enum { MEMORY_WINDOW_MS = 2000 };

struct memory_rates { /* negative: the kernel does not count it */
    double swap_in;   /* bytes a second */
    double stalled;   /* part of the time, 0 to 1 */
};

struct memory {
    const char *node;
    const char *unknown; /* why nothing can be said, or NULL */
    bool damaged;        /* that reason is an unreadable file */
    bool back;
    int64_t back_ns;    /* since recovery began; 0: it was calm then already */
    int64_t unseen_ns;  /* it may have been back so much earlier: there were no samples */
    int64_t watched_ns; /* the last sample, since recovery began */
    struct memory_rates before, now; /* now: the calm 2 s, or the last ones */
    int64_t left_bytes;              /* in swap at the end; -1 unknown */
};

/* Instants of the first fault (or the begin of recovery) and of recovery: client node's clock. */
struct memory memory_find(struct analysis *analysis, const char *node, int64_t fault_ns,
                          int64_t began_ns);
/* "swap-in 10.0 MiB/s (0.0 before the faults), memory pressure 12 % (0 % before the faults)" */
const char *memory_text(const struct memory *memory, struct arena *arena);
json_t *memory_json(const struct memory *memory);

#endif
