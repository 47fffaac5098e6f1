/* SPDX-License-Identifier: MIT */
/* The commits of a run over time, with its faults and outages, for its row on a profile's page. */
#ifndef ORDEAL_ORCHESTRATOR_PROFILE_SMALL_TIMELINE_H
#define ORDEAL_ORCHESTRATOR_PROFILE_SMALL_TIMELINE_H

#include "lib/base/buffer.h"
#include "orchestrator/result/result.h"

struct small_timeline;

/* NULL if the run has no commits. It does not refer to the result, and its size is fixed. */
const struct small_timeline *small_timeline_of(struct arena *arena, const struct result *result);
/* A <figure> that needs sequence.css, and no script. */
void small_timeline_html(const struct small_timeline *timeline, struct buffer *out);

#endif
