/* SPDX-License-Identifier: MIT */
/* The conditions under which the figures of a run were measured: size, load and backlogs. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_CONDITIONS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_CONDITIONS_H

#include "orchestrator/analysis/analysis.h"

#define SCHEMA_FILE "orchestrator/analysis/samples/conditions.def"
#include "lib/schema/schema_structs.def"

/* A primary below both is nearly idle. Ordeal's usual workload reaches a third and a sixth. */
enum { IDLE_COMMITS_PER_SECOND = 1000, IDLE_WAL_MIB_PER_SECOND = 1 };

/* A fault that lasts, and measures or builds up a load, such as a connection storm. */
bool conditions_is_stress(const struct injected *fault);

/* `outage_end_ns`: of the longest outage; 0 without one. */
struct conditions conditions_find(struct analysis *analysis, int64_t outage_end_ns);

#endif
