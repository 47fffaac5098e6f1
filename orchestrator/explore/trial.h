/* SPDX-License-Identifier: MIT */
/* One run of a schedule, on a cluster that is healthy again. */
#ifndef ORDEAL_ORCHESTRATOR_EXPLORE_TRIAL_H
#define ORDEAL_ORCHESTRATOR_EXPLORE_TRIAL_H

#include "orchestrator/explore/exploration.h"

/*
 * These return false when the exploration must end, and set its `ending`. What a run has found
 * before that is still in `ret_run`.
 */
bool trial_await_health(struct exploration *self, struct arena *arena, struct ha_state *ret_state);
/* `purpose` is a word for its directory: schedule, shrink or repeat. */
bool trial_run(struct exploration *self, const struct schedule *schedule, const char *purpose,
               struct part *ret_run);
/* The first of the exploration's checks that failed; only that one if `name` is not NULL. */
const struct part_check *trial_failure(const struct exploration *self, const struct part *run,
                                       const char *name);
/* Every one of those checks passed. */
bool trial_passed(const struct exploration *self, const struct part *run);

#endif
