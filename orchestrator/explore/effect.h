/* SPDX-License-Identifier: MIT */
/* Whether the faults of a schedule leave each other something to act on. */
#ifndef ORDEAL_ORCHESTRATOR_EXPLORE_EFFECT_H
#define ORDEAL_ORCHESTRATOR_EXPLORE_EFFECT_H

#include "orchestrator/explore/placement.h"

/*
 * Every fault finds its node, its processes, its peers and the load that it needs, however early a
 * failover comes and however late a node returns. The probes do not count as load.
 */
bool effect_is_expected(const struct placement *placement, const struct schedule *schedule);

#endif
