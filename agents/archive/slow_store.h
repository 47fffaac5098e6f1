/* SPDX-License-Identifier: MIT */
/*
 * For the rest of a job, the archivers that it starts get no more than so many bytes a second from
 * their store. It changes the job's environment, and its proxy dies with the job: nobody else on
 * the node notices, and nothing is left to undo.
 */
#ifndef ORDEAL_AGENTS_SLOW_STORE_H
#define ORDEAL_AGENTS_SLOW_STORE_H

#include "agents/core/session.h"
#include "faults/archive/store_proxy.h"
#include "lib/os/process.h"

struct slow_store {
    struct store_proxy proxy;
    struct process process;
    struct burden_board *board;
};

/* STATUS_UNSUPPORTED without an archive in S3. slow_store_end() follows in any case. */
enum status slow_store_begin(const struct session *session, int64_t bytes_per_second,
                             int64_t deadline_ns, struct slow_store *store, struct error *err);
/* Bytes that went that way. */
int64_t slow_store_end(struct slow_store *store);

#endif
