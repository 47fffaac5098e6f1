/* SPDX-License-Identifier: MIT */
/* The load of a run. Part of the insides of a run, like engine_state.h, which includes this. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_LOAD_H
#define ORDEAL_ORCHESTRATOR_ENGINE_LOAD_H

#include "orchestrator/engine/step.h"
#include "orchestrator/progress/status_line.h"
#include "orchestrator/scenario/probe.h"

/* What one client node says about its load. */
struct load_node {
    const struct topology_node *node;
    bool running, ended, complete;
    int64_t workers;
    int64_t told_ns; /* when it last told, on the orchestrator's clock */
    int64_t now_ns, acked, p50_us, p99_us, last_ack_ns; /* of load.status */
    int64_t errors;           /* transactions that ended without counting as acknowledged */
    int64_t weak;             /* the weak commits among them */
    struct opt_int failed_ns; /* of load.status; unknown from agents up to 1.0 */
    int64_t returned_ns;      /* the end of the last outage, on the same clock */
    char refusal[200];        /* an error of the server, from before the first write */
    double rate;
    uint32_t timeline;
    char writer[TOPOLOGY_NAME_MAX + 1];
    /* Of the first one, for all: the load as fitted to the primary. */
    json_t *workload, *probes;
    int64_t login_ms; /* 0: not measured */
    bool slow;
    bool may_yield;     /* the endpoint is a pooler, and the load still keeps connections there */
    int64_t watched_ns; /* this and the next: for the event load.end */
    json_t *messages;
};

struct load_sample {
    int64_t at_ns, acked;
};

MUST_CHECK enum status load_prepare(struct engine *engine, const char *primary, struct error *err);
MUST_CHECK enum status load_begin(struct engine *engine, const char *primary, struct error *err);
MUST_CHECK enum status load_baseline(struct engine *engine, struct error *err);
/* The workload's counter at an instant of the first client node's clock. */
struct load_mark {
    int64_t at_ns, acked;
};
struct load_mark load_mark(const struct engine *engine);
/* Records the time since the mark as the baseline. */
void load_journal_baseline(struct engine *engine, struct load_mark from);
/* The error of a baseline that saw no acknowledged write. */
void load_explain_timeout(const struct engine *engine, struct error *err);
/* Tells the workload and the scenario's loads to stop, and waits for nothing. */
void load_abort(struct engine *engine);
/* Goes on for 10 s after a failed first attempt, other than in an outage before `since_ns`. */
MUST_CHECK enum status load_watch_failures(struct engine *engine, int64_t since_ns,
                                           struct error *err);
MUST_CHECK enum status load_end(struct engine *engine, struct error *err);
MUST_CHECK enum status load_drop(struct engine *engine, struct error *err);
void load_notified(struct engine *engine, const struct topology_node *node, const char *method,
                   const json_t *params);
int64_t load_last_ack_ns(const struct engine *engine); /* orchestrator's clock, 0: none */
int64_t load_acked_last_second(const struct engine *engine);
double load_rate(const struct engine *engine);
struct probe_view load_view(const struct engine *engine, const struct ha_state *state);
/* For the status line. */
struct writes load_writes(const struct engine *engine);
/* The newest writer that the load or this state of the cluster knows of. */
struct writer load_writer(const struct engine *engine, const struct ha_state *state);
/* Does another node acknowledge writes now? A new timeline on the same node does not count. */
bool load_left(const struct engine *engine, const struct writer *writer);
/* A failover away from this writer is expected from here on; at first from the baseline's. */
void load_expect_move(struct engine *engine, const struct writer *writer);
/* The failover that was expected last has been seen. */
bool load_moved(const struct engine *engine);
/* The load runs and has had writes acknowledged, but none within the last second. */
bool load_stalled(const struct engine *engine);

/* ---- engine_user_loads.c: the scenario's `loads` ---- */

struct record;

struct user_load_run {
    struct user_load_run *next;
    const char *name, *node;
    const json_t *spec; /* what its agent is sent */
    const struct user_load_check_reply *ready;
    bool started, running;
    int64_t at_ns, transactions, failed_exits; /* of its last status */
    struct load_mark counted_from;             /* for the rate of a stated load */
    char last_error[512];
};

/* For the preflight: asks each load's node whether it could run, and refuses the run otherwise. */
void user_loads_check(struct engine *engine);
MUST_CHECK enum status user_loads_begin(struct engine *engine, struct error *err);
/* After the baseline: STATUS_FAILED if a load keeps failing without doing any work. */
MUST_CHECK enum status user_loads_working(struct engine *engine, struct error *err);
void user_loads_notified(struct engine *engine, const struct topology_node *node,
                         const json_t *params);
/* Takes over those of a run whose orchestrator died. */
void user_loads_resume(struct engine *engine, const struct record *record);
/* Stops those that are running. */
void user_loads_end(struct engine *engine);

/* ---- control/slow_members.c ---- */
/* Sets the workload and the probes of the first client node: the scenario's, or less. */
void load_fit_to_members(struct engine *engine, const char *primary);

/* ---- control/pooler.c ---- */
/* After load_fit_to_members(). */
void pooler_fit_load(struct engine *engine);
/* When a client node reports a full pool. */
void pooler_make_room(struct engine *engine);

#endif
