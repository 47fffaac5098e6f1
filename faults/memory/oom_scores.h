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

#include "faults/common/process_set.h"
#include "lib/base/error.h"
#include "lib/os/process.h"

enum { OOM_SCORE_CHOSEN = 1000 };

STRUCT(oom_score, EMBEDDED(recorded_id, id, UNDO_NEEDS), REQUIRED(BITS(10), value),
       REQUIRED(BITS(10), prior, UNDO_NEEDS));

/* The chosen process is the last one. Processes with the score 0 are not listed. */
STRUCT(oom_scores, REQUIRED(TEXT, group, .filled = true, UNDO_PART),
       REQUIRED(TEXT, boot_id, UNDO_PART),
       REQUIRED(ARRAY(oom_score), processes, .filled = true, UNDO_PART));

/* Changes nothing. */
enum status oom_scores_record(struct arena *arena, const char *group, struct process_id chosen,
                              struct oom_scores *scores, struct error *err);
enum status oom_scores_apply(const struct oom_scores *scores, struct error *err);
/*
 * Children that the chosen process has forked since have its score, and get its prior one. Until
 * then the kernel prefers their parent, which is larger.
 */
void oom_scores_spare_children(const struct oom_scores *scores);
/* Also restores children forked meanwhile. It is idempotent, and skips what is damaged. */
enum status oom_scores_restore(const struct oom_scores *scores, struct process_id postmaster,
                               struct error *err);

#endif
