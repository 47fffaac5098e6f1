/* SPDX-License-Identifier: MIT */
/*
 * Who dies first when a control group has no memory left: the scores (oom_score_adj) of its
 * processes, changed for a fault and put back.
 *
 * The chosen process gets the highest score there is. All others of the group cannot be taken at
 * all: a process that has begun to ask for memory may still make the kernel kill when there is
 * enough of it again. Without CAP_SYS_RESOURCE they get 0 instead: the kernel adds a thousandth of
 * the group's limit for each point, so that nobody comes before the chosen one, however large.
 */
#ifndef ORDEAL_FAULTS_OOM_SCORES_H
#define ORDEAL_FAULTS_OOM_SCORES_H

#include <jansson.h>

#include "lib/base/error.h"
#include "lib/os/process.h"

enum { OOM_SCORE_CHOSEN = 1000 };

/*
 * {"group", "boot_id", "processes": [{"pid", "start_ticks", "value", "prior"}]}, the chosen one
 * last, without those who have 0; changes nothing.
 */
MUST_CHECK enum status oom_scores_record(const char *group, struct process_id chosen,
                                         json_t **ret_scores, struct error *err);
MUST_CHECK enum status oom_scores_apply(const json_t *scores, struct error *err);
/*
 * Children that the chosen process has forked since have its score, and get its prior one. Until
 * then the kernel prefers their parent, which is larger.
 */
void oom_scores_spare_children(const json_t *scores);
/* Of those who live, and of the children that the postmaster forks meanwhile; idempotent. */
MUST_CHECK enum status oom_scores_restore(const json_t *scores, struct process_id postmaster,
                                          struct error *err);

#endif
