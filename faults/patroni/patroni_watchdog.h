/* SPDX-License-Identifier: MIT */
/* The watchdog that a process keeps open. Patroni opens one only while it holds the leader lock. */
#ifndef ORDEAL_FAULTS_PATRONI_WATCHDOG_H
#define ORDEAL_FAULTS_PATRONI_WATCHDOG_H

#include <sys/types.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"

/*
 * The path of a watchdog character device, or of the named pipe of Patroni's driver `testing`; NULL
 * when the process has neither open. An error when its descriptors cannot be read.
 */
MUST_CHECK enum status patroni_watchdog_of(struct arena *arena, pid_t pid, const char **ret_device,
                                           struct error *err);

#endif
