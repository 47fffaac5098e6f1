/* SPDX-License-Identifier: MIT */
/* One step of a scenario's method. */
#ifndef ORDEAL_ORCHESTRATOR_SCENARIO_SCENARIO_STEP_H
#define ORDEAL_ORCHESTRATOR_SCENARIO_SCENARIO_STEP_H

#include "faults/fault.h"
#include "lib/data/yaml.h"
#include "orchestrator/record/end_condition.h"
#include "orchestrator/scenario/probe.h"
#include "orchestrator/scenario/scenario_limits.h"
#include "orchestrator/scenario/target.h"

enum step_kind { STEP_FAULT, STEP_POWER, STEP_PAUSE, STEP_SWITCHOVER, STEP_ACTION };
enum step_timing {
    STEP_IN_TURN,  /* after the step before has ended; the first at once */
    STEP_AT_START, /* offset from the start of the method */
    STEP_AT_STEP,  /* with another step, or so long after its fault was there */
    STEP_AFTER     /* after another step has ended, or so long after that */
};

/* A parameter that names nodes (`peers`, or a switchover's `to`); resolved at the step's start. */
struct step_nodes {
    const char *name;
    struct target target;
};

/* The fault is injected once for each level, from its value in `params` to `last`. */
struct step_ramp {
    const struct fault_ramp *of; /* NULL: the step is no ramp */
    const char *to;              /* `last` as written */
    double last, by_percent, memory_bytes;
    int64_t p99_ms;
};

/* The fault is switched on and off until `for` has passed. */
struct step_flap {
    int64_t active_ms, pause_ms; /* 0: the step does not flap */
    struct limit_use active, pause;
    double vary_percent; /* each period is longer or shorter by up to so much, by the seed */
};

/* The action that follows the loss of a member's drive, if the topology has it. */
#define REBUILD_ACTION "rebuild"

struct step {
    const char *name;
    enum step_kind kind;
    const struct fault *fault;
    const char *action; /* its name; the topology has the command */
    const char *lack;   /* why scenario_resolve() found that it cannot run, or NULL */
    const struct yaml_node *at;
    struct target target;
    json_t *params;                   /* without those that name nodes */
    json_t *shares;                   /* the texts of those that are relative, or NULL */
    json_t *without_swap;             /* the parameters for hosts without swap, or NULL */
    const struct forecast *forecasts; /* for each node of the topology; NULL: not asked */
    size_t node_count;
    struct step_nodes *nodes;
    const struct end_condition *end; /* never NULL; the next four are arguments of one kind each */
    const char *until;               /* the step with whose end the hold ends early, or NULL */
    struct probe_use wait;
    struct step_ramp ramp;
    struct step_flap flap;
    int64_t hold_ms;         /* for: */
    int64_t pause_ms;        /* of a pause */
    struct limit_use length; /* of either */
    int64_t outage_ms;       /* hold-outage: at most so much longer, while commits have stopped */
    struct limit_use outage;
    bool outage_refused;  /* by a policy, which allows only `for` */
    int64_t expected_ms;  /* of a wait for the WAL to replay; 0: unknown */
    bool rolling;         /* scenario_resolve() makes it one step for each standby */
    int64_t turn;         /* the number of such a step, from 1; else 0 */
    int64_t settle_ms;    /* that its fault needs to take effect */
    const char *only_if;  /* what scenario_resolve() decides: manager, recycled-wal ...; or NULL */
    bool risks_all_data;  /* only-if: data-kept */
    enum fault_cost cost; /* at worst, on this topology; set by scenario_resolve() */
    bool of_trial;        /* scenario_resolve() has added it, before all members lose power */
    enum step_timing timing;
    size_t reference; /* index of the other step */
    int64_t offset_ms;
    const char *or_at; /* it starts earlier if the "election" or "promotion" does; or NULL */
    struct run_expect expect;
    bool optional, lacks_memory; /* the latter: `lack` is a finding about max_connections */
};

#endif
