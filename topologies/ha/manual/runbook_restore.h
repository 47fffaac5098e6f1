/* SPDX-License-Identifier: MIT */
/* The steps of the runbook for a cluster without data: a restore, or a start from a kept member. */
#ifndef ORDEAL_TOPOLOGIES_HA_RUNBOOK_RESTORE_H
#define ORDEAL_TOPOLOGIES_HA_RUNBOOK_RESTORE_H

#include "topologies/ha/manual/runbook.h"

/* Every member answers, and only a kept one may have a data directory. */
bool runbook_all_is_lost(const struct runbook *runbook, const struct ha_state *state);
/* Argv of the archiver: the last backup into the data folder of a node. */
struct texts runbook_fetch(const struct runbook *runbook, const struct topology_node *node);
/* As restore_command for a server that has none. */
const char *runbook_restore_command(const struct runbook *runbook,
                                    const struct topology_node *node);
/*
 * Restores the archive if no member has data, apart from a kept one. While ha.kept.node is set
 * afterward, no member may be repaired; an error then says why that one stays kept.
 */
enum status runbook_restore(struct runbook *runbook, const struct ha_state *state,
                            int64_t deadline_ns, struct error *err);

enum kept_start {
    START_DONE,     /* the member is the primary already, and only the others are left to rebuild */
    START_IN_PLACE, /* from its marked data directory */
    START_FROM_COPY /* from the copy that it has set aside */
};
/* STATUS_REFUSED if the node keeps no data, or the start could cost newer data without consent. */
enum status runbook_may_start_from(const struct ha_state *state, const struct topology_node *node,
                                   bool with_run, bool risk_all_data, enum kept_start *ret_from,
                                   struct error *err);
enum status runbook_start_from(struct runbook *runbook, const struct ha_state *state,
                               const struct topology_node *node, enum kept_start from,
                               struct error *err);

#endif
