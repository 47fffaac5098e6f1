/* SPDX-License-Identifier: MIT */
/*
 * The parts of the answer to node.facts (lib/protocol/node.def). Nothing here changes the host.
 * `root` is put before every path: "" except in tests.
 */
#ifndef ORDEAL_AGENTS_HOST_FACTS_H
#define ORDEAL_AGENTS_HOST_FACTS_H

#include <jansson.h>

#include "agents/core/session.h"
#include "faults/disk/disk.h"
#include "lib/protocol/protocol.h"

/* The line in the first file that matches, without padding; "" when it cannot be read. */
const char *host_attribute(struct arena *arena, const char *directory, const char *pattern);
/* The directories in sysfs of all block devices below a file system. */
struct texts host_mount_devices(struct arena *arena, const char *root,
                                const struct mount_entry *mount);
struct host_mount host_mount_facts(struct arena *arena, const char *root,
                                   const struct mount_entry *mount);
/* Of the agent that this process belongs to. */
json_t *host_boot_facts(const char *root, const char *state, pid_t pid);
/* The daemon_config of "haproxy" or "etcd"; NULL if that does not run here, or cannot be read. */
json_t *host_daemon_config(const char *program, const struct session *session, int64_t deadline_ns);
/* Of a DCS member on this host, or null. `mounts` are PostgreSQL's. */
json_t *host_dcs_facts(const struct mount_entry *mounts, size_t count);

#endif
