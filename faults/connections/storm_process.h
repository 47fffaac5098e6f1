/* SPDX-License-Identifier: MIT */
/*
 * The process of postgres.connect-storm: one storm, its numbers for whoever observes it, and beside
 * it a child that looks at the server as its superuser.
 */
#ifndef ORDEAL_FAULTS_STORM_PROCESS_H
#define ORDEAL_FAULTS_STORM_PROCESS_H

#include <jansson.h>
#include <stdatomic.h>

#include "faults/connections/storm.h"
#include "faults/database.h"
#include "lib/base/arena.h"

enum { STORM_ERROR_NUMBERS = 2 * STORM_ERRORS }; /* pairs: a code, how often */

/* What it tells of itself, all since it began. */
enum storm_number {
    STORM_ELAPSED_US,
    STORM_CPU_US,        /* of this process */
    STORM_BUSY_US,       /* it had something to do: processor time, and waiting for a processor */
    STORM_QUEUE_PERCENT, /* storm_queue() */
    STORM_STARTED,
    STORM_DONE,
    STORM_FAILED,
    STORM_REFUSED,
    STORM_ELSEWHERE,
    STORM_LOST,
    STORM_STARVED,
    STORM_OPEN,
    STORM_STALLED,
    STORM_MOST,
    STORM_MOST_MS, /* since nobody more has come */
    STORM_FULL_MS, /* since the server last had no place; -1: it always had one */
    STORM_BEHIND,
    STORM_BACK_US,
    STORM_P50_US,
    STORM_P90_US,
    STORM_P99_US,
    STORM_SLOWEST_US,
    STORM_LOGINS,             /* of the superuser, */
    STORM_REFUSALS,           /* how often he did not get in, */
    STORM_LOGIN_US,           /* and the slowest login */
    STORM_REPLICATION_LOGINS, /* the same of the replication user */
    STORM_REPLICATION_REFUSALS,
    STORM_REPLICATION_LOGIN_US,
    STORM_REPLICATION_BARRED, /* 1: he could not get in from here if there were no storm */
    STORM_SESSIONS,           /* that the server counts; -1: not known */
    STORM_SERVER_US,          /* processor time of the server */
    STORM_SERVER_CONNECTIONS, /* for so many connections */
    STORM_SERVER_SHARED,      /* 1: what others' logins used is in it */
    STORM_PROCESSES,          /* of the clients; STORM_CPU_US is their sum */
    STORM_FIRST_ERROR,
    /* 1: logins at the endpoint's address do not reach the server, while direct ones succeed */
    STORM_PROXY_FULL = STORM_FIRST_ERROR + STORM_ERROR_NUMBERS,
    STORM_UNPOOLED, /* 1: the server has started a backend for each login */
    STORM_FASTEST_US,
    STORM_NUMBERS
};

/* Where a storm goes: the servers behind the endpoint, as the workload's user. */
struct storm_target {
    const struct fault_database *database;
    const char *address; /* of the endpoint; NULL: the database hosts */
    int port;
    bool pooled; /* a pooler answers there, or may */
    const char *application;
    enum wire_encryption encryption;
};

/* The parameters that say where clients connect to. */
struct storm_route {
    const char *tls;
    struct opt_int port;
    bool direct; /* ignore the endpoint's address */
};

/*
 * The parameters `tls` (topology, on, off, direct) and `port`, and the fault's uid. The target is
 * the endpoint's address, if there is one and `port` names no other port; one login finds out
 * whether that is a pooler.
 */
struct storm_target storm_target_read(struct arena *arena, const struct fault_context *context,
                                      struct storm_route route);
/*
 * Fill hosts and login of a plan; the texts live as long as the arena. Fails where the storm could
 * not begin: a name without an address, a password that cannot be read, a CA file that is none.
 */
enum status storm_aim(struct arena *arena, const struct storm_target *target,
                      struct storm_plan *plan, struct error *err);
/*
 * Settings of a session, each as NAME=VALUE between `before` and `after`. With them a server of
 * that major version ends the sessions of a node that is gone within a quarter of a minute, and
 * those of a process that is gone at once; before 14 none that is in the middle of a query.
 */
const char *storm_if_we_die(struct arena *arena, int version, const char *before,
                            const char *after);
/* Goes on until it is killed; returns an exit code when it cannot begin. */
int storm_rage(const struct storm_plan *plan, const struct storm_target *target,
               _Atomic int64_t *numbers);

void storm_publish_errors(const struct storm_counts *counts,
                          _Atomic int64_t numbers[STORM_ERROR_NUMBERS]);
/* {"53300": 12, "connect: Connection refused": 3} */
json_t *storm_errors_json(const int64_t numbers[STORM_ERROR_NUMBERS]);

#endif
