/* SPDX-License-Identifier: MIT */
/*
 * What repeats of one run measured: the smallest, the median, the 95th percentile and the largest
 * of each figure. Of the failover time and its resolution, and of what steps measured: what each
 * connection costs, how long it takes to get one.
 */
#ifndef ORDEAL_ORCHESTRATOR_SPREAD_H
#define ORDEAL_ORCHESTRATOR_SPREAD_H

#include <jansson.h>

#include "lib/base/arena.h"
#include "lib/base/buffer.h"
#include "orchestrator/profile/part.h"

/*
 * {"failover", "resolution": {"runs", "min_ms", "median_ms", "p95_ms", "max_ms"} or null,
 *  "measures": {"STEP.NAME": {"unit", "runs", "min", "median", "p95", "max"}},
 *  "predicted": {"runs", "inside"} or null}; the caller owns it.
 */
json_t *spread_json(struct arena *arena, const struct part *parts, size_t count);
void spread_sort(double *values, size_t count);
/* Nearest rank: the value that at least the given part of all values do not exceed. */
double spread_percentile(const double *sorted, size_t count, double part);
/* A line for each figure. */
void spread_text(struct arena *arena, const struct part *parts, size_t count, struct buffer *text);

#endif
