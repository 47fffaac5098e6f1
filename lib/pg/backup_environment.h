/* SPDX-License-Identifier: MIT */
/* The variables with which an archiver takes a base backup for Ordeal. */
#ifndef ORDEAL_LIB_PG_BACKUP_ENVIRONMENT_H
#define ORDEAL_LIB_PG_BACKUP_ENVIRONMENT_H

#include <sys/types.h>

#include "lib/base/arena.h"

/*
 * The file that an archiver reads if it is run as `argv` in `environment`, which may both be NULL:
 * `config`, or else its option, or else its variable. "": its default.
 */
const char *archiver_config_file(const char *config, const char *const *argv,
                                 const char *const *environment);
/*
 * The mark of backup_mark.h, and the socket and port of the server in `data` unless they are
 * configured. `config` and `argv` are as above. The array ends with NULL.
 */
const char *const *backup_environment(struct arena *arena, const char *data, pid_t container,
                                      const char *config, const char *const *argv);

#endif
