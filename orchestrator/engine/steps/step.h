/* SPDX-License-Identifier: MIT */
/* The steps of a run and their faults, one on each node of a step. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_STEP_H
#define ORDEAL_ORCHESTRATOR_ENGINE_STEP_H

#include "orchestrator/injection/injection.h"
#include "orchestrator/record/events.h"
#include "orchestrator/scenario/target.h"
#include "topologies/ha/ha.h"

struct engine;
struct switchover;

/* The server that takes the writes at some moment. A failover leads away from it. */
struct writer {
    const struct topology_node *node; /* NULL: not known */
    uint32_t timeline;
};

enum step_state { STEP_IDLE, STEP_SCHEDULED, STEP_RUNNING, STEP_ENDED };

struct step_run {
    struct engine *engine;
    const struct step *step;
    size_t index;
    enum step_state state;
    int64_t due_ns, started_ns, ended_ns;
    int64_t surveyed_ns;  /* when its last survey of the members began */
    int64_t booted_ns;    /* when it last waited for a booting node, or 0 */
    int64_t effective_ns; /* its first fault was injected; 0: none was so far */
    loop_handle timer;
    size_t open;          /* injections that are not over */
    size_t asking;        /* questions without an answer: can a node do it? what else is on it? */
    const char *unused;   /* why its faults reach no user, or NULL */
    struct writer writer; /* at its start */
    struct switchover *switchover; /* that it has requested, or NULL */
    struct wait *wait;             /* of a `wait-for` that has begun, or NULL */
    struct ramp_run *ramp;         /* of a ramp that has begun, or NULL */
    struct flap_run *flap;         /* likewise of a fault that flaps */
    /* The target that it stops instead of erasing it, as the survey saw that; or NULL. */
    struct last_copy *last_copy;
    bool holds_quorum; /* as the data gate has answered */

    /* On a game day: */
    bool withheld, declined;   /* it waits for the operator; who said skip */
    int64_t fixed_ns;          /* not 0: when it is due, whatever the earlier steps did */
    struct target_nodes shown; /* not empty: it may act only on these */
    bool has_random;
    uint64_t random; /* makes the choices that the operator was shown */
};

struct action_wait {
    const struct step_run *request;     /* the action whose failover is expected last, or NULL */
    const char *started;                /* of the primary before it, or NULL */
    const struct topology_action *last; /* that has succeeded, or NULL */
    int64_t ended_ns;                   /* of that action, or of a later undo command */
    int64_t ack_ns, resumed_ns;         /* the latest write; the first after the latest outage */
    uint32_t timeline;                  /* the newest that was written on */
    int64_t limit_ns;                   /* of the watch; 0 before it */
    bool cut_short;                     /* by that limit */
};

/* An optional step that a node has refused in the preflight, and would affect from any target. */
struct veto {
    const char *step, *reason;
};

/* The state of the method, which method.c and the steps own. */
struct method_run {
    struct step_run *steps;
    struct injection *injections; /* of the steps, newest first */
    struct action *actions;       /* that were started, newest first */
    struct action_wait action_wait;
    int64_t started_ns;              /* 0 before the method */
    const struct ha_state *at_start; /* the roles then; NULL before */
    int64_t changed_ns;              /* when a fault last changed its state */
    uint64_t random;
    loop_handle poll_timer;
    json_t *connections; /* for target_scope; NULL if no step needs them */
    struct connections_poll *connections_polls;
    size_t switchovers;                      /* and actions: requested and not refused */
    const char *given_up;                    /* why the remaining steps are skipped, or NULL */
    struct error failed;                     /* of a step; ends the method */
    bool skipped;                            /* a step was, because a node cannot do it */
    bool refused;                            /* a step was, for lack of a proof */
    const char *restore_failure;             /* of the trial restore, or NULL */
    const struct topology_node *copy_holder; /* has set its data aside in this run, or NULL */
    struct {
        size_t count;
        const struct veto *items;
    } vetoes;
    struct last_undo *last_undos; /* see last_undo.h; NULL: none */
};

void step_begin(void *argument);
void step_survey(struct step_run *run); /* asks the agents, and then calls the next */
void step_surveyed(void *argument, const struct ha_state *state); /* `argument` is the step_run */
void step_ended(struct step_run *run);
/* No node fits a step's target. May one do so soon: a server recovers, or nobody is primary yet? */
bool step_may_wait(const struct ha_state *state, int64_t waited_ms);
/* On this node, for this reason: never a pass of the step. */
void step_skip(struct step_run *run, const char *node, const char *reason);
/* Journals the load and the lag of the standbys just before an action or a switchover. */
void step_journal_exposure(struct engine *engine, const char *uid, const struct ha_state *state);
/* From the primary of `state`; `to` may be NULL. The step ends with the manager's answer. */
enum status switchover_start(struct step_run *run, const struct topology_node *to,
                             const struct ha_state *state, struct error *err);
/* Blocking, at the end: a switchover that is under way is waited for. */
void switchovers_end(struct engine *engine);

/* ---- connections.c ---- */

void connections_begin(struct engine *engine);
void connections_refresh(struct engine *engine);

/* ---- wait_for.c ---- */

void wait_begin(struct step_run *run);
void waits_poll(struct engine *engine, const struct ha_state *state); /* `state` may be NULL */

/* ---- step_ramp.c ---- */

bool ramp_has_measured(const struct step_run *run); /* then the hold of the level ends */
void ramp_note_failure(struct step_run *run, const struct error *error); /* of fault.inject */
/* Injects the next level; only the first has `nodes`. The step ends when commits have recovered. */
void ramp_inject(struct step_run *run, const struct target_nodes *nodes, const json_t *first,
                 const struct ha_state *state);

/* ---- step_flap.c ---- */

void flap_inject(struct step_run *run, const struct target_nodes *nodes, const json_t *params,
                 const struct ha_state *state);
void flap_pause(struct step_run *run); /* when a period is over on all nodes */
void flap_surveyed(struct step_run *run, const struct ha_state *state); /* before a later period */

/* ---- until_healthy.c ---- */

/* Blocks while a step `pause: until-healthy` runs. Fails only if the run is aborted. */
enum status healthy_attend(struct engine *engine, struct error *err);
/* STATUS_FAILED with the reason unless every member streams and replays by the deadline. */
enum status healthy_await(struct engine *engine, int64_t deadline_ns, struct error *err);
/* Skips the steps that have not begun. */
void steps_give_up(struct engine *engine, const char *reason);

/* ---- step_fault.c ---- */

#define EACH_INJECTION(each, engine)                                                               \
    for (struct injection *each = (engine)->method.injections; each != NULL; each = each->next)

/* Takes `params`. */
struct injection *injection_start(struct step_run *run, const struct topology_node *node,
                                  json_t *params, int64_t hold_ms, const struct ha_state *state);
/* That on each of the nodes. */
void step_inject(struct step_run *run, const struct target_nodes *nodes, const json_t *params,
                 int64_t hold_ms, const struct ha_state *state);
/* One of those that `asking` counts has answered; after the last one the faults go out. */
void step_asked(struct step_run *run);
/* Initializes the members with which each event of a step's injection begins. */
#define ABOUT(injection)                                                                           \
    .uid = (injection)->uid, .step = (injection)->run->step->name,                                 \
    .fault = (injection)->fault->name, .node = (injection)->node->name
/* A resumed run knows the step and the fault only by their names. */
void injection_journal_undone(struct engine *engine, const struct injection *injection,
                              const char *step, const char *fault);
/*
 * For cluster_events; `argument` is the engine. Heartbeats count from the moment that a fault is
 * sent until its undo, or until the first one after a one-shot fault.
 */
void injections_heartbeat(void *argument, const struct topology_node *node, int64_t took_ns,
                          int64_t guardian_ns);
void injections_notified(struct engine *engine, const struct topology_node *node,
                         const struct fault_undone_reply *undone);
void injections_connected(struct engine *engine, const struct topology_node *node);
/* These three block. If a fault may still be active afterward, the run is not clean. */
void engine_undo(struct engine *engine, struct injection *injection);
void injections_undo_all(struct engine *engine); /* newest first; not those that are REBOOTING */
void injections_end(struct engine *engine);      /* when the cluster is back */

/* ---- step_hold.c ---- */

void hold_begin(struct injection *injection); /* ends with its undo */
void hold_observed(struct injection *injection);
void hold_undone(struct injection *injection); /* settles what the last observation left open */
/* The step of `next` waits until the faults that are on its node already have been observed. */
void hold_observe_before(const struct injection *next);

#endif
