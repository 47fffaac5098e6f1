/* SPDX-License-Identifier: MIT */
/* `ordeal recover` on a cluster whose last copy of the data a run has kept. */
#ifndef ORDEAL_ORCHESTRATOR_CLI_RECOVER_KEPT_H
#define ORDEAL_ORCHESTRATOR_CLI_RECOVER_KEPT_H

#include "orchestrator/record/record.h"
#include "topologies/ha/ha.h"

/*
 * Names the copies that were set aside, and prints how to start from a member that is stopped with
 * its data; false if there is no such member. `record` may be NULL.
 */
bool recover_kept_advise(struct arena *arena, const struct topology *topology,
                         const struct record *record);
/* --start-from NAME; does nothing for NULL. */
enum status recover_kept_start(struct arena *arena, const struct topology *topology,
                               const struct record *record, const char *name, bool risk_all_data,
                               struct error *err);
/* --discard-copy */
enum status recover_kept_discard(struct arena *arena, const struct topology *topology,
                                 const struct record *record, struct error *err);

#endif
