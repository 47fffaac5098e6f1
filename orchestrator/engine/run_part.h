/* SPDX-License-Identifier: MIT */
/*
 * A run consists of parts, such as the samplers or the archive. Each part keeps its state to itself
 * and ends in one descriptor. The kind of access lists the parts of a run in the order in which
 * they are checked and begun. The order of the cleanup differs, so recovery.c and end.c name each
 * part, and run_parts_check_ended() finds one that they omit.
 */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_RUN_PART_H
#define ORDEAL_ORCHESTRATOR_ENGINE_RUN_PART_H

#include <jansson.h>

#include "topologies/ha/ha.h"

struct engine;
struct facts;
struct record;
struct step_run;

/* Every member is optional. The functions stand in the order of their calls. */
struct run_part {
    size_t size; /* of its state, which is zeroed at first */

    /* The preflight. These two refuse with preflight_refuse(); fit() has no connection yet. */
    void (*fit)(struct engine *engine);
    void (*check)(struct engine *engine, struct facts *facts);
    /* The last chance to refuse: all else has passed, and the limits are resolved. */
    enum status (*confirm)(struct engine *engine, struct error *err);

    enum status (*begin)(struct engine *engine, struct error *err);
    /* Instead of all the above, when `ordeal recover` takes over a run whose orchestrator died. */
    void (*resume)(struct engine *engine, const struct record *record);

    /* These four run in callbacks of the loop, and must not block. */
    void (*poll)(struct engine *engine); /* about once a second during the method */
    void (*connected)(struct engine *engine, const struct topology_node *node);
    void (*notified)(struct engine *engine, const struct topology_node *node, const char *method,
                     const json_t *params);
    void (*abort)(struct engine *engine); /* takes its load off the cluster */

    /* Both are also called if begin() has failed or was never reached. */
    void (*end)(struct engine *engine);     /* stops or removes what it has on the nodes */
    void (*collect)(struct engine *engine); /* brings its evidence into the run directory */
};

/* How a run reaches the cluster: through agents, or through a connection string. */
struct run_access {
    const struct run_part *const *parts; /* ends with NULL */
    bool names_members;                  /* false: one node stands for the current primary */
    const char *lack_hint;               /* for a step that the topology does not allow */
    /* Gets the state of the members for a step, and passes it to step_surveyed(). */
    void (*survey)(struct step_run *run);
    /* Chooses the targets of the direct probes, and adapts the workload to a pooler. */
    void (*fit_load)(struct engine *engine);
};

/* Chooses the access of the engine's topology, and allocates the state of its parts. */
void run_parts_new(struct engine *engine);
/* NULL if the run does not have that part. */
void *run_part_state(const struct engine *engine, const struct run_part *part);
/* These two do nothing if the run does not have that part. */
void run_part_end(struct engine *engine, const struct run_part *part);
void run_part_collect(struct engine *engine, const struct run_part *part);
/* After the cleanup: a part whose end() was never called makes the run unclean. */
void run_parts_check_ended(struct engine *engine);

/* Iterates over the run's parts that have this function. */
#define EACH_PART_WITH(part, engine, function)                                                     \
    for (const struct run_part *const *next = (engine)->access->parts, *part;                      \
         (part = *next) != NULL; next++)                                                           \
        if (part->function != NULL)

#endif
