/* SPDX-License-Identifier: MIT */
/* Reasons for a verdict: the first ones in words, all of them counted. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_REASONS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_REASONS_H

#include "lib/base/arena.h"

enum { REASONS_KEPT = 8 };

struct reasons {
    struct arena *arena;
    size_t count;
    const char *texts[REASONS_KEPT];
};

void reasons_add(struct reasons *reasons, const char *format, ...) PRINTF_LIKE(2, 3);
/* "first; second and 3 more", "" when there are none. */
const char *reasons_text(const struct reasons *reasons);

#endif
