/* SPDX-License-Identifier: MIT */
/*
 * The parts of a fault's descriptor that say how to run it: an example, what it needs and what it
 * destroys. `ordeal faults`, the test drivers and the benchmark read them.
 */
#ifndef ORDEAL_FAULTS_EXAMPLE_H
#define ORDEAL_FAULTS_EXAMPLE_H

#include <jansson.h>
#include <stdint.h>

#include "lib/base/buffer.h"
#include "lib/base/error.h"

struct fault;

/* Requirements that not every cluster meets. supported() checks the details on the node. */
enum fault_needs {
    NEEDS_NVME = 1 << 0,
    NEEDS_ARCHIVE = 1 << 1,
    NEEDS_BUCKET = 1 << 2,
    NEEDS_PATRONI = 1 << 3,
    NEEDS_POWER_DRIVER = 1 << 4,
    NEEDS_LOGICAL_SLOTS = 1 << 5,
    NEEDS_MEMORY_CGROUP = 1 << 6,
    NEEDS_SESSION = 1 << 7,
    NEEDS_CPU_LOAD = 1 << 8,
    NEEDS_CHANGED_PAGES = 1 << 9,
    NEEDS_WRITE_LOAD = 1 << 10, /* without it the effect stays partial */
    NEEDS_DEVICE_MAPPER = 1 << 11,
};

struct fault_need {
    enum fault_needs bit;
    const char *name; /* for programs: "nvme" */
    const char *text; /* for people: "an NVMe device" */
};

/* What undo does not bring back, in rising order. Drivers run the most destructive faults last. */
enum fault_destroys {
    DESTROYS_NOTHING,
    DESTROYS_SESSIONS,
    DESTROYS_PROCESSES,
    DESTROYS_SERVER, /* PostgreSQL must be started again */
    DESTROYS_NODE,   /* the node boots again */
    DESTROYS_DATA,   /* the node must be rebuilt */
};

/* Sentences for `ordeal faults NAME`, beyond what the rest of the descriptor says. */
struct fault_manual {
    const char *effect, *
        requires, *
                undo;     /* each may be NULL */
    const char *verified; /* how observe() tells that it has taken effect */
    const char *models;   /* real failures, as a list without a full stop */
};

/* The example of `ordeal faults NAME`. It takes effect on the default lab under a write load. */
struct fault_example {
    const char *target; /* n1 is the primary, n3 a standby, c1 the client node */
    const char *with;   /* "KEY=VALUE KEY=VALUE" as for `ordeal inject --with`; NULL: none */
    int64_t hold_ms;    /* 0 for a one-shot fault */
};

/* Optional: where tests must deviate from the example. Parameters are written as in `with`. */
struct fault_tests {
    const char *quick;         /* take effect without delay; NULL: the example's */
    const char *single_server; /* for one small, idle server without standbys; NULL: quick */
    const char *minimal;       /* undone within a second on a busy host; NULL: quick */
    bool representative;       /* the kill table tests it in depth, for all faults like it */
    const char *kill_point;    /* a KILL_POINT that only this fault has */
};

enum example_variant {
    EXAMPLE_DOCUMENTED,
    EXAMPLE_QUICK,
    EXAMPLE_SINGLE_SERVER,
    EXAMPLE_MINIMAL,
    EXAMPLE_VARIANTS
};

/* Ends with a zeroed item. */
const struct fault_need *fault_need_list(void);
const char *fault_destroys_name(enum fault_destroys destroys); /* "nothing" ... */

/* Nodes that replace those of the example in another topology; NULL keeps the example's. */
struct example_nodes {
    const char *powered; /* the node that a fault of the power agent acts on */
    const char *peer;    /* the value of every parameter that lists nodes */
};

/* Parameters that are written as in `with`, validated and completed. The caller owns them. */
enum status fault_parse_params(const struct fault *fault, const char *pairs,
                               struct example_nodes nodes, json_t **ret_params, struct error *err);
/* The same for a variant of the example. */
enum status fault_example_params(const struct fault *fault, enum example_variant variant,
                                 struct example_nodes nodes, json_t **ret_params,
                                 struct error *err);
/*
 * Appends the variant as arguments of `ordeal`: "inject FAULT --target ...". Variants other than
 * the documented one last a second, or as long as their effect takes to build up.
 */
enum status fault_example_command(const struct fault *fault, enum example_variant variant,
                                  struct buffer *command, struct error *err);

#endif
