/* SPDX-License-Identifier: MIT */
/* One run of a schedule, on a cluster that is healthy again. */
#ifndef ORDEAL_ORCHESTRATOR_EXPLORE_TRIAL_H
#define ORDEAL_ORCHESTRATOR_EXPLORE_TRIAL_H

#include "orchestrator/explore/exploration.h"

/*
 * False when the exploration must end; its `ending` says why, and `ret_run` still has what the run
 * found. `purpose` is a word for its directory: schedule, shrink or repeat.
 */
bool trial_run(struct exploration *self, const struct schedule *schedule, const char *purpose,
               struct part *ret_run);
/* The gravest of the exploration's checks that failed; only that one if `name` is not NULL. */
const struct part_check *trial_failure(const struct exploration *self, const struct part *run,
                                       const char *name);
/* Every one of those checks passed, or had nothing to measure. */
bool trial_passed(const struct exploration *self, const struct part *run);

#endif
