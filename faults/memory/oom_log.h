/* SPDX-License-Identifier: MIT */
/*
 * Whom the kernel killed for memory, in its own words: /dev/kmsg.
 *
 * The score that it tells of each is what names a victim: a fault gives the chosen process one that
 * nobody else has. Process ids are the host's, which a node in a PID namespace does not know.
 */
#ifndef ORDEAL_FAULTS_OOM_LOG_H
#define ORDEAL_FAULTS_OOM_LOG_H

#include <stdint.h>
#include <sys/types.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"

struct oom_kill {
    char task[32]; /* "postgres", as ps -o comm shows it */
    pid_t host_pid;
    int score;    /* its oom_score_adj */
    bool outside; /* of the group that was asked for */
};

/* Which kills are meant. */
struct oom_query {
    const char *group; /* of the memory controller: whoever was in it or below it */
    int64_t position;  /* from this record on */
    /*
     * Of more than ten kills within 5 s on the whole host the kernel does not say any more in which
     * group they were. Such ones count as the group's as far as its own counter needs them:
     * cgroup_memory.oom_kills of that position.
     */
    int64_t kills_before;
    /* Also those elsewhere who died for memory that the group shares: of one above it, or all. */
    bool sharers;
};

/* Number of the next record. STATUS_UNSUPPORTED when the log cannot be read here. */
enum status oom_log_position(int64_t *ret_position, struct error *err);
/* In order. */
enum status oom_log_read(struct arena *arena, const struct oom_query *query,
                         struct oom_kill **ret_kills, size_t *ret_count, struct error *err);

#endif
