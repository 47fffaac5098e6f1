/* SPDX-License-Identifier: MIT */
/* What a stress says about its own numbers, given what else the run has seen. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_STRESS_OUTCOME_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_STRESS_OUTCOME_H

#include "faults/metric.h"
#include "orchestrator/analysis/analysis.h"

/* Its text is NULL if the fault states no result, or measured nothing. */
struct fault_outcome stress_outcome(struct analysis *analysis, const struct injected *injected);
/* Was another fault injected or active while it lasted? */
bool stress_was_joined(const struct analysis *analysis, const struct injected *injected);

#endif
