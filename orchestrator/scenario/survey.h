/* SPDX-License-Identifier: MIT */
/*
 * A look at every database node without blocking: the steps of a method start while the HA
 * manager's runbook holds the thread of control.
 */
#ifndef ORDEAL_ORCHESTRATOR_SURVEY_H
#define ORDEAL_ORCHESTRATOR_SURVEY_H

#include "orchestrator/record/events.h"
#include "topologies/ha/ha.h"

/* `state` is valid for the time of the call. */
typedef void survey_done(void *argument, const struct ha_state *state);

/*
 * Calls `done` once, from the loop, when every node has answered or its deadline has passed. A
 * cluster that was measured as slow gets as much more time as it does from ha_ask().
 */
void survey_start(const struct ha *ha, int64_t timeout_ms, survey_done *done, void *argument);
/*
 * Bytes of WAL that a standby has not received, by the primary's position; -1: not known, which it
 * is never across timelines.
 */
int64_t survey_gap_bytes(const struct ha_state *state, const struct ha_member *standby);

struct standby_lags {
    size_t count;
    struct run_standby_lag *items;
};

/* The same for each standby. `lags` is zeroed, or has an earlier result whose memory is reused. */
void survey_lags(struct arena *arena, const struct ha_state *state, struct standby_lags *lags);
/* Event `member` of the journal for one member. */
json_t *survey_member_json(const struct ha_member *member);

#endif
