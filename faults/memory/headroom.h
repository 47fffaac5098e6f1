/* SPDX-License-Identifier: MIT */
/*
 * Limits that leave a cgroup a fixed amount of memory beyond what the kernel cannot drop, so that a
 * fault allocates as little on a large host as on a small one. group_settings_restore() ends them.
 */
#ifndef ORDEAL_FAULTS_HEADROOM_H
#define ORDEAL_FAULTS_HEADROOM_H

#include "faults/common/group_settings.h"
#include "faults/fault.h"

enum { HEADROOM_ANY_SWAP = -1 };

/* Earlier releases recorded only the settings. */
STRUCT(headroom, EMBEDDED(group_settings, cgroup, UNDO_NEEDS), OPTIONAL(BITS(63), headroom_bytes),
       OPTIONAL(BITS(63), swap_headroom_bytes));

/* Starts zeroed. */
struct headroom_progress {
    int64_t first_bytes, least_bytes; /* that the cgroup has used */
    bool done;
};

/* `swap_bytes`: how much more it may put in swap. Lower limits stay. Changes nothing. */
enum status headroom_record(struct arena *arena, const char *group, int64_t bytes,
                            int64_t swap_bytes, struct headroom *ret_limits, struct error *err);
/*
 * Lowers the limits by one step, for which the kernel drops page cache. The caller repeats it until
 * it is `done`. STATUS_TIMEOUT after the deadline.
 */
enum status headroom_step(const struct fault_context *context, const struct headroom *limits,
                          struct headroom_progress *progress, struct error *err);
/* Takes such steps toward a limit, for as long as they only drop page cache. */
enum status headroom_approach(const struct fault_context *context, const char *group,
                              int64_t limit_bytes, struct error *err);
/* How much page cache that drops, and how long that may take. */
void headroom_forecast(const char *group, int64_t bytes, struct forecast *forecast);

#endif
