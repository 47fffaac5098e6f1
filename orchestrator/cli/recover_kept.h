/* SPDX-License-Identifier: MIT */
/* `ordeal recover` on a cluster whose last copy of the data a run has kept. */
#ifndef ORDEAL_ORCHESTRATOR_CLI_RECOVER_KEPT_H
#define ORDEAL_ORCHESTRATOR_CLI_RECOVER_KEPT_H

#include "orchestrator/record/record.h"
#include "topologies/ha/ha.h"

/* Prints how to start from the kept member; false if there is none. `record` may be NULL. */
bool recover_kept_advise(struct arena *arena, const struct topology *topology,
                         const struct record *record);
/* --start-from NAME; does nothing for NULL. */
MUST_CHECK enum status recover_kept_start(struct arena *arena, const struct topology *topology,
                                          const struct record *record, const char *name,
                                          struct error *err);

#endif
