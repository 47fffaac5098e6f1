/* SPDX-License-Identifier: MIT */
/* The network namespaces of a node. Each is named by a process in it; 0 is the caller's own. */
#ifndef ORDEAL_FAULTS_NETWORKS_H
#define ORDEAL_FAULTS_NETWORKS_H

#include <sys/types.h>

#include "lib/base/arena.h"

struct networks {
    size_t count;
    pid_t *items;
};

#define OWN_NETWORK ((struct networks) {1, (pid_t[]) {0}})

/*
 * The caller's, then each other one in which PostgreSQL, its HA manager, a DCS, a proxy or a pooler
 * runs. `manager` and `data_directory` may be NULL.
 */
struct networks networks_find(struct arena *arena, const char *manager, const char *data_directory);
/* socket() in that namespace. -1 with errno, which is ENOENT if the process has exited. */
int networks_socket(pid_t network, int family, int type);
/* The caller's device that has this numeric address; NULL if there is none, also for NULL. */
const char *networks_device_of(struct arena *arena, const char *address);

#endif
