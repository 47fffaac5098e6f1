/* SPDX-License-Identifier: MIT */
/* The parts of a fault's descriptor from which the blast radius and `ordeal explore` work. */
#ifndef ORDEAL_FAULTS_IMPACT_H
#define ORDEAL_FAULTS_IMPACT_H

#include <jansson.h>
#include <stdint.h>

#include "lib/base/error.h"

struct fault;
struct fault_context;

/* What a fault takes away from its node. With none of these, it only slows the node down. */
enum fault_impact {
    IMPACT_SERVER = 1 << 0,      /* PostgreSQL */
    IMPACT_REPLICATION = 1 << 1, /* its walsenders or its walreceiver */
    IMPACT_MANAGER = 1 << 2,     /* the HA manager's daemon */
    IMPACT_DCS = 1 << 3,         /* the DCS member */
    IMPACT_PROXY = 1 << 4,
    IMPACT_LINKS = 1 << 5,    /* to `peers`, on `port`; without these parameters, all of them */
    IMPACT_DCS_LINK = 1 << 6, /* only its connections to the DCS */
    IMPACT_DATA = 1 << 7,
    IMPACT_BRIEF = 1 << 8,   /* with another: PostgreSQL itself restarts what has ended */
    IMPACT_LASTING = 1 << 9, /* with another: systemd does not restart what has ended */
    IMPACT_NODE = IMPACT_SERVER | IMPACT_MANAGER | IMPACT_DCS | IMPACT_PROXY
};

/* The worst that a fault can cost, in rising order. */
enum fault_cost {
    COST_NOTHING,
    COST_MEMBER_COPY,
    COST_APPLICATION_DATA,
    COST_ARCHIVE,
    COST_EVERY_COPY /* in no descriptor: it follows from the targets */
};

/* The files that a fault changes or endangers, where a node has them. */
enum fault_paths {
    PATHS_DATA = 1 << 0, /* with the WAL and the tablespaces */
    PATHS_SETTINGS = 1 << 1,
    PATHS_SLOTS = 1 << 2,
    PATHS_ARCHIVE = 1 << 3,
    PATHS_ALL = 1 << 4
};

/* What a fault would do on one particular host, beyond what its parameters say. */
struct forecast {
    char text[512];         /* clauses for people; "": nothing to say */
    unsigned impact;        /* enum fault_impact, or-ed */
    int64_t preparation_ms; /* by which its injection may take longer */
    bool lacks_swap;        /* it needs swap, and the host has none */
    bool risks_oomd;        /* systemd-oomd may kill PostgreSQL's whole cgroup */
};

void forecast_add(struct forecast *forecast, const char *format, ...) PRINTF_LIKE(2, 3);
/* The answer to fault.forecast, and back. NULL reads as nothing to say. */
json_t *forecast_json(const struct forecast *forecast);
struct forecast forecast_from_json(const json_t *json);

/* One way in which `ordeal explore` may use a fault. A list ends with a zeroed item. */
struct fault_variant {
    const char *role; /* primary, standby, database (either) or dcs */
    const char *with; /* as in the example, without `peers`, which are drawn */
};

#define FAULT_VARIANTS(...) ((const struct fault_variant[]) {__VA_ARGS__, {0}})

/* The descriptor's `impact`; without one, what follows from its `failure` and `destroys`. */
unsigned fault_impact(const struct fault *fault, const json_t *params);
/* The descriptor's `cost`, unless these parameters are harmless. */
enum fault_cost fault_cost(const struct fault *fault, const json_t *params);
bool fault_leaves_gap(const struct fault *fault, const json_t *params);
const char *fault_cost_text(enum fault_cost cost);
/* Appends where the context's node has `which`: enum fault_paths, or-ed. */
void fault_add_paths(unsigned which, const struct fault_context *context, json_t *paths);

#endif
