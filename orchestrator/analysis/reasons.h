/* SPDX-License-Identifier: MIT */
/* Reasons for a verdict: the first ones in words, all of them counted. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_REASONS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_REASONS_H

#include "lib/base/arena.h"
#include "orchestrator/analysis/interval.h"

enum { REASONS_KEPT = 8 };

struct reasons {
    struct arena *arena;
    size_t count;
    const char *texts[REASONS_KEPT];
};

void reasons_add(struct reasons *reasons, const char *format, ...) PRINTF_LIKE(2, 3);
/* "first; second and 3 more", "" when there are none. */
const char *reasons_text(const struct reasons *reasons);

/* "between 4.300 s and 5.100 s", of an interval in ns. */
const char *reasons_between(struct arena *arena, struct interval ns);
/* What follows an undecided measurement in which the load stalled; "" if it did not. */
const char *reasons_busy_host(struct arena *arena, int64_t stalled_ns);

#endif
