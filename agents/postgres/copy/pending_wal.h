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

struct wal_push {
    int64_t stall_ms;       /* an upload gets so long, but 15 to 60 s */
    const char *const *env; /* of the server, up to NULL; or NULL */
    uint64_t fork_lsn;      /* not 0: only segments that end before it, and no partial one */
    bool never_overwrites;  /* even if the server's own archive_command would */
};

/*
 * After STATUS_OK the data directory may be overwritten. STATUS_EXISTS: it still has the only copy
 * of some files.
 */
enum status pending_wal_save(struct arena *arena, const struct session *session,
                             struct wal_push push, int64_t deadline_ns, struct pending_wal *ret_wal,
                             struct error *err);
/* Archives one file of pg_wal in the same way, whatever its status is. The server may be running.
 */
bool pending_wal_push(const struct session *session, struct wal_push push, const char *name,
                      int64_t deadline_ns);

#endif
