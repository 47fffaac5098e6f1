/* SPDX-License-Identifier: MIT */
/*
 * One fault on one node: the requests to its agent, whose replies take it through its life cycle.
 * The steps of a run, --set, `ordeal recover` and `ordeal inject` decide only when to ask, send,
 * observe and undo. Functions that return a status block; the others post a request.
 */
#ifndef ORDEAL_ORCHESTRATOR_INJECTION_INJECTION_H
#define ORDEAL_ORCHESTRATOR_INJECTION_INJECTION_H

#include "faults/fault.h"
#include "orchestrator/injection/life_cycle.h"
#include "orchestrator/scenario/survey.h"
#include "topologies/cluster/boots.h"

enum { IN_FLIGHT_MS = 15000 }; /* for the reply to fault.inject, before an undo overtakes it */
enum { UNDO_MS = 60000 };

/* What the injections of one command share. */
struct injector {
    struct arena *arena; /* outlives the cluster */
    struct cluster *cluster;
    const struct topology *topology;
    struct boots *boots;
    bool hurried; /* an undo is not repeated while the node that it powered on boots */
    /* Called before and after injection_await_undo() waits for a boot; may be NULL. */
    void (*awaits_boot)(void *argument, const struct topology_node *node, bool waiting);
    void *argument;
};

struct injection {
    const struct injector *injector;
    const struct fault *fault;
    const char *uid;
    const struct topology_node *node;  /* that it acts on */
    const struct topology_node *agent; /* that executes it, and on whose clock its times are */
    json_t *params;
    int64_t hold_ms;
    int64_t extra_ms;             /* its agent lets it stay so much longer */
    bool copy_kept, holds_quorum; /* as in the request fault.inject */
    /* Called after each transition; may be NULL. */
    void (*changed)(struct injection *injection, enum injection_event event);

    enum injection_state state;
    struct error error;                         /* the last error or refusal */
    const struct fault_inject_reply *result;    /* NULL: it is not known to have been injected */
    const struct fault_observe_reply *observed; /* the last observation; NULL if that failed */
    struct fault_undo_reply undo;               /* in the state UNDONE */
    int64_t lost_ns; /* when REBOOTING began, on the clock of the boot that ended; 0: unknown */

    /* The rest is for the steps of a run, in the engine. */
    struct injection *next; /* newest first */
    struct step_run *run;
    bool over;                /* its step no longer waits for it */
    bool reconnected;         /* its agent was away after it was sent */
    bool refuted;             /* a witness has seen no effect */
    bool kept_data;           /* its member was seen to be back with its own data directory */
    bool deferred;            /* an erase of the last copy: READY until its member is released */
    bool stalled_archiver;    /* a WAL segment waited while it was active */
    struct standby_lags lags; /* before it */
    struct {
        size_t count;
        const struct run_witness *items; /* NULL unless fault.injected waits for them */
    } witnesses;
    size_t witnesses_open;
    int64_t since_ns, until_ns; /* of its hold; the end is set with the last observation */
    loop_handle timer;
    const struct fault_observe_reply *doubted; /* a reboot of its node would explain it */
    struct {
        int64_t answered, slowest_ns, guardian_slowest_ns;
        bool journaled;
    } heartbeats;
};

/* In the state ASKING. Takes `params`. `fault` may be NULL if it will only be undone. */
struct injection *injection_new(const struct injector *injector, const struct fault *fault,
                                const char *uid, const struct topology_node *node, json_t *params,
                                int64_t hold_ms);
/* Whether the agent can do it; with `policy`, first whether the node's policy allows it. */
void injection_ask(struct injection *injection, bool policy);
/* The instant at which so many faults begin together, on our clock; 0: one need not wait. */
int64_t injection_instant_ns(size_t count);
/* `at_ns` is such an instant. `preparation_ms` is of the fault's forecast. */
void injection_send(struct injection *injection, int64_t at_ns, int64_t preparation_ms);
void injection_observe(struct injection *injection, int64_t timeout_ms);
/* Does nothing if it was not sent, or if it is or is being undone. */
void injection_undo(struct injection *injection);
/* A refusal or an error of the orchestrator's own. */
void injection_fail(struct injection *injection, enum injection_event event,
                    const struct error *error);

/* Its agent is connected again. A node that has rebooted is asked what became of the fault. */
void injection_reconnected(struct injection *injection);
/* Any notification fault.undone of its agent. */
void injection_notified(struct injection *injection, const struct fault_undone_reply *undone);

/* Waits while it is in that state. Each request has a deadline, so INT64_MAX is safe. */
enum status injection_await(const struct injection *injection, enum injection_state state,
                            int64_t deadline_ns, struct error *err);
/* Blocks. Afterward it is not REBOOTING: a node that has not reported counts as an error. */
void injection_end_reboot(struct injection *injection);
/*
 * After injection_undo(). If the agent was away, waits for its boot and asks once more. An error
 * means that the fault may still be active.
 */
enum status injection_await_undo(struct injection *injection, struct error *err);
/* Both, and again every second until the deadline, for an undo that waits for a rebuild. */
enum status injection_undo_until(struct injection *injection, int64_t deadline_ns,
                                 struct error *err);

#endif
