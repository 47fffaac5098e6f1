/* SPDX-License-Identifier: MIT */
/*
 * More of a built run: service after the load of the standard run has ended, and samples of memory.
 *
 *     run_serve(run, &(struct run_service){.until_ms = 22000, .late_every = 1, .late_ms = 20});
 *     run_memory(run, &(struct run_memory){.node = "n2", .until_ms = 9000, .swap_in_mib = 10});
 */
#ifndef ORDEAL_TESTS_SUPPORT_RUN_MORE_H
#define ORDEAL_TESTS_SUPPORT_RUN_MORE_H

#include "tests/support/runs/run_builder.h"

/* The four workload clients go on writing on the final primary, 400 times a second. */
struct run_service {
    int64_t from_ms, until_ms; /* from 0: RUN_END_MS */
    int kept_percent;          /* of the writes that are answered at all; 0: all of them */
    int late_every;            /* 1: each is answered after late_ms; 0: none, after 1 ms */
    int64_t late_ms;
    uint32_t timeline; /* 0: 2, on n2 */
};
void run_serve(struct run_builder *run, const struct run_service *service);

/* The kernel's samples of a node, from the begin of the run until 12 s. */
struct run_memory {
    const char *node;
    int64_t from_ms, until_ms;         /* pressure; from 0: the fault */
    int64_t swap_in_mib;               /* a second that come back from swap */
    int64_t stalled_percent;           /* of the time in which some task waits */
    int64_t left_mib;                  /* in swap all the time */
    int64_t base_mib;                  /* a second that come back from swap in the whole run */
    int64_t end_ms;                    /* of the samples; 0: 12 s */
    int64_t gap_from_ms, gap_until_ms; /* no samples between */
    int64_t reset_ms;                  /* the server's group is made anew: it counts from 0 again */
    bool no_group;                     /* the kernel does not count for groups */
    bool host_swaps;                   /* somebody else on the node does, from the fault on */
};
void run_memory(struct run_builder *run, const struct run_memory *memory);

/* What the sampler of a node saw of synchronous_standby_names, once a second: empty for a while. */
void run_empty_sync_set(struct run_builder *run, const char *node, int64_t from_ms,
                        int64_t until_ms);

/*
 * What the sampler of a node saw of PostgreSQL's views, once a second until 10 s. A hundred
 * transactions begin in a second.
 */
struct run_views {
    const char *node;
    bool standby;
    int64_t reads_per_second; /* of multixacts, from the fault on */
    int64_t reads_until_ms;
    const char *holder; /* of the horizon, a session; NULL: nobody for long */
    bool slot;          /* "orders" is older than that */
    int64_t held_from_ms;
    bool autovacuum_off;
    bool idle;       /* no transaction begins after the fault */
    int64_t waiting; /* segments, for the archive, from the fault on */
};
void run_views(struct run_builder *run, const struct run_views *views);
/* Of its volume "data" 60 % are free until the fault, and then less and less until the end. */
void run_volume(struct run_builder *run, const char *node, int least_percent);

/* Logins from c1, two a second, appended to what is there. */
struct run_logins {
    const char *stream; /* "replication"; NULL: of a superuser */
    int64_t from_ms, until_ms;
    int64_t took_ms;      /* 0: 8 */
    const char *sqlstate; /* with which each is refused, "": nobody answers; NULL: they get in */
    bool barred;          /* for who he is */
};
void run_logins(struct run_builder *run, const struct run_logins *logins);

/* Appends a line with these members after its timestamp to a stream that exists. */
void run_sample(struct run_builder *run, const char *node, const char *stream, int64_t at_ms,
                const char *members);

#endif
