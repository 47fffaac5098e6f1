/* SPDX-License-Identifier: MIT */
/* When the steps of the run began and ended. Samples and log lines are kept around these times. */
#ifndef ORDEAL_AGENTS_CORE_STEP_TIMES_H
#define ORDEAL_AGENTS_CORE_STEP_TIMES_H

#include <stddef.h>
#include <stdint.h>

enum { STEP_TIMES_MAX = 4096 };

struct step_times {
    _Atomic size_t count;
    _Atomic int64_t wall_ms[STEP_TIMES_MAX]; /* ascending; the wall clock survives a reboot */
};

/* Shared with the children that are forked after the first call. */
struct step_times *step_times(void);

#endif
