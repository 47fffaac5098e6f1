/* SPDX-License-Identifier: MIT */
/*
 * What PostgreSQL's processes hold in memory, by class, once a second in a thread of its own: to
 * read it is dear and may wait (lib/pg/pg_memory.h), which must delay no other sample.
 *
 * A turn reads only as many processes as its share of the processor allows, new ones first, then
 * those whose figures are the oldest; for those that have slept since then, whose memory changes
 * only when the kernel takes it, half the share will do. Sums are always over all whose figures are
 * known, and say how old the oldest are: a large server is seen as a whole, only more slowly.
 */
#ifndef ORDEAL_AGENTS_SAMPLER_MEMORY_H
#define ORDEAL_AGENTS_SAMPLER_MEMORY_H

#include "agents/sampler/processes.h"
#include "agents/sampler/stream.h"
#include "lib/pg/pg_memory.h"

struct memory_item {
    struct roster_entry who;
    int64_t read_ns; /* when it was tried last; 0: never */
    int64_t run_ns;  /* its time on a processor, then */
    bool known;
    struct pg_memory memory;
};

struct memory {
    struct stream *stream;
    struct roster *roster;
    int64_t budget_ns;            /* processor time for a turn */
    const _Atomic pid_t *session; /* of the sampler in PostgreSQL; 0: there is none */
    size_t count;
    struct memory_item *items, *before; /* by pid; now, and the turn before */
    pid_t last;                         /* where the last turn ended */
    bool begun;                         /* some process was seen */
    struct line line;
};

/* `period_ms` between turns gives the budget. */
void memory_open(struct memory *memory, struct arena *arena, struct stream *stream,
                 struct roster *roster, const _Atomic pid_t *session, int64_t period_ms);
/* One sample, for a ticker; `argument` is the struct memory. */
void memory_sample(void *argument);

#endif
