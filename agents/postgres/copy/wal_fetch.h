/* SPDX-License-Identifier: MIT */
/*
 * Fetches files with the archiver's restore_command. PostgreSQL takes any failure of that command
 * for a missing file. Here, only the archiver's exit code for a missing file counts as one.
 */
#ifndef ORDEAL_AGENTS_POSTGRES_COPY_WAL_FETCH_H
#define ORDEAL_AGENTS_POSTGRES_COPY_WAL_FETCH_H

#include "agents/core/session.h"
#include "lib/os/process.h"
#include "lib/schema/schema.h"

struct fetch_command {
    const char *text;       /* the topology's; a server's own may change the exit codes */
    struct opt_int missing; /* the exit code for a missing file; unknown: 1 */
};

/* `path` must not exist. STATUS_NOT_FOUND: the archiver says that it has no such file. */
enum status wal_fetch(const struct session *session, struct fetch_command command, const char *name,
                      const char *path, int64_t deadline_ns, struct process_result *ret_result,
                      struct error *err);
/*
 * Puts the history files that follow `*timeline` into pg_wal, and advances it to the last of them.
 * PostgreSQL looks there when its restore_command fails, so it cannot choose such a timeline again.
 */
enum status wal_fetch_histories(const struct session *session, struct fetch_command command,
                                int64_t deadline_ns, uint32_t *timeline, struct error *err);
/* The same for a backup that has been fetched into the data directory. */
enum status wal_fetch_histories_of_backup(const struct session *session,
                                          struct fetch_command command, int64_t deadline_ns,
                                          struct error *err);

#endif
