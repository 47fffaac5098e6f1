/* SPDX-License-Identifier: MIT */
/*
 * Limits that leave a cgroup a fixed amount of memory beyond what the kernel cannot drop, so that a
 * fault allocates as little on a large host as on a small one. group_settings_restore() ends them.
 */
#ifndef ORDEAL_FAULTS_HEADROOM_H
#define ORDEAL_FAULTS_HEADROOM_H

#include "faults/fault.h"

enum { HEADROOM_ANY_SWAP = -1 };

/* `swap_bytes`: how much more it may put in swap. Lower limits stay. Changes nothing. */
MUST_CHECK enum status headroom_record(const char *group, int64_t bytes, int64_t swap_bytes,
                                       json_t **ret_limits, struct error *err);
/*
 * Lowers the limits by one step, for which the kernel drops page cache. The caller repeats it until
 * `ret_done`. STATUS_TIMEOUT after the deadline.
 */
MUST_CHECK enum status headroom_step(const json_t *limits, int64_t deadline_ns, bool *ret_done,
                                     struct error *err);
/* How much page cache that drops, and how long that may take. */
void headroom_forecast(const char *group, int64_t bytes, struct forecast *forecast);

#endif
