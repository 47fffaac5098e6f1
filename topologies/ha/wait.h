/* SPDX-License-Identifier: MIT */
/*
 * Waiting for members while they make progress. Every ha_ask() within the scope of a wait is
 * compared with the earlier ones.
 *
 *     OWNED_WAIT struct ha_wait *wait = ha_wait_begin(ha, HA_STALL_MS);
 *     while (!ask_whether_done(ha))
 *         if (ha_wait_over(ha, deadline_ns)) ...
 */
#ifndef ORDEAL_TOPOLOGIES_HA_WAIT_H
#define ORDEAL_TOPOLOGIES_HA_WAIT_H

#include "topologies/ha/members.h"

enum { HA_STALL_MS = 30000 };

struct ha;
struct ha_wait;

/* With `stall_ms` 0, as for a limit that the user wrote, progress is only shown. Waits may nest. */
struct ha_wait *ha_wait_begin(struct ha *ha, int64_t stall_ms);
void ha_wait_end(struct ha_wait **wait);
#define OWNED_WAIT __attribute__((cleanup(ha_wait_end), unused))

/* The functions below also work outside a wait, where no deadline moves. */
void ha_wait_observe(struct ha *ha, const struct ha_state *state);
/* `deadline_ns`, or the stall time after the last progress if that is later. */
int64_t ha_wait_deadline(const struct ha *ha, int64_t deadline_ns);
bool ha_wait_over(const struct ha *ha, int64_t deadline_ns);
bool ha_wait_extends(const struct ha *ha);
/* Ordeal has started, rewound or rebuilt the node. Each name is progress only once. */
void ha_wait_step(struct ha *ha, const struct topology_node *node, const char *name);

/* What a member's measures of progress have reached. All zero at first. */
struct ha_marks {
    struct ha_mark {
        char name[48];
        uint64_t value;
        bool changed; /* since it was first seen */
    } items[16];
};

/* Whether the member has done any work since the last call, even without getting nearer its end. */
bool ha_member_works(struct ha_marks *marks, const struct ha_member *member);

#endif
