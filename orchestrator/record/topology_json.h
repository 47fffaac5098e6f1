/* SPDX-License-Identifier: MIT */
/* The topology as the event run.start records it (docs/run-directory.md). */
#ifndef ORDEAL_ORCHESTRATOR_TOPOLOGY_JSON_H
#define ORDEAL_ORCHESTRATOR_TOPOLOGY_JSON_H

#include "topologies/ha/ha.h"

json_t *topology_json(const struct topology *topology, const struct ha_driver *driver);

#endif
