/* SPDX-License-Identifier: MIT */
/* The state of the workload, for the files that fit, start and follow it. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_WORKLOAD_WORKLOAD_STATE_H
#define ORDEAL_ORCHESTRATOR_ENGINE_WORKLOAD_WORKLOAD_STATE_H

#include "orchestrator/analysis/outage/poor_time.h"
#include "orchestrator/engine/engine_state.h"

enum { LOAD_SAMPLES = 16 };

/* What one client node says about its load. */
struct load_node {
    const struct topology_node *node;
    bool running, ended, complete;
    int64_t workers;
    int64_t reported_ns; /* of its last status, on the orchestrator's clock */
    int64_t now_ns, acked, p50_us, p99_us, last_ack_ns; /* of load.status */
    int64_t errors;      /* transactions that ended without counting as acknowledged */
    int64_t stalled_ms;  /* for which a worker did not run, so far */
    int64_t weak;        /* the weak commits among them */
    int64_t failed_ns;   /* of load.status; 0: none */
    int64_t login_ns;    /* of load.status; 0: none yet */
    int64_t returned_ns; /* the end of the last outage, on the same clock */
    char refusal[200];   /* an error of the server, from before the first write */
    double rate;
    uint32_t timeline;
    char writer[TOPOLOGY_NAME_MAX + 1];
};

enum { SERVICE_MARKS = 256 };

struct load_sample {
    int64_t at_ns, acked;
};

struct workload_run {
    size_t count;
    struct load_node *nodes; /* the first one runs the probes */

    /* The scenario's load, as fitted to the cluster. */
    json_t *workload, *probes;
    json_t *direct;     /* the targets of the direct probes */
    const char *hidden; /* catalogs that the workload's role may not read, or NULL */
    int64_t login_ms;   /* 0: not measured */

    struct load_sample samples[LOAD_SAMPLES];
    size_t sample_count;
    double baseline_rate;
    int64_t baseline_p99_us;
    struct {                /* service_watch.c; times are on the orchestrator's clock */
        int64_t watched_ns; /* since when nothing has disturbed it */
        struct service_mark marks[SERVICE_MARKS]; /* the latest statuses */
        size_t mark_count;
        int64_t since_ns; /* the end of the last fault, or of its outage */
        uint32_t timeline;
        int64_t warm_ns;             /* the end of the workload's warm-up */
        struct load_sample baseline; /* the last one before that */
        double usual_rate;           /* from then until the first fault */
    } service;
    struct writer writer; /* the newest that the load has reported */
    struct writer left;   /* by the failover that is expected last */

    /* The event load.end, as far as it is known. */
    struct event_load_end end;
    struct run_attempts attempts;

    bool slow;      /* logins need more than their usual timeout */
    bool may_yield; /* the endpoint is a pooler, and the load still keeps connections there */
    bool moved;     /* the failover that is expected last was seen */
    bool stopping;  /* the workload has been told to stop */
};

struct workload_run *workload_of(const struct engine *engine);
/* Sets the workload and the probes: the scenario's, or less. */
void load_fit_to_members(struct engine *engine, const char *primary);
void pooler_fit_load(struct engine *engine);
/* With each status of the workload. */
void service_watch(struct engine *engine);
/* When a client node reports a full pool. */
void pooler_make_room(struct engine *engine);

#endif
