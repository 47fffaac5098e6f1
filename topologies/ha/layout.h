/* SPDX-License-Identifier: MIT */
/*
 * Who streams from whom, and which standbys are delayed, read from the members' answers
 * (docs/topologies.md). Asks no server.
 */
#ifndef ORDEAL_TOPOLOGIES_HA_LAYOUT_H
#define ORDEAL_TOPOLOGIES_HA_LAYOUT_H

#include "topologies/ha/ha.h"

/* A recovery_min_apply_delay up to this is waited for like any other lag. */
enum { LAYOUT_SHORT_DELAY_MS = 5000 };

/* Fills upstream, cascading, delay_ms, delayed and holding of every member. */
void layout_read(const struct cluster *cluster, struct ha_state *state);
/* The row of pg_stat_replication on `sender` with this application_name, or NULL. */
const struct server_standby *layout_sender_row(const struct ha_member *sender,
                                               const char *application_name);
/* Is that row in the state `streaming`? */
bool layout_sends_to(const struct ha_member *sender, const char *application_name);
/* Does the row stream, and count for commits by the sender's own word? NULL does not. */
bool layout_confirms(const struct server_standby *row);
/* The member's primary_slot_name; NULL unless it is running. */
const char *layout_slot(const struct ha_member *member);
/* NULL if no member has this application_name. */
const struct ha_member *layout_member(const struct ha_state *state, const char *application_name);
/* Synchronous standbys of the primary that are no members, such as pg_receivewal. */
size_t layout_foreign_sync(const struct ha_state *state, const struct ha_member *primary);
/* Can something else than this member confirm the primary's commits under the member's name? */
bool layout_has_namesake(const struct ha_member *primary, const struct ha_member *member);

#endif
