/* SPDX-License-Identifier: MIT */
/* What the scenario of a run expects, and of which nodes. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_EXPECTATIONS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_EXPECTATIONS_H

#include "orchestrator/record/end_condition.h"
#include "orchestrator/record/record.h"

/* The step with that name, or NULL. */
const struct run_step *step_named(const struct record *record, const char *name);
/* END_AT_TIME for an unknown step. */
const struct end_condition *step_ends(const struct record *record, const char *name);
/* With `writes: auto` as it was resolved; `any` for an unknown step. */
struct run_expect step_expects(const struct record *record, const char *name);
/* Does any step expect anything of failover or writes? */
bool step_is_ramp(const struct record *record, const char *name);
bool scenario_has_expectations(const struct record *record);
bool scenario_plans_faults(const struct record *record); /* or actions */
/* Names of the nodes with the role database; ends with NULL. */
const char *const *database_nodes(const struct record *record, struct arena *arena);
/* "HOST:PORT" of the endpoint; NULL when clients use a list of hosts. */
const char *endpoint_address(const struct record *record, struct arena *arena);

#endif
