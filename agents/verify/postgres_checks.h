/* SPDX-License-Identifier: MIT */
/*
 * What the checks of data share: a limit on problems, a checkpoint, and a measure of progress.
 */
#ifndef ORDEAL_AGENTS_POSTGRES_CHECKS_H
#define ORDEAL_AGENTS_POSTGRES_CHECKS_H

#include <stdint.h>
#include <sys/types.h>

#include "agents/core/method.h"

enum { POSTGRES_PROBLEMS_MAX = 50 }; /* the first ones; counts are whole */

/* On a standby, a restartpoint, if it has replayed a checkpoint since the last one. */
enum status postgres_run_checkpoint(const struct method_call *call, PGconn *connection,
                                    struct error *err);

/*
 * Begins a stage (lib/os/work.h) in which the CPU time of a server process is progress. Nothing
 * else shows that it syncs files, or reads pages from shared buffers or through I/O workers. An
 * endless loop looks the same, so this counts only for `at_most_ms`.
 */
void postgres_work_of(const char *what, pid_t pid, int64_t at_most_ms);

#endif
