/* SPDX-License-Identifier: MIT */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_STUCK_STANDBYS_H
#define ORDEAL_ORCHESTRATOR_ENGINE_STUCK_STANDBYS_H

#include "orchestrator/engine/parts/parts.h"

/*
 * After a recovery has timed out: restarts the standbys that run but do not stream, through their
 * HA manager. Returns whether there were any, and all have restarted.
 */
bool stuck_standbys_restart(struct engine *engine);

#endif
