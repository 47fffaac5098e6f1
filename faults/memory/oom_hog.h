/* SPDX-License-Identifier: MIT */
/*
 * The process that takes the last memory of a control group, page by page, and gives everything
 * back when somebody was killed.
 *
 * The OOM killer ranks by size plus score. The larger the hog, the lower it sets its own score, so
 * that it always comes right behind the chosen process and before everybody else. Its memory is in
 * no other process: should it be killed as well, the kernel frees that without waiting for its end.
 */
#ifndef ORDEAL_FAULTS_OOM_HOG_H
#define ORDEAL_FAULTS_OOM_HOG_H

#include "faults/common/burden.h"

#define OOM_HOG_TITLE "memory.oom"
#define OOM_HOG_TASK "ordeal memory.o" /* its title in 15 letters, as the kernel's log has it */

struct oom_hog {
    const char *group;   /* of the memory controller, in which it counts */
    int64_t total_bytes; /* memory and swap that the group may have: what a score is a share of */
};

/* Numbers on its board. */
enum { OOM_HOG_HELD_BYTES, OOM_HOG_ERRNO };

/* For burden_start(); `argument` is a struct oom_hog. Ends when somebody was killed. */
int oom_hog_run(void *argument, struct burden_board *board);

#endif
