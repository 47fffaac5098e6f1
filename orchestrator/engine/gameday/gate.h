/* SPDX-License-Identifier: MIT */
/* The steps of a game day, withheld until the operator has decided on their group. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_GATE_H
#define ORDEAL_ORCHESTRATOR_ENGINE_GATE_H

#include "orchestrator/engine/engine_state.h"
#include "orchestrator/gameday/dialog.h"
#include "orchestrator/gameday/groups.h"

enum gate_state {
    GATE_IDLE,      /* before the first question, and after the last group has started */
    GATE_BLOCKED,   /* the group before is not over */
    GATE_SURVEYING, /* for the targets of the next question */
    GATE_ASKING,
    GATE_DECIDED /* the first group waits for the steady state */
};

struct gate {
    struct engine *engine;
    struct dialog *dialog;
    enum gate_state state;
    struct plan_span *spans;
    struct step_group group;
    size_t index;   /* of the step that is asked about */
    size_t started; /* index of the first step of the group that started last */
    bool surveying;
    int64_t surveyed_ns, ready_ns, asked_ns;
    int64_t waited_ms, max_wait_ms; /* for all answers together */
    bool warned;
};

/* Withholds all steps; the first question follows. */
void gate_begin(struct gate *gate);
void gate_poll(struct gate *gate);
void gate_decide(struct gate *gate, enum decision decision, const char *why);
/* Starts the group that is decided. */
void gate_release(struct gate *gate);
/* Has a go been given whose first fault is still to come? */
bool gate_is_starting(const struct gate *gate);
void gate_end(struct gate *gate);

#endif
