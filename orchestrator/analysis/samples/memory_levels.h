/* SPDX-License-Identifier: MIT */
/*
 * What a server held in memory as a run went, by the samples of its control group: anonymous pages
 * of all its processes, in memory or in swap, and not the caches of files or the shared buffers.
 * Beside it how many clients' sessions there were.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_MEMORY_LEVELS_H
#define ORDEAL_ORCHESTRATOR_CHECKS_MEMORY_LEVELS_H

#include "orchestrator/record/record_samples.h"

struct memory_levels;

/* Of some time: the median, and how far apart its samples lie (10th to 90th of 100). */
struct memory_level {
    size_t count; /* of samples; 0: the rest says nothing */
    int64_t bytes, spread_bytes;
    double connections; /* mean: probes come and go all the time */
    bool standby;       /* at its end */
};

/* STATUS_NOT_FOUND: that node was not sampled, or its clock is not known. */
MUST_CHECK enum status memory_levels_load(struct arena *arena, const struct record *record,
                                          const struct record_samples *samples, const char *node,
                                          struct memory_levels **ret_held, struct error *err);
/* From and to instants on the client node's clock. */
struct memory_level memory_level_of(const struct memory_levels *held, int64_t from_ns,
                                    int64_t to_ns);
/*
 * The time after an instant with the most connections: as many as ten samples saw, or less by a
 * tenth of what they are above `usual`, since what is open for a moment only says nothing of what
 * it costs. Of that time the second half: who has just connected holds little yet.
 */
struct memory_level memory_level_of_peak(const struct memory_levels *held, int64_t from_ns,
                                         double usual);

#endif
