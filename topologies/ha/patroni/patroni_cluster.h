/* SPDX-License-Identifier: MIT */
/* Patroni's own view of its members: the answer of GET /cluster. Pure functions. */
#ifndef ORDEAL_TOPOLOGIES_HA_PATRONI_CLUSTER_H
#define ORDEAL_TOPOLOGIES_HA_PATRONI_CLUSTER_H

#include "topologies/ha/patroni/patroni_config.h"

/* The name of the member that holds the leader lock, or NULL. */
const char *patroni_leader(const json_t *cluster);
/* Whether the tags of an entry of `members` allow its promotion. */
bool patroni_may_lead(const json_t *member);
/* STATUS_REFUSED unless the members that can lead are exactly the topology's database nodes. */
enum status patroni_match_members(const json_t *cluster, const struct topology *topology,
                                  struct error *err);
/* Notes in each member of `state` its site, and what its tags rule out. */
void patroni_read_tags(const json_t *cluster, struct ha_state *state);
/*
 * Why Patroni could not handle a failure now, or NULL. `state` has exactly one primary. `by_site`:
 * synchronous_cross_site may keep a standby from being synchronous.
 */
const char *patroni_problem(struct arena *arena, const json_t *cluster,
                            const struct patroni_config *config, bool by_site,
                            const struct ha_state *state);

#endif
