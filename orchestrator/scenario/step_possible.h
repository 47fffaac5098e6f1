/* SPDX-License-Identifier: MIT */
/* Decides in advance whether a scenario that a profile runs only `where-possible` can run. */
#ifndef ORDEAL_ORCHESTRATOR_SCENARIO_STEP_POSSIBLE_H
#define ORDEAL_ORCHESTRATOR_SCENARIO_STEP_POSSIBLE_H

#include "orchestrator/scenario/step_outlook.h"

/* Why the fault step does not apply, or a node that it may hit cannot or may not do it; or NULL. */
const char *step_obstacle(struct arena *arena, struct ha *ha, struct step *step);

#endif
