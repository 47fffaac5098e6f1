/* SPDX-License-Identifier: MIT */
/* The last check before each fault of a run. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_STEPS_DATA_GATE_H
#define ORDEAL_ORCHESTRATOR_ENGINE_STEPS_DATA_GATE_H

#include "orchestrator/engine/steps/step.h"

struct gate_answer {
    const char *reason; /* NULL: the fault may be injected */
    bool unproven;      /* a proof is missing, so the run cannot pass; else an ordinary skip */
    bool holds_quorum;  /* of an erase: no commit is acknowledged without its targets */
    const struct ha_member *keep; /* the target to stop instead of erasing it, or NULL */
};

/* `state` is the one from which the targets were resolved. */
struct gate_answer data_gate_ask(const struct step_run *run, const struct target_nodes *targets,
                                 const struct ha_state *state);

#endif
