/* SPDX-License-Identifier: MIT */
/* The variables with which an archiver takes a base backup for Ordeal. */
#ifndef ORDEAL_LIB_PG_BACKUP_ENVIRONMENT_H
#define ORDEAL_LIB_PG_BACKUP_ENVIRONMENT_H

#include <sys/types.h>

#include "lib/base/arena.h"

/*
 * The mark of backup_mark.h, and the socket and port of the server in `data` unless they are
 * configured. `config` is the archiver's file; NULL or "": its default. The array ends with NULL.
 */
const char *const *backup_environment(struct arena *arena, const char *data, pid_t container,
                                      const char *config);

#endif
