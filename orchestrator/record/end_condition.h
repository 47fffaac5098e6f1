/* SPDX-License-Identifier: MIT */
/* What ends a fault's hold or a pause, in a scenario and in a recorded run. A step has one. */
#ifndef ORDEAL_ORCHESTRATOR_RECORD_END_CONDITION_H
#define ORDEAL_ORCHESTRATOR_RECORD_END_CONDITION_H

#include "orchestrator/record/events.h"

enum end_kind {
    END_AT_TIME,
    END_AT_FAILOVER,
    END_AT_ALERT,
    END_WITH_STEP,
    END_OF_RAMP,
    END_OF_FLAPS,
    END_WHEN_HEALTHY,
    END_BY_PROBE,
    END_KINDS
};

/* The engine's functions for each kind are in engine/steps/step_end.c. */
struct end_condition {
    const char *word;     /* its key in a recorded step; in a file too, unless it has `value_of` */
    const char *value_of; /* "for" or "pause", if a file has the word in place of that duration */
    const char *limit;    /* the named duration that then applies */
    const char *text[2];  /* in a plan, before and after the name of its step or probe; or NULL */
    const char *needs_agents; /* the reason, or NULL */
    enum event_kind outcome;  /* the event that the journal must have for the step, or 0 */
    struct opt_int usual_ms;  /* for estimates: it rarely takes longer */
    bool is_open_ended;       /* the step's duration is a maximum */
    bool ends_soon;           /* usually within seconds of taking effect */
    bool repeats; /* the fault is injected several times, so the step outlasts an undo */
    bool awaits_failover, awaits_alert, awaits_health;
};

extern const struct end_condition end_conditions[END_KINDS];

/* Of a recorded step. END_AT_TIME for NULL. */
const struct end_condition *end_condition_of(const struct run_step *step);
/* Sets the flag of a condition that has `value_of`. Any other is recorded by its argument. */
void end_condition_record(const struct end_condition *end, struct run_step *step);

#endif
