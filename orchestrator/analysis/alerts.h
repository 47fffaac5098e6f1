/* SPDX-License-Identifier: MIT */
/* What Prometheus saw of a run. Times are on the client node's clock; 0: it did not happen. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_ALERTS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_ALERTS_H

#include "orchestrator/analysis/injections.h"
#include "orchestrator/analysis/periods.h"

struct alert {
    const char *name, *labels;
    int64_t begun_ns, fired_ns, ended_ns; /* it begins as pending, unless its rule has no `for` */
    bool before;                          /* it had begun before the first fault */
    bool of_old_rule;                     /* so had one of its rule, with any labels */
    bool must_end; /* the faults explain it, or a step expects its rule by name */
};

enum alert_outcome { ALERT_NONE, ALERT_FIRED, ALERT_WAS_PENDING, ALERT_UNKNOWN };

struct alert_response {
    const struct injected *fault; /* the first one of its step */
    enum alert_outcome outcome;
    const struct alert *alert; /* the first that fired, or else one that was pending; or NULL */
    int64_t ns;                /* from the fault until it fired */
    const char *text;          /* "NAME fired after 12.3 s", "no alert" ... */
    const struct alert *unexplained; /* one that fired and does not count, or NULL */
};

struct alerts_seen {
    const struct event_alerts_begin *watch; /* NULL: the topology names no Prometheus */
    struct {
        size_t count;
        struct alert *items;
    } list;
    int64_t until_ns;        /* the last answer; 0: unknown */
    struct periods silences; /* of Prometheus */
    struct {
        size_t count;
        const struct alert_response *items; /* for each step that has caused a fault */
    } responses;
};

/* `running`: the journal is that of a game day in progress. */
struct alerts_seen alerts_find(const struct record *record, const struct injections *faults,
                               bool running);
/* To the alerts of that name, or of ANY_ALERT, that began between the fault and `until_ns`. */
struct alert_response alerts_response(const struct alerts_seen *seen, const struct injected *fault,
                                      const char *name, int64_t until_ns);
/* When the next fault began, to which later alerts belong. */
int64_t alerts_next_fault_ns(const struct injections *faults, const struct injected *fault);
/* The distinct names of those for which `counts` holds; NULL if there is none. */
const char *alerts_names(const struct alerts_seen *seen, bool (*counts)(const struct alert *alert));

#endif
