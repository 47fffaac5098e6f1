/* SPDX-License-Identifier: MIT */
/* `ordeal recover RUN` brings back the members that a finished run has left down. */
#ifndef ORDEAL_ORCHESTRATOR_CLI_RECOVER_MEMBERS_H
#define ORDEAL_ORCHESTRATOR_CLI_RECOVER_MEMBERS_H

#include "orchestrator/record/record.h"
#include "topologies/topology.h"

/*
 * Repairs the members under the built-in failover, and otherwise waits for their HA manager. A
 * healthy cluster is left alone, and so is one that needs --start-from. Returns false after
 * printing why the members are not healthy.
 */
bool recover_members(struct arena *arena, const struct topology *topology,
                     const struct record *record);

#endif
