/* SPDX-License-Identifier: MIT */
/*
 * ordeald.log in the state directory. Every process of the agent appends to it directly, so that
 * none waits for the supervisor or loses its output with it.
 */
#ifndef ORDEAL_AGENTS_SERVICE_LOG_H
#define ORDEAL_AGENTS_SERVICE_LOG_H

#include <sys/types.h>

#include "lib/base/error.h"

#define SERVICE_LOG "ordeald.log"

/* Make the log this process's stdout and stderr, and /dev/null its stdin. */
enum status service_log_open(int directory, struct error *err);
off_t service_log_size(void);
/* Once it exceeds 1 MiB, copy the last MiB to ordeald.log.1 and empty it. */
void service_log_rotate(int directory);
/* The last line after `offset`, without its time and level; "" if there is none. */
void service_log_last_line(off_t offset, char *line, size_t size);

#endif
