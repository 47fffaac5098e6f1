/* SPDX-License-Identifier: MIT */
/*
 * What several checks need to know about a run: its faults on the client's clock, its timelines,
 * its nodes, what its scenario expects, and lists of reasons.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_EVIDENCE_H
#define ORDEAL_ORCHESTRATOR_CHECKS_EVIDENCE_H

#include "lib/base/buffer.h"
#include "orchestrator/checks/check.h"

struct evidence_fault {
    const json_t *event; /* fault.injected, or switchover */
    const char *uid, *step, *fault, *node;
    bool placed;                    /* f0 and f1 could be brought to the client's clock */
    int64_t f0_ns, f1_ns, error_ns; /* client's clock */
    int64_t silenced_ns; /* client's clock, at the latest: its node's PostgreSQL answered nobody
                            from then on; 0: not known */
    int64_t undone_ns;   /* client's clock, 0: not undone or not placed */
    int64_t held_ns;     /* the same, at the latest: it was not being undone until then */
    int64_t heartbeats;  /* that its agent answered meanwhile; 0: not told */
    int64_t slowest_heartbeat_ns, heartbeat_bound_ns;
    int64_t slowest_guardian_ns; /* answer of the guardian there; -1: not told */
    bool holds;
    bool reset;           /* the watchdog reset its node while it was active, which ended it */
    const json_t *effect; /* that counts: of a fault that holds, what was last seen */
    const char *effect_text;
    bool effective; /* seen active, and no witness says that it is absent */
};

struct evidence_faults {
    size_t count;
    struct evidence_fault *items; /* in order of the journal */
};

struct evidence_faults evidence_faults(const struct record *record, struct arena *arena);
/* The earliest placed one, or NULL. */
const struct evidence_fault *evidence_first_fault(const struct evidence_faults *faults);

/* Timelines of the final primary: `ends[i]` closes `timelines[i]`; its own has no end. */
struct evidence_history {
    bool known;
    const char *node;
    uint32_t timeline;
    size_t count;
    uint32_t *timelines;
    uint64_t *ends;
};

struct evidence_history evidence_history(const struct record *record, struct arena *arena);
/* End of an ancestor; false for the final timeline itself and for those that it does not have. */
bool evidence_timeline_end(const struct evidence_history *history, uint32_t timeline,
                           uint64_t *ret_lsn);
/* "0/3000148"; false when malformed. */
bool evidence_lsn(const char *text, uint64_t *ret_lsn);

/* Names of the topology's nodes with role database, NULL-terminated. */
const char *const *evidence_database_nodes(const struct record *record, struct arena *arena);
/* "quorum", "no-loss", "local" or "none" ("quorum" when the topology is silent). */
const char *evidence_promise(const struct record *record);
/* "HOST:PORT" of the endpoint; NULL when clients use a list of hosts. */
const char *evidence_endpoint(const struct record *record, struct arena *arena);
/* The step of the recorded scenario with that name, or NULL. */
const json_t *evidence_step(const struct record *record, const char *step);
/* Does any step say what is expected of it? */
bool evidence_expects(const struct record *record);
/* Does the scenario say what is healthy? */
bool evidence_declares_steady_state(const struct record *record);
/*
 * expect.NAME of a step of the method ("yes", "no", "any", "continue", "stall", "may-stall"), or
 * NULL. The value that the step was started with takes precedence over the scenario's.
 */
const char *evidence_expectation(const struct record *record, const char *step, const char *name);
/* Is expect.NAME of that step this value? */
bool evidence_step_expects(const struct record *record, const char *step, const char *name,
                           const char *value);
/* The instant of an event on the client's clock; false when it cannot be placed. */
bool evidence_instant(const struct record *record, const json_t *event, int64_t *ret_ns);
/*
 * How things are in the end: the last `most_ms` before `to_ns`, or less when not every member was
 * back by then. Returns when that begins; both on the client's clock.
 */
int64_t evidence_settled(const struct record *record, int64_t to_ns, int64_t most_ms);

/* Reasons for a verdict: the first ones in words, all of them counted. */
enum { REASONS_KEPT = 8 };
struct reasons {
    struct arena *arena;
    size_t count;
    const char *texts[REASONS_KEPT];
};

void reasons_add(struct reasons *reasons, const char *format, ...) PRINTF_LIKE(2, 3);
/* "first; second and 3 more", "" when there are none. */
const char *reasons_text(const struct reasons *reasons);

/* Append a text to result->unjudged. */
void evidence_unjudged(struct check_result *result, const char *format, ...) PRINTF_LIKE(2, 3);
/* Append a text to details.warnings: reports show it, and the verdict stays as it is. */
void evidence_warning(struct check_result *result, const char *format, ...) PRINTF_LIKE(2, 3);
/* Set a member of result->details; takes the value. */
void evidence_detail(struct check_result *result, const char *name, json_t *value);
double evidence_ms(int64_t ns);
/* A JSON number of ms with three decimals. */
json_t *evidence_json_ms(int64_t ns);

#endif
