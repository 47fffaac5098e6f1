/* SPDX-License-Identifier: MIT */
/* What the consumer received, compared with the ledgers and the final primary in linear time. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_CONSUMERS_CHANGES_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_CONSUMERS_CHANGES_H

#include "orchestrator/analysis/consumers/commits.h"
#include "orchestrator/analysis/periods.h"

enum { CHANGE_RANGES_KEPT = 10000 };

struct change_set {
    uint64_t count;
    struct commit_span times; /* of the acknowledgments of gaps, else of the deliveries */
    ROOM_LIST(struct present_range) ranges;
};

struct changes {
    const char *problem; /* why the consumer's file is incomplete, or NULL */
    bool caught_up;      /* with the final primary */
    bool stalled;
    struct {
        const char *node; /* the first primary without a usable slot, or NULL */
        bool after_failover;
        int64_t at_ns;
    } lost;
    uint64_t delivered, duplicates;
    uint64_t outstanding;    /* not delivered, but the stream may not have reached them */
    uint64_t behind_phantom; /* new, at a position that an older timeline had delivered */
    struct change_set gaps, phantoms, torn, reordered;
    struct change_set invented; /* delivered, although no COMMIT was sent or it was refused */
    struct periods outages;     /* of over a second without a new transaction */
    int64_t outage_ns;          /* the longest time without one */
    struct interval delay_ns;   /* the longest from acknowledgment to delivery, without the lag */
    int64_t delayed_ns;         /* since when that delivery was certainly outstanding */
    int64_t delay_p99_ns;
};

struct changes changes_of(struct analysis *analysis, int64_t lag_ns);

#endif
