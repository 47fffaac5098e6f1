/* SPDX-License-Identifier: MIT */
/*
 * Where each member stood in the healthy cluster: what a failover and the recovery must keep.
 * Pure.
 */
#ifndef ORDEAL_TOPOLOGIES_HA_PLACE_H
#define ORDEAL_TOPOLOGIES_HA_PLACE_H

#include "topologies/ha/ha.h"

struct place {
    const struct topology_node *upstream; /* of a cascading standby; NULL: whoever is primary */
    const char *slot;                     /* its primary_slot_name; "": it uses none */
    bool delayed;
    bool archive_only; /* delayed, and without a primary_conninfo */
    struct values
        foreign; /* its physical slots that are no member's: name -> whether it retains WAL */
};

/* The arena owns what the place points to. */
struct place place_of(struct arena *arena, const struct ha_state *state,
                      const struct ha_member *member);
/* These two write a place into the event ha.memory, and read it back. */
json_t *place_save(const struct place *place);
enum status place_recall(struct arena *arena, const struct ha_state *state,
                         const struct ha_member *member, struct values places,
                         struct place *ret_place, struct error *err);
/* STATUS_REFUSED if a failover of this healthy cluster could not be completed. */
enum status place_check_failover(const struct ha *ha, const struct ha_state *state,
                                 struct error *err);

#endif
