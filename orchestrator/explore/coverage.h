/* SPDX-License-Identifier: MIT */
/* Which pairs of faults have been in effect together. */
#ifndef ORDEAL_ORCHESTRATOR_EXPLORE_COVERAGE_H
#define ORDEAL_ORCHESTRATOR_EXPLORE_COVERAGE_H

#include "orchestrator/explore/catalog.h"
#include "orchestrator/profile/part.h"

struct coverage {
    size_t count;
    const char **faults; /* those of the catalog */
    size_t *runs;        /* count by count; the later fault of the list is the row */
    int64_t one_shot_ms; /* for how long a one-shot fault counts as in effect */
};

struct coverage coverage_of(struct arena *arena, const struct catalog *catalog);
/* Only faults that took effect count. */
void coverage_add(struct coverage *coverage, const struct part *run);
/* The number of covered pairs, and a table. */
void coverage_text(const struct coverage *coverage, struct buffer *out);
/* [{"faults": [A, B], "runs": N}] for every pair; the caller owns it. */
json_t *coverage_json(const struct coverage *coverage);

#endif
