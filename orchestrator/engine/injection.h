/* SPDX-License-Identifier: MIT */
/*
 * Steps of a run under way and their faults, one on each node of a step. Part of the insides of a
 * run, like engine_state.h, which includes this.
 */
#ifndef ORDEAL_ORCHESTRATOR_INJECTION_H
#define ORDEAL_ORCHESTRATOR_INJECTION_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/os/loop.h"
#include "orchestrator/scenario/target.h"
#include "topologies/ha/ha.h"
#include "topologies/topology.h"

struct engine;
struct step_run;
struct switchover;

/* Who takes the writes at some moment: a failover leads away from that. */
struct writer {
    const struct topology_node *node; /* NULL: not known */
    uint32_t timeline;
};

/* One fault on one node. */
struct injection {
    struct injection *next; /* of all of the run, newest first */
    struct step_run *run;
    const char *uid;
    const struct topology_node *node;             /* that it acts on */
    const struct topology_node *agent;            /* that executes it; its clock is f0's and f1's */
    json_t *params, *result, *witness, *standbys; /* owned; standbys: gaps before it */
    json_t *doubted;  /* owned; an observation that a reboot of its node would explain */
    int64_t since_ns; /* when its hold began */
    bool reconnected; /* its agent was away after it was sent */
    size_t witnesses_open;
    int64_t heartbeats, slowest_ns; /* that its agent answered since it was sent */
    int64_t guardian_slowest_ns;    /* that the guardian there took for an answer meanwhile */
    loop_handle timer;
    bool able;          /* its node can do it: waits for the others, then for the disk */
    bool sent;          /* fault.inject went out: there may be something to undo */
    bool journaled;     /* fault.injected or fault.failed */
    bool failed;        /* fault.failed: no skipped one */
    bool booting;       /* the node restarts, and has not said what became of it */
    int64_t gone_ns;    /* since then, on the clock of the boot that ended */
    bool looking, held; /* the last look is under way; its time is over meanwhile */
    bool undoing, undone;
    bool stalled_archiver; /* a WAL segment waited while it was active */
    bool powered_on;       /* its undo has been asked for */
    bool heard;            /* fault.heartbeats: no further one counts */
    bool over;             /* counts no longer for its step */
};

enum step_state { STEP_IDLE, STEP_SCHEDULED, STEP_RUNNING, STEP_ENDED };

struct step_run {
    struct engine *engine;
    const struct step *step;
    size_t index;
    enum step_state state;
    int64_t due_ns, started_ns, ended_ns;
    int64_t booted_ns;    /* when it last waited for a booting node, or 0 */
    int64_t effective_ns; /* its first fault was injected; 0: none was so far */
    loop_handle timer;
    size_t open;          /* injections that are not over */
    size_t asking;        /* questions without an answer: can a node do it? what else is on it? */
    const char *unused;   /* why its faults reach no user, or NULL */
    struct writer writer; /* at its start */
    struct switchover *switchover; /* that it has requested, or NULL */

    /* On a game day: */
    bool withheld, declined;   /* it waits for the operator; who said skip */
    int64_t fixed_ns;          /* not 0: when it is due, whatever the earlier steps did */
    struct target_nodes shown; /* not empty: it may act only on these */
    bool has_random;
    uint64_t random; /* makes the choices that the operator was shown */
};

void step_begin(void *argument);
void step_ended(struct step_run *run);
/* No node fits a step's target. May one do so soon: a server recovers, or nobody is primary yet? */
bool step_may_wait(const struct ha_state *state, int64_t waited_ms);
/* On this node, for this reason: never a pass of the step. */
void step_skip(struct step_run *run, const char *node, const char *reason);
/* How far behind each standby is; the caller owns it. */
json_t *step_standbys_json(const struct ha_state *state);
/* What is at stake just before a fault or a switchover; takes `standbys`. */
void step_journal_exposure(struct engine *engine, const char *uid, json_t *standbys);
/* From the primary of `state`; `to` may be NULL. The step ends with the manager's answer. */
MUST_CHECK enum status switchover_start(struct step_run *run, const struct topology_node *to,
                                        const struct ha_state *state, struct error *err);
/* Blocking, at the end: a switchover that is under way is waited for. */
void switchovers_end(struct engine *engine);
void injection_start(struct step_run *run, const struct topology_node *node, json_t *params,
                     const struct ha_state *state);
void injection_undo(struct injection *injection);
/* Which one it is, as each of its events begins. */
json_t *injection_json(const struct injection *injection);
/* One of those that `asking` counts has answered; after the last one the faults go out. */
void step_asked(struct step_run *run);

/* It is there: look at it again before its end, and then undo it. */
void looks_hold(struct injection *injection);
/* It is undone, by whom: settles what the last observation left open. */
void looks_undone(struct injection *injection, const char *by);
/* Its step waits for a look at what is on its node already: it may end what that is on. */
void looks_before(const struct injection *next);
/*
 * The agent of a node answered a heartbeat: how well it lives with its faults. Counts from the
 * moment that a fault is sent until its undo, of an instant until the first answer after it.
 * `guardian_ns`: what the agent says of its guardian, -1: nothing.
 */
void injection_heartbeat(struct engine *engine, const struct topology_node *node, int64_t took_ns,
                         int64_t guardian_ns);
/* The guardian said that it undid one. */
void injection_notified(struct engine *engine, const struct topology_node *node,
                        const json_t *params);
/* An agent is there again: perhaps it was restarted by one. */
void injections_connected(struct engine *engine, const struct topology_node *node);
/* Blocking, when the cluster is back: what nodes that restarted have to say. */
void injections_end_boots(struct engine *engine);
/* Blocking, at the end: everything that was sent and is not known to be undone. */
MUST_CHECK enum status injections_undo_all(struct engine *engine, struct error *err);

#endif
