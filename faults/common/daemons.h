/* SPDX-License-Identifier: MIT */
/*
 * The daemons that run beside PostgreSQL (patroni, etcd, haproxy, pgbouncer), found by name.
 *
 * A process matches by the program that it runs, never by an argument: an executable of that name,
 * or a Python interpreter that runs a script or module of that name. Processes in the caller's PID
 * namespace match, or else those of one container. Lab nodes and rootless containers never do.
 */
#ifndef ORDEAL_FAULTS_DAEMONS_H
#define ORDEAL_FAULTS_DAEMONS_H

#include <jansson.h>
#include <stddef.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"
#include "lib/os/process.h"

struct daemon_processes {
    size_t count;
    struct process_id *items; /* oldest first: a master comes before its workers */
};

/* Every process of that daemon on this node. STATUS_NOT_FOUND when there is none. */
enum status daemon_find(struct arena *arena, const char *name, struct daemon_processes *ret_found,
                        struct error *err);
/*
 * The same for an HA manager, of which a host may run one instance per cluster. Of several, the one
 * that is an ancestor of the postmaster of `data_directory` (may be NULL) or shares its cgroup is
 * meant. STATUS_CONFLICT when that does not single one out. Of containers, only that of
 * `data_directory` is searched, and then the host is not.
 */
enum status daemon_find_manager(struct arena *arena, const char *name, const char *data_directory,
                                struct daemon_processes *ret_found, struct error *err);
/* An object whose keys are the targets of their descriptors: paths, or "socket:[INODE]". */
json_t *daemon_open_files(struct arena *arena, const struct daemon_processes *processes);

#endif
