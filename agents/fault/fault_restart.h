/* SPDX-License-Identifier: MIT */
/*
 * What a fault needs to restart the PostgreSQL of its node, as it stands in the record of a fault:
 * the service's commands and control group, and the folder in which restarts and fences meet.
 */
#ifndef ORDEAL_AGENTS_FAULT_RESTART_H
#define ORDEAL_AGENTS_FAULT_RESTART_H

#include "agents/core/session.h"

/* NULL where Ordeal does not manage the cluster: then its manager alone starts servers. */
json_t *fault_restart_json(const struct session *session);
/*
 * Fills `restart` of the context, whose other members are there. With `json` NULL the restart goes
 * through the HA manager, or is left out if that cannot do it.
 */
void fault_restart_read(struct arena *arena, const json_t *json, struct fault_context *context);

#endif
