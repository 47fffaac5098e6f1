/* SPDX-License-Identifier: MIT */
/* Whether PostgreSQL lacked CPU time. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_CPU_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_CPU_H

#include "orchestrator/analysis/analysis.h"

/* True only if the node's samples show it for more than half of that time; client node's clock. */
bool cpu_saturated(struct analysis *analysis, const char *node, int64_t from_ns, int64_t to_ns);

#endif
