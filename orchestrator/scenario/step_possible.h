/* SPDX-License-Identifier: MIT */
/* Decides in advance whether the fault of a step can be injected. */
#ifndef ORDEAL_ORCHESTRATOR_SCENARIO_STEP_POSSIBLE_H
#define ORDEAL_ORCHESTRATOR_SCENARIO_STEP_POSSIBLE_H

#include "orchestrator/scenario/step_outlook.h"

/*
 * Asks each node that the fault step may hit with the roles of `state`. Returns the first that
 * cannot do it (STATUS_UNSUPPORTED in `err`) or rejects the parameters; or NULL.
 */
const char *step_ask_hosts(struct arena *arena, const struct ha *ha, const struct ha_state *state,
                           const struct step *step, struct error *err);
/* Why the fault step does not apply, or a node that it may hit cannot or may not do it; or NULL. */
const char *step_obstacle(struct arena *arena, struct ha *ha, struct step *step);

#endif
