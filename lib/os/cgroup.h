/* SPDX-License-Identifier: MIT */
/*
 * Control groups, version 1 (a hierarchy a controller) and 2 (one hierarchy) behind one name.
 *
 * A group is a path below the root ("ordeal-demo/n1/postgres"). On a version 1 host it exists in
 * each of the hierarchies memory, cpu, freezer and blkio that is mounted; on version 2 once. A
 * hybrid host (controllers on v1, an empty v2 beside) counts as v1; there the group exists in the
 * empty one as well, which knows its pressure (PSI).
 */
#ifndef ORDEAL_LIB_CGROUP_H
#define ORDEAL_LIB_CGROUP_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"

enum cgroup_version { CGROUP_NONE, CGROUP_V1, CGROUP_V2 };
enum cgroup_version cgroup_version(void);
/* True when the controller ("memory", "cpu", "freezer", "blkio") can be used. */
bool cgroup_has(const char *controller);
/*
 * The same of one group. On version 2 a group has no files of a controller that the groups above do
 * not pass down: systemd passes cpu and io only to units with a setting that needs them.
 */
bool cgroup_has_in(const char *controller, const char *path);

struct cgroup_limits {
    int64_t memory_bytes;      /* 0: no limit */
    int64_t memory_swap_bytes; /* memory + swap together; 0: no limit */
    int64_t cpu_percent;       /* of one core; 0: no limit */
};

/* Create (parents, too); fine when it is there. */
enum status cgroup_create(const char *path, struct error *err);
enum status cgroup_limit(const char *path, const struct cgroup_limits *limits, struct error *err);
/*
 * Its share of the processors beside its siblings when they are short: 100 is what every group has,
 * from 1 to 10000. Nothing happens where there is no cpu controller.
 */
enum status cgroup_weight(const char *path, int64_t weight, struct error *err);
enum status cgroup_join(const char *path, pid_t pid, struct error *err);
/* The group of a process: below the root, of the freezer hierarchy on v1. */
enum status cgroup_of(struct arena *arena, pid_t pid, const char **ret_path, struct error *err);
/* Freeze or thaw, and wait until the kernel says so. */
enum status cgroup_freeze(const char *path, bool frozen, int64_t deadline_ns, struct error *err);
enum status cgroup_frozen(const char *path, bool *ret_frozen, struct error *err);
/* SIGKILL everything in it and below (thawing what is frozen) and wait until it is empty. */
enum status cgroup_kill(const char *path, int64_t deadline_ns, struct error *err);
/* Remove it and what is below it, in every hierarchy; fine when it is not there. */
enum status cgroup_remove(const char *path, int64_t deadline_ns, struct error *err);

/*
 * One hierarchy alone: that of `controller` ("memory", "cpu", "freezer", "blkio" or "unified"; on
 * version 2 there is one for all of them). On version 1 a process may be in another group in each,
 * and whoever joins a group here keeps the others, with their limits. The parent exists; "" is the
 * root, to which processes can be moved back. No controller is passed down.
 */
enum status cgroup_of_in(struct arena *arena, const char *controller, pid_t pid,
                         const char **ret_path, struct error *err);
/* Changes nothing. STATUS_UNSUPPORTED unless this process may write to that group. */
enum status cgroup_writable_in(const char *controller, const char *path, struct error *err);
enum status cgroup_create_in(const char *controller, const char *path, struct error *err);
enum status cgroup_join_in(const char *controller, const char *path, pid_t pid, struct error *err);
/*
 * Processes in the group itself; STATUS_NOT_FOUND when there is no such group. Where the hierarchy
 * is not mounted, that means that no process is in the group; if one is, STATUS_UNSUPPORTED.
 */
enum status cgroup_members_in(struct arena *arena, const char *controller, const char *path,
                              pid_t **ret_pids, size_t *ret_count, struct error *err);
enum status cgroup_remove_in(const char *controller, const char *path, int64_t deadline_ns,
                             struct error *err);

#endif
