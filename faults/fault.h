/* SPDX-License-Identifier: MIT */
/*
 * The fault contract. A fault is one file that ends in one descriptor, and one line in faults.def.
 * The agent drives it:
 *
 *     validate -> supported -> prepare -> RECORD DURABLE (guardian) -> inject -> observe: active?
 *         ... lease renewals ...  -> undo -> observe: absent? -> record closed
 *
 * prepare() changes nothing. It fills the record with everything that inject(), observe() and
 * undo() need, and with exact handles only: a pid and its start time, the name of the fault's own
 * table, a prior value. Nothing is injected before the guardian has made that record durable.
 * undo() works from the record alone, in a fresh process after a crash, any number of times, also
 * when inject() never ran or stopped half-way. Only undo() can get a damaged record: see tables.h.
 *
 * A fault knows neither agent nor orchestrator: what it needs comes through the context. It blocks
 * as it likes within its deadline; it runs in a job process, never in a poll loop.
 */
#ifndef ORDEAL_FAULTS_FAULT_H
#define ORDEAL_FAULTS_FAULT_H

#include <jansson.h>
#include <stdint.h>

#include "faults/call.h"
#include "faults/context.h"
#include "faults/example.h"
#include "faults/impact.h"
#include "faults/metric.h"
#include "faults/tables.h"
#include "lib/base/error.h"
#include "lib/data/param.h"

enum { FAULT_ABI = 1 };

enum effect { EFFECT_UNKNOWN, EFFECT_ABSENT, EFFECT_PARTIAL, EFFECT_ACTIVE };

struct observation {
    enum effect effect;
    char text[256]; /* one line for people: "3 of 3 processes are gone" */
    /* `over: true` in the numbers of an absent effect: whatever it was on has ended (fenced) */
    json_t *numbers;   /* object, or NULL; the caller owns it */
    bool unobservable; /* the record was enough for the undo, but is too damaged for observe() */
};

enum fault_executor {
    EXECUTE_NODE, /* by the agent of the target node */
    EXECUTE_POWER /* by the power agent, for a node that cannot keep a lease itself */
};

/* Kinds of failure that an HA manager handles differently, and in different times. */
enum fault_failure {
    FAILURE_OTHER,        /* none of these: no failover time is predicted */
    FAILURE_NODE,         /* the node is gone, or cut off from everybody */
    FAILURE_POSTGRES,     /* PostgreSQL has crashed; the manager runs */
    FAILURE_HANG,         /* PostgreSQL hangs, which blocks the manager's queries, too */
    FAILURE_PARTIAL_HANG, /* its drive or its postmaster hangs; open sessions still answer reads */
    FAILURE_MANAGER,      /* the manager's daemon hangs; PostgreSQL runs */
    FAILURE_MANAGER_EXIT, /* the daemon dies; its service manager may start it again */
    FAILURE_DCS_LINK,     /* the node cannot reach the DCS */
    FAILURE_SWITCHOVER,   /* planned; of the step of that name, not of a fault */
};

/* Conditions of a server that a certificate asks for. */
enum fault_condition {
    CAUSES_SWAPPING = 1 << 0,
    CAUSES_OOM_KILL = 1 << 1,
    CAUSES_MULTIXACT_CONTENTION = 1 << 2,
    CAUSES_CONNECTION_STORM = 1 << 3,
    CAUSES_OOM_WITHOUT_SWAP = 1 << 4, /* a ramp through the page cache, on a host without swap */
    CAUSES_DRIVE_FAILURE = 1 << 5,    /* reads and writes */
    CAUSES_BLOCKED_WRITES = 1 << 6,
    CAUSES_BLOCKED_READS = 1 << 7,
    CAUSES_POWER_LOSS = 1 << 8,
};

struct fault {
    int abi; /* FAULT_ABI */
    const char *name, *summary;
    enum fault_executor executor;
    bool holds; /* true: lasts until undo, `for:` is compulsory; false: an instant */
    /* An instant whose record stays open: a run undoes it when the members have recovered. */
    bool undone_last;
    /* inject() ends with the node, which boots again by itself: observe() is asked after that. */
    bool reboots;
    /* The server works on until it needs what the fault has taken; a failover counts from then. */
    bool latent;
    /* inject() may take as long as it reports progress: lib/os/work.h and context->advanced. */
    bool reports_progress;
    bool reversible;      /* false: undo cannot bring back what was lost */
    const char *restores; /* what restores service when it is irreversible: "restart, rejoin" */
    const char *loses;    /* what can be lost, for `ordeal plan` */
    const char *leaves;   /* what may be left if the undo is given up; NULL: only its effect */
    /* On one node. It decides which nodes must consent, and what a run must prove first. */
    enum fault_cost cost;
    unsigned paths; /* enum fault_paths; the application's data or the archive go with their cost */
    const char *application_data; /* how it can come to that cost */
    const char *excludes; /* group: two active faults of one group on one target are refused */
    const char *secret;   /* member of its record that may hold one, and so stays on the node */
    const struct param *params; /* FAULT_TABLES sets these three */
    size_t params_size;
    const struct schema *(*record)(void);
    const char *params_key; /* the record keeps the parameters under it, for context->params */
    const char *limitation; /* what it does not model, for the report of every run that uses it */
    const struct fault_metrics *metrics; /* NULL: reports show none */
    const struct fault_plot *plots;      /* likewise */
    const struct fault_ramp *ramps;      /* NULL: none */
    struct fault_manual manual;
    struct fault_example example;
    unsigned needs; /* enum fault_needs */
    enum fault_destroys destroys;
    struct fault_tests tests;
    const struct fault_variant *variants; /* NULL: `ordeal explore` does not use it */

    /* Pure: what param tables cannot say. Optional. */
    enum status (*validate)(const struct fault_params *params, struct error *err);
    /*
     * Optional and pure, of a fault that also works through a connection string, with an ordinary
     * role. Lowers integer parameters until it uses at most so many connections, the one that
     * observes included. STATUS_UNSUPPORTED if they are too few, or the parameters need agents.
     */
    enum status (*fit_url)(struct fault_params *params, int64_t connections, struct error *err);
    /* No side effect: STATUS_UNSUPPORTED, with a remedy, if the host lacks what inject() needs. */
    enum status (*supported)(const struct fault_context *context, const struct fault_params *params,
                             struct error *err);
    /*
     * Optional, for what the member `paths` cannot say: appends the absolute paths that inject()
     * fills, slows, freezes or takes away; a whole file system by its mount point. No side effect.
     * The owner of a node may protect paths: a fault that touches one is refused.
     */
    enum status (*touches)(const struct fault_context *context, const struct fault_params *params,
                           json_t *paths, struct error *err);
    /* Optional, without side effect: adds what it would do on this particular host. */
    void (*forecast)(const struct fault_context *context, const struct fault_params *params,
                     struct forecast *forecast);
    enum status (*prepare)(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err);
    enum status (*inject)(const struct fault_context *context, const struct undo_record *record,
                          struct error *err);
    /* Asks the kernel or PostgreSQL, not our memory. */
    enum status (*observe)(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err);
    enum status (*undo)(const struct fault_context *context, const struct undo_record *record,
                        struct error *err);
    /*
     * Optional: the same question asked on another node (context->node is the witness's), which
     * sees the effect better. Same answers as observe().
     */
    enum status (*witness)(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err);
    /*
     * Optional, of a fault that holds: its effect builds up after inject(), and is there so long
     * after it. What observe() sees just before the undo counts then, not what it saw at first.
     * A function where it depends on the parameters.
     */
    int64_t settle_ms;
    int64_t (*settles_ms)(const struct fault_params *params);
    /* Optional and pure: what it is to an HA manager when it hits the primary's node. */
    enum fault_failure (*failure)(const struct fault_params *params);
    /* Optional and pure: with these parameters it costs nothing. */
    bool (*is_harmless)(const struct fault_params *params);
    /* Optional and pure: with these parameters it can leave a lasting gap in the archive. */
    bool (*leaves_gap)(const struct fault_params *params);
    /* Optional and pure: enum fault_impact, or-ed. See fault_impact(). */
    unsigned (*impact)(const struct fault_params *params);
    /*
     * Optional and pure: the conditions (enum fault_condition, or-ed) that an active effect with
     * these numbers shows. With `numbers` NULL: those that it may cause.
     */
    unsigned (*causes)(const struct fault_params *params, const json_t *numbers);
};

/* NULL when there is none; the list ends with NULL and is in faults.def's order. */
const struct fault *fault_find(const char *name);
const struct fault *const *fault_list(void);
/* Parameters complete and valid (param_complete(), then validate()). */
enum status fault_validate(const struct fault *fault, json_t *params, struct error *err);
/* An agent's answer to fault.supported: STATUS_UNSUPPORTED unless it may inject the fault. */
enum status fault_check_answer(const json_t *answer, struct error *err);
/* A record as others than its node may see it; the caller owns that. */
json_t *fault_public_record(const struct fault *fault, const json_t *record);
/* These and fault_impact() also take the incomplete parameters of a plan or an older run. */
enum fault_failure fault_failure_kind(const struct fault *fault, const json_t *params);
unsigned fault_causes(const struct fault *fault, const json_t *params, const json_t *numbers);
/* Its effect builds up after inject(); and for how long, with valid parameters. */
bool fault_builds_up(const struct fault *fault);
int64_t fault_settle_ms(const struct fault *fault, const json_t *params);
/* With valid parameters: STATUS_INVALID when it would be undone before its effect was complete. */
enum status fault_check_settled(const struct fault *fault, const json_t *params, int64_t hold_ms,
                                struct error *err);
/*
 * `effect` {state, text, numbers} is what was seen just before the undo. Does it say how the fault
 * held? Not when all that it was on has ended: what was seen at first counts then.
 */
bool fault_last_look_counts(const json_t *effect);
const char *effect_name(enum effect effect); /* "active" ... */
enum effect effect_from_name(const char *name);
void observation_set(struct observation *observation, enum effect effect, json_t *numbers,
                     const char *format, ...) PRINTF_LIKE(4, 5);

#endif
