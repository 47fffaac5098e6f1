/* SPDX-License-Identifier: MIT */
/*
 * The parts of the answer to node.facts (docs/protocol.md). Nothing here changes the host.
 * `root` is put before every path: "" except in tests.
 */
#ifndef ORDEAL_AGENTS_HOST_FACTS_H
#define ORDEAL_AGENTS_HOST_FACTS_H

#include <jansson.h>

#include "faults/disk/disk.h"

/* {point, options, drives[{name, volatile_cache, write_through?}], unknown?} */
json_t *host_mount_facts(const char *root, const struct disk_mount *mount);
/* {starts: true, false or null, reason} of the agent that this process belongs to. */
json_t *host_boot_facts(const char *root, const char *state, pid_t pid);
/* {program, shared_mount?} of a DCS member on this host, or null. `mounts` are PostgreSQL's. */
json_t *host_dcs_facts(const struct disk_mount *mounts, size_t count);

struct method_call;
MUST_CHECK enum status host_connections(const struct method_call *call, json_t **ret_result,
                                        struct error *err);

#endif
