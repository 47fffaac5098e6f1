/* SPDX-License-Identifier: MIT */
/*
 * This host's record of the runs that have a schema behind a connection string: one empty file for
 * each, which its orchestrator keeps locked.
 */
#ifndef ORDEAL_ORCHESTRATOR_BASE_RUN_LOCK_H
#define ORDEAL_ORCHESTRATOR_BASE_RUN_LOCK_H

#include "lib/base/arena.h"

enum run_lock_state { RUN_LOCK_UNKNOWN, RUN_LOCK_ALIVE, RUN_LOCK_DEAD };

/* The user's private state directory, which has these files; NULL if none can be created. */
const char *run_lock_directory(struct arena *arena);
/* The run is alive until this descriptor is closed. With -1 it stays unknown, which is harmless. */
int run_lock_take(const char *run);
/* `run` may be any text. */
enum run_lock_state run_lock_state(const char *run);
void run_lock_remove(const char *run);

#endif
