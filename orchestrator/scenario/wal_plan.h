/* SPDX-License-Identifier: MIT */
/* The WAL that a scenario writes under the topology's `load`, or without one. */
#ifndef ORDEAL_ORCHESTRATOR_SCENARIO_WAL_PLAN_H
#define ORDEAL_ORCHESTRATOR_SCENARIO_WAL_PLAN_H

#include "orchestrator/scenario/scenario.h"

/*
 * It tests nothing but the cluster's own backup. So one of Ordeal's is no substitute, and it gets
 * no generated load, whose WAL the restore would replay.
 */
bool scenario_only_restores(const struct scenario *scenario);
bool scenario_has_load(const struct scenario *scenario, const struct topology *topology);
/* At most, without building the load's table. 0 without a load, and infinite if it is unknown. */
double scenario_wal_mib(const struct scenario *scenario, const struct topology *topology,
                        const struct ha_state *state);

#endif
