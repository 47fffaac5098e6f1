/* SPDX-License-Identifier: MIT */
/* The scenario's `loads`, as the stated load and the logs see them. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_PARTS_USER_LOADS_H
#define ORDEAL_ORCHESTRATOR_ENGINE_PARTS_USER_LOADS_H

#include "orchestrator/engine/parts/parts.h"

struct user_load_run {
    struct user_load_run *next;
    const char *name, *node;
    const json_t *spec; /* what its agent is sent */
    const struct user_load_check_reply *ready;
    bool started, running;
    int64_t at_ns, transactions, failed_exits; /* of its last status */
    char last_error[512];
    struct user_load_counts {
        int64_t transactions, failed_exits;
    } baseline, mark;            /* before the method; at user_loads_mark() */
    bool has_committed;          /* the primary has shown that since the mark */
    int failures;                /* seen during user_loads_await() */
    const char *failure, *doubt; /* the outcome of that; both are NULL if it works */
};

struct user_load_run *user_loads_first(const struct engine *engine); /* NULL if there is none */
#define EACH_USER_LOAD(each, engine)                                                               \
    for (struct user_load_run *each = user_loads_first(engine); each != NULL; each = each->next)

enum { USER_LOAD_RATE_MIN = 2 }; /* a second; a rarer pgbench may do nothing for seconds */
double user_load_rate(const struct user_load_run *load); /* as stated; 0 without one */
bool user_load_is_rare(const struct user_load_run *load);

/* From now on, their work counts for user_loads_await(). */
void user_loads_mark(struct engine *engine);
/*
 * Blocks until each load has shown that it works, or a limit has passed. Sets each one's `failure`
 * and `doubt`. `primary` may be NULL. Fails only if the run is aborted.
 */
enum status user_loads_await(struct engine *engine, const char *primary, struct error *err);

/* Tells those that are running to stop, and waits for nothing. */
void user_loads_stop(struct engine *engine);

#endif
