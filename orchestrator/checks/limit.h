/* SPDX-License-Identifier: MIT */
/* Where a ramp ended, for the check `limit` and the reports. */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_LIMIT_H
#define ORDEAL_ORCHESTRATOR_CHECKS_LIMIT_H

#include "orchestrator/record/record.h"

struct analysis;
struct availability;

struct limit_level {
    double level;
    struct opt_int p99_us, fault_p99_us;
};

struct server_limit {
    const char *label, *unit, *latency; /* as in struct fault_ramp */
    struct opt_real held, gave_way;     /* the last and the first such level */
    const char *cause;                  /* what gave way, or "limited by ..." */
    bool measured;                      /* the ramp has ended, and its last outcome is known */
    struct opt_int recovery_ms;
    size_t count;
    const struct limit_level *items;
};

/*
 * NULL for a run without a ramp. It refers to nothing outside the arena. `writes` are the figures
 * of failover-time: a level with one of its outages has not held.
 */
const struct server_limit *limit_of(struct arena *arena, const struct analysis *analysis,
                                    const struct availability *writes);
json_t *limit_json(const struct server_limit *limit); /* new reference */
/* "140/s", "512 MiB" */
const char *limit_level_text(struct arena *arena, double level, const char *unit);
/* "140/s", "at least 140/s" or "none" */
const char *limit_held_text(struct arena *arena, const struct server_limit *limit);

#endif
