/* SPDX-License-Identifier: MIT */
/* Whether the OOM killer was at work on a node at some moment, and which memory had run out. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_OOM_KILLS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_OOM_KILLS_H

#include "orchestrator/analysis/analysis.h"

struct oom_kills {
    bool found;
    const char *advice; /* a clause that names a setting; NULL: the evidence points to none */
};

struct oom_kills oom_kills_near(struct analysis *analysis, const char *node, int64_t at_ns);

#endif
