/* SPDX-License-Identifier: MIT */
/* The faults and switchovers of a run, on the client node's clock, with their effects. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_INJECTIONS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_INJECTIONS_H

#include "orchestrator/record/record.h"

struct injected {
    const char *uid, *step, *fault, *node; /* fault: its name, or "switchover" */
    struct values params;

    int64_t f0_ns, f1_ns, error_ns;
    int64_t onset_ns;    /* it had not taken effect until then */
    int64_t effect_ns;   /* it had by then; 0: unknown */
    int64_t silenced_ns; /* by then its node's PostgreSQL had stopped answering; 0: unknown */
    int64_t undone_ns;   /* 0: not undone, or at an unknown time */
    int64_t held_ns;     /* the undo had not begun until then; 0 as for undone_ns */

    int64_t hold_ms; /* its planned duration */
    /* Of one period of a step that flaps: when the first period began; else 0. */
    int64_t flaps_since_ns;

    const struct run_effect *first_effect, *effect; /* after the injection; the one that counts */
    size_t witness_count;
    const struct run_witness *witnesses;
    const struct run_witness *dissent; /* another node that observed no effect, or NULL */

    const struct event_fault_heartbeats *heartbeats; /* NULL: not recorded */
    const struct event_fault_undone *undo;           /* likewise */

    bool switchover;
    bool unfounded;  /* the refusal of that switchover */
    bool action;     /* a command of the user's, whose effect only the clients can see */
    bool builds_up;  /* its effect grows after the injection */
    bool placed;     /* f0_ns and f1_ns are known */
    bool holds;      /* it stays active until its undo */
    bool reset;      /* the watchdog reset its node while it was active, which ended it */
    bool powers_off; /* its undo lasts until the node has booted */
    bool effective;  /* active, without dissent */
};

struct injections {
    size_t count;
    struct injected *items; /* in the order of the journal */
};

struct injections injections_find(const struct record *record, struct arena *arena);
/* Since when it has disturbed the cluster, which the pauses of a step that flaps do not end. */
int64_t injected_since_ns(const struct injected *fault);
/* The earliest one that is placed, or NULL. */
const struct injected *injections_first(const struct injections *faults);

#endif
