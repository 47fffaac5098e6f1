/* SPDX-License-Identifier: MIT */
#include "orchestrator/injection/life_cycle.h"

#include <assert.h>
#include <stdcountof.h>
#include <stddef.h>

/* In this state, on that event, an injection goes to the next state. */
static const struct transition {
    enum injection_state state;
    enum injection_event event;
    enum injection_state next;
} transitions[] = {
    {INJECTION_ASKING, ON_CONSENT, INJECTION_READY},
    {INJECTION_ASKING, ON_REFUSAL, INJECTION_SKIPPED},
    {INJECTION_ASKING, ON_QUESTION_ERROR, INJECTION_NOT_SENT},
    {INJECTION_READY, ON_CANCEL, INJECTION_NOT_SENT},
    {INJECTION_READY, ON_SEND, INJECTION_SENT},

    {INJECTION_SENT, ON_HOLDING, INJECTION_ACTIVE},
    {INJECTION_SENT, ON_ONE_SHOT, INJECTION_HAPPENED},
    {INJECTION_SENT, ON_INJECT_ERROR, INJECTION_UNCERTAIN},
    {INJECTION_SENT, ON_NODE_LOST, INJECTION_REBOOTING},
    {INJECTION_REBOOTING, ON_BOOT_REPORT, INJECTION_HAPPENED},
    {INJECTION_REBOOTING, ON_INJECT_ERROR, INJECTION_UNCERTAIN},
    {INJECTION_ACTIVE, ON_OBSERVE, INJECTION_OBSERVING},
    {INJECTION_OBSERVING, ON_OBSERVATION, INJECTION_ACTIVE},

    /* Whatever was sent can be undone, without waiting for a reply. */
    {INJECTION_SENT, ON_UNDO, INJECTION_UNDOING},
    {INJECTION_REBOOTING, ON_UNDO, INJECTION_UNDOING},
    {INJECTION_ACTIVE, ON_UNDO, INJECTION_UNDOING},
    {INJECTION_OBSERVING, ON_UNDO, INJECTION_UNDOING},
    {INJECTION_UNCERTAIN, ON_UNDO, INJECTION_UNDOING},
    {INJECTION_HAPPENED, ON_UNDO, INJECTION_UNDOING},
    {INJECTION_UNDOING, ON_UNDONE, INJECTION_UNDONE},
    {INJECTION_UNDOING, ON_NO_RECORD, INJECTION_NOT_BEGUN},
    {INJECTION_UNDOING, ON_UNDO_ERROR, INJECTION_UNDO_FAILED},
    {INJECTION_UNDO_FAILED, ON_UNDO, INJECTION_UNDOING},
    {INJECTION_UNDO_FAILED, ON_RETRY, INJECTION_UNDOING},

    /* The guardian undoes a fault whose lease has ended, and on an emergency stop. */
    {INJECTION_SENT, ON_UNDONE, INJECTION_UNDONE},
    {INJECTION_ACTIVE, ON_UNDONE, INJECTION_UNDONE},
    {INJECTION_OBSERVING, ON_UNDONE, INJECTION_UNDONE},
    {INJECTION_UNCERTAIN, ON_UNDONE, INJECTION_UNDONE},
    {INJECTION_UNDO_FAILED, ON_UNDONE, INJECTION_UNDONE},

    /* The reply to fault.inject comes after an undo. */
    {INJECTION_UNDOING, ON_HOLDING, INJECTION_UNDOING},
    {INJECTION_UNDOING, ON_ONE_SHOT, INJECTION_UNDOING},
    {INJECTION_UNDOING, ON_INJECT_ERROR, INJECTION_UNDOING},
    {INJECTION_UNDO_FAILED, ON_HOLDING, INJECTION_UNDO_FAILED},
    {INJECTION_UNDO_FAILED, ON_ONE_SHOT, INJECTION_UNDO_FAILED},
    {INJECTION_UNDO_FAILED, ON_INJECT_ERROR, INJECTION_UNDO_FAILED},
    {INJECTION_UNDONE, ON_HOLDING, INJECTION_UNDONE},
    {INJECTION_UNDONE, ON_ONE_SHOT, INJECTION_UNDONE},
    {INJECTION_UNDONE, ON_INJECT_ERROR, INJECTION_UNDONE},
    {INJECTION_NOT_BEGUN, ON_HOLDING, INJECTION_ACTIVE},
    {INJECTION_NOT_BEGUN, ON_ONE_SHOT, INJECTION_HAPPENED},
    {INJECTION_NOT_BEGUN, ON_INJECT_ERROR, INJECTION_NOT_BEGUN},
};

static const struct transition *find(enum injection_state state, enum injection_event event)
{
    for (size_t i = 0; i < countof(transitions); i++)
        if (transitions[i].state == state && transitions[i].event == event)
            return &transitions[i];
    return NULL;
}

bool life_cycle_allows(enum injection_state state, enum injection_event event)
{
    return find(state, event) != NULL;
}

enum injection_state life_cycle_next(enum injection_state state, enum injection_event event)
{
    const struct transition *transition = find(state, event);

    assert(transition != NULL);
    return transition->next;
}
