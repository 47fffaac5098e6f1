/* SPDX-License-Identifier: MIT */
/*
 * The child beside a storm that looks at its server: who else still gets in, how many sessions the
 * server counts, and what a connection costs it.
 *
 * The server tells the processor time of all its processes that have ended, and not whose they
 * were. From version 14 on it tells how many sessions there were, too, so that others who come and
 * go meanwhile do not count as the storm's. A pooler keeps its sessions: what these use counts.
 */
#ifndef ORDEAL_FAULTS_STORM_WATCH_H
#define ORDEAL_FAULTS_STORM_WATCH_H

#include "faults/connections/server_watch.h"
#include "faults/connections/storm_process.h"

struct storm_watching {
    const struct storm_target *target;
    _Atomic int64_t *numbers; /* of enum storm_number */
};

/* For process_fork(): writes its numbers until it is killed. */
int storm_watch(void *argument);

/* A look, and the storm's own account of then. */
struct storm_moment {
    struct server_look look;
    int64_t connections;
    int64_t uncounted; /* of whoever came and went and was no session to the server's statistics */
};

struct storm_cost {
    int64_t cpu_us, connections;
    bool shared; /* what others' logins used is in it */
};
/* Of the connections between two looks at one server; < 0: it is not the same any more. */
struct storm_cost storm_cost(const struct storm_moment *first, const struct storm_moment *now,
                             bool pooled);

#endif
