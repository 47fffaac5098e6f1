/* SPDX-License-Identifier: MIT */
/* Standbys that PostgreSQL crashes at the switch to a new timeline. */
#ifndef ORDEAL_TOPOLOGIES_HA_MANUAL_RUNBOOK_FORK_H
#define ORDEAL_TOPOLOGIES_HA_MANUAL_RUNBOOK_FORK_H

#include "topologies/ha/manual/runbook.h"

/* Before the standbys are repointed: notes those that have received WAL beyond the fork. */
void runbook_note_fork(struct runbook *runbook, const struct ha_state *state);
/* Starts each of those once, if it is down before it has replayed anything beyond the fork. */
enum status runbook_restart_at_fork(struct runbook *runbook, const struct ha_state *state,
                                    struct error *err);

#endif
