/* SPDX-License-Identifier: MIT */
/* How unlike the earlier ones a schedule is. */
#ifndef ORDEAL_ORCHESTRATOR_EXPLORE_NOVELTY_H
#define ORDEAL_ORCHESTRATOR_EXPLORE_NOVELTY_H

#include "orchestrator/explore/placement.h"

/*
 * What tells a schedule from others, each with a weight: the state into which it brings the
 * cluster, its pairs of faults, and the moments that it aims at. The caller owns the object.
 */
json_t *novelty_traits(const struct placement *placement, const struct schedule *schedule);
/* `tried` counts how often each trait has been in a schedule. */
double novelty_score(const json_t *tried, json_t *traits);
void novelty_count(json_t *tried, json_t *traits);

#endif
