/* SPDX-License-Identifier: MIT */
/*
 * What a control group uses, what it waits for and what happened to it, on both versions alike; and
 * its settings as text, so that a prior value can be kept and written back as it was.
 *
 * Groups and controllers are named as in lib/os/cgroup.h. A count only ever rises: what matters is
 * by how much between two looks. What this kernel does not count is -1.
 */
#ifndef ORDEAL_LIB_CGROUP_VALUES_H
#define ORDEAL_LIB_CGROUP_VALUES_H

#include <stdint.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"

/*
 * Path of a file of a group, for whoever reads it often and keeps it open; NULL where that
 * controller has no hierarchy. On version 1 the pressure of a group is in that of "unified".
 */
const char *cgroup_file(struct arena *arena, const char *controller, const char *path,
                        const char *file);
/* A whole file without its last line end. STATUS_NOT_FOUND: no such group, or no such file. */
enum status cgroup_get(struct arena *arena, const char *controller, const char *path,
                       const char *file, const char **ret_text, struct error *err);
/* STATUS_NOT_FOUND as above; STATUS_SYSTEM when the kernel does not take the value. */
enum status cgroup_set(const char *controller, const char *path, const char *file, const char *text,
                       struct error *err);

struct cgroup_memory {
    int64_t usage_bytes;     /* page cache included, swap not */
    int64_t limit_bytes;     /* of that; INT64_MAX: none */
    int64_t swap_bytes;      /* -1 as well when swap is not accounted */
    int64_t droppable_bytes; /* page cache that needs no writeback; at least 0 */
    int64_t at_limit;        /* times that it asked for more than its limits */
    int64_t at_high;         /* version 2: times that it was slowed down above memory.high */
    int64_t oom_kills;       /* of processes in the group itself, not below it */
};
/* With everything below it but oom_kills. STATUS_NOT_FOUND when there is no such group. */
enum status cgroup_memory(const char *path, struct cgroup_memory *ret_memory, struct error *err);

struct cgroup_cpu {
    int64_t periods;   /* of its quota in which it ran */
    int64_t throttled; /* of those, in which the quota was used up */
    int64_t throttled_us;
};
enum status cgroup_cpu(const char *path, struct cgroup_cpu *ret_cpu, struct error *err);

/* Time in which some, or all, of its processes that had work to do stood still for a resource. */
struct cgroup_pressure {
    int64_t some_us, full_us;
};
/*
 * `resource`: memory, cpu or io. STATUS_UNSUPPORTED when this kernel does not say (no PSI, or a
 * version 1 host without the unified hierarchy, or a group that is not in it).
 */
enum status cgroup_pressure(const char *path, const char *resource,
                            struct cgroup_pressure *ret_pressure, struct error *err);

#endif
