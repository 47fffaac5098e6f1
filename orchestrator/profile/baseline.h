/* SPDX-License-Identifier: MIT */
/* `--baseline`: compares the checks of runs with those of earlier runs of the same scenarios. */
#ifndef ORDEAL_ORCHESTRATOR_PROFILE_BASELINE_H
#define ORDEAL_ORCHESTRATOR_PROFILE_BASELINE_H

#include "orchestrator/profile/sequence.h"

/* Evaluates a run, a profile or repeats, and writes nothing. */
MUST_CHECK enum status baseline_load(struct arena *arena, const char *folder,
                                     struct sequence *ret_runs, struct error *err);
/* One run as a sequence. */
struct sequence baseline_single(struct arena *arena, const struct result *result);
const struct baseline *baseline_compare(const struct sequence *before, const struct sequence *now);

#endif
