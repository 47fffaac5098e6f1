/* SPDX-License-Identifier: MIT */
/*
 * Chooses the next schedule: of many random ones, that which is least like those before it. It
 * knows what faults take away, and nothing of what may be wrong with a cluster.
 */
#ifndef ORDEAL_ORCHESTRATOR_EXPLORE_DRAW_H
#define ORDEAL_ORCHESTRATOR_EXPLORE_DRAW_H

#include "orchestrator/explore/schedule.h"

struct drawing {
    const struct catalog *catalog;
    bool beyond_quorum;
    uint64_t random;
    json_t *tried; /* for novelty.h; an empty object at first */
};

/* `state` is that of a healthy cluster. False if no schedule fits it. */
bool draw_schedule(struct drawing *drawing, const struct ha_state *state,
                   struct schedule *ret_schedule);

#endif
