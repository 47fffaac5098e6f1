/* SPDX-License-Identifier: MIT */
/* `--baseline`: compares runs with earlier runs of the same scenarios. */
#ifndef ORDEAL_ORCHESTRATOR_COMPARE_BASELINE_H
#define ORDEAL_ORCHESTRATOR_COMPARE_BASELINE_H

#include "orchestrator/profile/sequence.h"
#include "orchestrator/result/baseline.h"

/* Evaluates a run, a profile or repeats, and writes nothing. */
enum status baseline_load(struct arena *arena, const char *folder, struct sequence *ret_runs,
                          struct error *err);
/* One run as a sequence. */
struct sequence baseline_single(struct arena *arena, const struct result *result);
const struct baseline *baseline_compare(const struct sequence *before, const struct sequence *now);

/* ---- the parts of baseline_compare() ---- */

/* `earlier` is the name of the scenario in `before`. */
void baseline_add_figures(struct baseline *baseline, const struct sequence *before,
                          const char *earlier, const struct sequence *now, const char *scenario);
void baseline_add_settings(struct baseline *baseline, const struct sequence *before,
                           const struct sequence *now);

#endif
