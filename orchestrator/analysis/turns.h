/* SPDX-License-Identifier: MIT */
/* Which member was the primary when, and how it did. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_TURNS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_TURNS_H

#include "orchestrator/record/record.h"

/* Its worst turn as the primary, or else why it had none; NULL if the run says neither. */
const struct event_member_turn *turn_of(const struct record *record, const char *node);
/* The member that was seen as the primary of that timeline, or NULL. */
const char *turn_on_timeline(const struct record *record, int64_t timeline);

#endif
