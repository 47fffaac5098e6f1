/* SPDX-License-Identifier: MIT */
/*
 * What is derived from a record, once for all checks and for the result. The modules of this
 * directory compute their parts on first use, and keep them here.
 */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_ANALYSIS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_ANALYSIS_H

#include "orchestrator/analysis/expectations.h"
#include "orchestrator/analysis/history.h"
#include "orchestrator/analysis/injections.h"
#include "orchestrator/analysis/reasons.h"

struct analysis {
    const struct record *record;
    struct arena *arena;
    struct injections faults;
    struct history history;

    struct samples_cache *samples; /* samples/ */

    struct collected *collected; /* pass.c */

    struct service_return *service; /* outage/ */

    struct commits *commits; /* consumers/ */
    struct crashes *crashes; /* logs/ */
};

struct analysis *analysis_new(const struct record *record, struct arena *arena);

/* Milliseconds, for texts; and as a JSON number with three decimals, for result.json. */
double in_ms(int64_t ns);
json_t *ms_json(int64_t ns);
double in_seconds(int64_t ns);

#endif
