/* SPDX-License-Identifier: MIT */
/* How the engine brings a step to its end, for each condition of record/end_condition.h. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_STEP_END_H
#define ORDEAL_ORCHESTRATOR_ENGINE_STEP_END_H

#include "orchestrator/engine/steps/step.h"

/* Each function may be NULL, except that a condition for a fault needs `inject`. */
struct end_driver {
    void (*inject)(struct step_run *run, const struct target_nodes *nodes, const json_t *params,
                   const struct ha_state *state);
    bool (*has_ended)(const struct step_run *run); /* polled during a hold, which then ends */
    void (*pause)(struct step_run *run);           /* begins a pause, and later ends the step */
};

const struct end_driver *step_end_driver(const struct step_run *run);
const struct step_run *step_until(const struct step_run *run); /* that `until` names, or NULL */

#endif
