/* SPDX-License-Identifier: MIT */
/*
 * The process of postgres.connections: idle sessions in steps, and what each of them costs the
 * server.
 *
 * Before the first step and after each the server's memory is read several times, all sessions
 * having asked their question, and the average is kept as a row. Growth ends at a count, when the
 * host's available memory has come down to a set point, when the server lets nobody else in, or
 * when most sessions are lost; then nobody comes back, so that the server can recover. That it
 * crashed is said only where somebody proves it: a server that was shut down, fenced or cut off
 * loses its sessions, too.
 */
#ifndef ORDEAL_FAULTS_RAMP_H
#define ORDEAL_FAULTS_RAMP_H

#include <stdatomic.h>
#include <stdint.h>

#include "faults/connections/storm_process.h"

struct ramp_plan {
    size_t most, step;
    int64_t hold_ms;         /* after each step */
    int64_t available_bytes; /* the set point; 0: none */
    size_t close;            /* so many leave when the last step is over */
    double fill;        /* of the server's memory that all hold in the end; 0: what they need */
    double trickle;     /* questions a second, in all, while they are held; 0: none */
    bool until_refused; /* the first refusal of memory ends it */
    const char *question;
    const char *catalog; /* the last question of those who are all there; NULL: no phases */
};

enum ramp_state {
    RAMP_BEGINS,
    RAMP_GROWS,
    RAMP_COMPLETE,
    RAMP_SHORT,
    RAMP_FULL,
    RAMP_LOST, /* most sessions are gone, and nobody knows why */
    RAMP_CRASHED,
    RAMP_REFUSED /* memory was refused, and the same server answered afterwards */
};

/* What the sessions of a row had done before memory was read. */
enum ramp_phase {
    RAMP_BEFORE, /* there was none */
    RAMP_STEP,   /* asked their question */
    RAMP_IDLE,
    RAMP_SELECT, /* SELECT 1 */
    RAMP_CATALOG,
    RAMP_CLOSED, /* stayed, when others left */
    RAMP_PHASES
};

/* A row: averages over the hold, in bytes, -1 where it is not known; latencies of the question. */
enum ramp_column {
    RAMP_SESSIONS, /* that we have */
    RAMP_PHASE,
    RAMP_AVAILABLE,
    RAMP_SWAP_USED,
    RAMP_SWAPPED_IN, /* since the row before */
    RAMP_GROUP,
    RAMP_OWN,
    RAMP_PAGE_TABLES,
    RAMP_CONTEXTS,
    RAMP_TRICKLE, /* answers in 1,000 s */
    RAMP_P50_US,
    RAMP_P99_US,
    RAMP_LOOKS, /* over which the averages are */
    RAMP_COLUMNS
};

enum { RAMP_STEPS_MAX = 40, RAMP_ROWS_MAX = RAMP_STEPS_MAX + RAMP_PHASES };

enum ramp_number {
    RAMP_STATE,
    RAMP_TRICKLE_CAP, /* the lowest to which the round trip limited it, in 1,000 s; 0: none */
    RAMP_OPEN,        /* now */
    RAMP_REACHED,     /* the most at once */
    RAMP_LOST_SESSIONS,
    RAMP_FAILED,
    RAMP_SWAP_FIRST, /* in use before the first of them; -1: not known */
    RAMP_SWAP_MOST,  /* in use at any time since */
    RAMP_FIRST_ERROR,
    RAMP_ROWS = RAMP_FIRST_ERROR + STORM_ERROR_NUMBERS,
    RAMP_FIRST_ROW,
    RAMP_NUMBERS = RAMP_FIRST_ROW + RAMP_ROWS_MAX * RAMP_COLUMNS
};

/* Goes on until it is killed; returns an exit code when it cannot begin. */
int ramp_climb(const struct ramp_plan *ramp, const struct storm_plan *plan,
               const struct storm_target *target, _Atomic int64_t *numbers);

#endif
