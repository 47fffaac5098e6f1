/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/analysis.h"

#include "lib/base/clock.h"

struct analysis *analysis_new(const struct record *record, struct arena *arena)
{
    struct analysis *analysis = arena_alloc(arena, sizeof *analysis);

    *analysis = (struct analysis){.record = record,
                                  .arena = arena,
                                  .faults = injections_find(record, arena),
                                  .history = history_find(record)};
    return analysis;
}

double in_ms(int64_t ns)
{
    return (double) ns / (double) NS_PER_MS;
}

double in_seconds(int64_t ns)
{
    return in_ms(ns) / 1000;
}

json_t *ms_json(int64_t ns)
{
    int64_t us = (ns + (ns < 0 ? -500 : 500)) / 1000;

    return json_real((double) us / 1000.0);
}
