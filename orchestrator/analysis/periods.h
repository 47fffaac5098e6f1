/* SPDX-License-Identifier: MIT */
/* Sets of time on the client node's clock: periods in ascending order that do not touch. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_PERIODS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_PERIODS_H

#include "lib/data/room.h"
#include "orchestrator/record/record.h"

enum { STALL_MS = 100 }; /* a heartbeat is due every 50 ms */

struct period {
    int64_t from_ns, until_ns;
};

struct periods { /* begins as {.arena = arena}; results use the arena of the first argument */
    struct arena *arena;
    struct room room;
    size_t count;
    struct period *items;
};

/* In any order, fastest in ascending one. An empty period adds nothing. */
void periods_add(struct periods *periods, int64_t from_ns, int64_t until_ns);
struct periods periods_without(const struct periods *periods, const struct periods *other);
struct periods periods_common(const struct periods *periods, const struct periods *other);
/* How much of [from, until] they cover. */
int64_t periods_within_ns(const struct periods *periods, int64_t from_ns, int64_t until_ns);
/* The end of the period that contains an instant; without one, that instant. */
int64_t periods_skip(const struct periods *periods, int64_t at_ns);

/*
 * When a load worker with a client of `roles` (1 << enum ledger_role) did not run, so that it saw
 * nothing: between heartbeats that are more than two of their intervals apart, before its first
 * one and after its last.
 */
struct periods periods_of_stalls(const struct record *record, unsigned roles, struct arena *arena);
/*
 * The earliest time at which something may have happened that a worker recorded at `at_ns`: the
 * start of the stall that it was in or had just left.
 */
int64_t periods_earliest_ns(const struct periods *stalls, int64_t at_ns);
/* From the first to the last instant at which any worker ran; false without a heartbeat. */
bool period_of_load(const struct record *record, struct period *ret_period);

#endif
