/* SPDX-License-Identifier: MIT */
/*
 * The part of a result that only a game day has: the operator's notes and decisions, and how long
 * it took to detect each fault and to recover from it. Notes and decisions are among the result's
 * events, too, as operator.note and operator.decision.
 */
#ifndef ORDEAL_ORCHESTRATOR_RESULT_GAMEDAY_H
#define ORDEAL_ORCHESTRATOR_RESULT_GAMEDAY_H

#include "orchestrator/analysis/alerts.h"

struct gameday_note {
    int64_t since_start_ns;
    const char *text;
    bool comment; /* it never counts as the detection of a fault */
};

struct gameday_decision {
    int64_t since_start_ns, waited_ms;
    const char *step;       /* NULL: a stop while no step was waiting */
    enum decision decision; /* decision_words[] has its name */
};

enum gameday_recovery {
    RECOVERY_UNKNOWN,
    RECOVERY_NO_OUTAGE, /* writes were not interrupted */
    RECOVERY_MEASURED,
    RECOVERY_PENDING /* writes have not returned */
};

/* One for each step that injected a fault or requested a switchover. Times count from the fault. */
struct gameday_response {
    const struct injected *fault;         /* the first one of its step */
    const struct gameday_note *detection; /* the first note after it and before the next go */
    struct opt_int detect_ns;             /* known with a detection */
    const struct alert_response *alert;   /* NULL without Prometheus */
    enum gameday_recovery recovery;
    struct opt_int recover_ns; /* until writes were available again; 0 without an outage */
    bool until_undo;           /* they were only after Ordeal's undo */
    struct opt_int healthy_ns; /* until every member had recovered, if no go came in between */
};

struct gameday {
    bool played; /* false: an ordinary run, and the rest is empty */
    struct {
        size_t count;
        struct gameday_note *items;
    } notes;
    struct {
        size_t count;
        struct gameday_decision *items;
    } decisions;
    struct {
        size_t count;
        struct gameday_response *items;
    } responses;
};

/* For every format: "12.3 s" or "no note"; "2.0 s", "no outage", "not recovered" ... */
const char *gameday_detect_text(struct arena *arena, const struct gameday_response *response);
const char *gameday_alert_text(struct arena *arena, const struct gameday_response *response);
const char *gameday_recover_text(struct arena *arena, const struct gameday_response *response);

#endif
