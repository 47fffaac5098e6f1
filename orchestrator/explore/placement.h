/* SPDX-License-Identifier: MIT */
/* A schedule on the cluster as it is now: whether it can run, and what it does to the cluster. */
#ifndef ORDEAL_ORCHESTRATOR_EXPLORE_PLACEMENT_H
#define ORDEAL_ORCHESTRATOR_EXPLORE_PLACEMENT_H

#include "orchestrator/explore/schedule.h"
#include "topologies/ha/blast_radius.h"

struct placement {
    struct arena *arena;
    const struct catalog *catalog;
    const struct ha_state *state;
    struct active_fault faults[SCHEDULE_MOST]; /* as in the schedule */
};

/* Finds the nodes of one fault. False if the cluster has none for its target or its peers. */
bool placement_add(struct placement *placement, const struct schedule *schedule, size_t index);
/* Of the faults whose bits are set in `which`. */
struct blast_radius placement_radius(const struct placement *placement, unsigned which);
/* No fault needs what another has taken from its node, and the policies allow their lengths. */
bool placement_can_run(const struct placement *placement, const struct schedule *schedule);
/*
 * The cluster promises to survive any combination of the faults. That holds whenever they overlap,
 * and however late a node returns.
 */
bool placement_is_survivable(const struct placement *placement, const struct schedule *schedule);

#endif
