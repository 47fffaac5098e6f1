/* SPDX-License-Identifier: MIT */
/*
 * The sampler's process, a forked child of the agent: a thread that samples the kernel, one that
 * asks PostgreSQL, one that looks at the memory of its processes, and one that writes. It ends when
 * its control descriptor becomes readable.
 *
 * Its memory is locked, so that pressure on the node's memory neither stops it nor is eased by
 * what it gives back.
 */
#ifndef ORDEAL_AGENTS_SAMPLER_WORKER_H
#define ORDEAL_AGENTS_SAMPLER_WORKER_H

#include <stdatomic.h>
#include <sys/types.h>

#include "agents/core/session.h"

enum { SAMPLER_PERIOD_MS = 100, SAMPLER_VIEWS_MS = 1000, SAMPLER_MEMORY_MS = 1000 };

/* Each is a file of its own; a node without a database has the first, and logins when asked. */
enum sampler_stream {
    SAMPLER_KERNEL,
    SAMPLER_POSTGRES,
    SAMPLER_MEMORY,
    SAMPLER_VOLUMES,
    SAMPLER_LOGINS,
    SAMPLER_REPLICATION, /* the same of the replication user, where there is one */
    SAMPLER_NVME,
    SAMPLER_STREAMS
};

struct sampler_order {
    const struct session *session;
    int64_t period_ms, views_ms, memory_ms;
    int64_t logins_ms; /* a superuser and a replication user log in from here this often; 0: none */
    bool processes;    /* of PostgreSQL, one by one; without them no memory either */
    bool nvme;         /* the node has a drive for nvme_health.h */
    int control;       /* eventfd */
    _Atomic pid_t *backend; /* shared with the agent: process of the session; 0: none */
};

/* For process_fork(): 0 when it ended in order. */
int sampler_worker_main(void *argument);
/* "n1-kernel.ndjson"; NULL: there is no such stream. */
const char *sampler_file(struct arena *arena, const struct sampler_order *order,
                         enum sampler_stream stream);

#endif
