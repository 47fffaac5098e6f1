/* SPDX-License-Identifier: MIT */
/* The states of one fault on one node, and the events that change them. */
#ifndef ORDEAL_ORCHESTRATOR_INJECTION_LIFE_CYCLE_H
#define ORDEAL_ORCHESTRATOR_INJECTION_LIFE_CYCLE_H

enum injection_state {
    /* Nothing was sent. */
    INJECTION_ASKING, /* whether the node may and can do it */
    INJECTION_READY,
    INJECTION_SKIPPED,  /* the node may not, or cannot */
    INJECTION_NOT_SENT, /* because of an error */

    /* The fault may be active. A command that ends in one of these states exits with 5. */
    INJECTION_SENT,
    INJECTION_REBOOTING, /* the fault took its reply with it; the node's next boot knows more */
    INJECTION_ACTIVE,    /* says nothing about its effect, which is judged apart */
    INJECTION_OBSERVING,
    INJECTION_UNCERTAIN, /* the injection failed, but may have begun */
    INJECTION_UNDOING,
    INJECTION_UNDO_FAILED,

    /* Nothing is left to undo. */
    INJECTION_HAPPENED,  /* a one-shot fault */
    INJECTION_NOT_BEGUN, /* it failed before its undo record was durable */
    INJECTION_UNDONE,
    INJECTION_STATES
};

enum injection_event {
    /* What the orchestrator does. */
    ON_SEND,
    ON_CANCEL,
    ON_OBSERVE,
    ON_UNDO,
    ON_RETRY, /* of the undo, after a boot */

    /* What comes of node.permits and fault.supported. */
    ON_CONSENT,
    ON_REFUSAL,
    ON_QUESTION_ERROR,

    /* Of fault.inject. */
    ON_HOLDING,
    ON_ONE_SHOT,
    ON_INJECT_ERROR,
    ON_NODE_LOST,

    /* Of fault.observe. */
    ON_BOOT_REPORT,
    ON_OBSERVATION, /* or its error */

    /* Of fault.undo. */
    ON_UNDONE, /* or the guardian has undone it by itself */
    ON_NO_RECORD,
    ON_UNDO_ERROR,
    INJECTION_EVENTS
};

bool life_cycle_allows(enum injection_state state, enum injection_event event);
/* Asserts that the transition is allowed. */
enum injection_state life_cycle_next(enum injection_state state, enum injection_event event);

static inline bool life_cycle_was_sent(enum injection_state state)
{
    return state >= INJECTION_SENT;
}

static inline bool life_cycle_may_be_active(enum injection_state state)
{
    return state >= INJECTION_SENT && state <= INJECTION_UNDO_FAILED;
}

#endif
