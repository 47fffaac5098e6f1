/* SPDX-License-Identifier: MIT */
/* The peers and the HA manager, in the form that session.open and the records of faults share. */
#ifndef ORDEAL_AGENTS_FAULT_CLUSTER_H
#define ORDEAL_AGENTS_FAULT_CLUSTER_H

#include "agents/core/session.h"
#include "faults/manager.h"

json_t *fault_peer_json(const struct fault_peer *peer);
/* The texts are borrowed from `json`. */
enum status fault_peer_read(const json_t *json, struct fault_peer *ret_peer, struct error *err);
/* `json` may be NULL, as in the records of earlier releases: no manager is known then. */
enum status fault_ha_read(struct arena *arena, const json_t *json, struct fault_ha *ret_ha,
                          struct error *err);
struct managed_node session_managed_node(const struct session *session);

#endif
