/* SPDX-License-Identifier: MIT */
/* Sentences about causes that several checks and the verdict share. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_CAUSES_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_CAUSES_H

#include "orchestrator/record/record.h"

/* Had the member not recovered when the recovery timed out? */
bool cause_is_missing(const struct record *record, const char *node);
/* "; logs/n1-patroni.log: ... To repair n1, ..." for one such member, or "". */
const char *cause_of_missing(const struct record *record, struct arena *arena);
/* "; archive_timeout is 30m", or "" if it was not recorded. */
const char *cause_of_unarchived(const struct record *record, struct arena *arena);
const char *cause_of_rebuild(struct arena *arena, const struct event_member_rebuilt *why);
/* A sentence with the segment at which the archiver stopped, and its error; or NULL. */
const char *cause_of_blocked_archiver(const struct record *record, struct arena *arena);

#endif
