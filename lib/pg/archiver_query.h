/* SPDX-License-Identifier: MIT */
/* How an archiver is run when Ordeal reads its output. */
#ifndef ORDEAL_LIB_PG_ARCHIVER_QUERY_H
#define ORDEAL_LIB_PG_ARCHIVER_QUERY_H

#include "lib/base/arena.h"
#include "lib/os/process.h"

/* WAL-G may be configured to log to a file or into its output. The variable overrides its file. */
#define WAL_G_LOG_DESTINATION "WALG_LOG_DESTINATION"
#define WAL_G_LOG_TO_STDERR WAL_G_LOG_DESTINATION "=stderr"

/* The argv and the environment with which the output of `argv` has no log messages. */
struct process_spec archiver_query(struct arena *arena, const char *const *argv);

#endif
