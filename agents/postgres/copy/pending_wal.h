/* SPDX-License-Identifier: MIT */
/* WAL that a stopped server has completed but not archived. */
#ifndef ORDEAL_AGENTS_POSTGRES_COPY_PENDING_WAL_H
#define ORDEAL_AGENTS_POSTGRES_COPY_PENDING_WAL_H

#include "agents/core/session.h"
#include "lib/base/arena.h"

struct pending_wal {
    int archived, left;  /* files */
    const char *kept_in; /* the directory of the files that this run could not archive, or NULL */
};

/*
 * After STATUS_OK the data directory may be overwritten. STATUS_EXISTS: it still has the only copy
 * of some files. An upload gets `stall_ms`, but 15 to 60 s.
 */
MUST_CHECK enum status pending_wal_save(struct arena *arena, const struct session *session,
                                        int64_t stall_ms, int64_t deadline_ns,
                                        struct pending_wal *ret_wal, struct error *err);

#endif
