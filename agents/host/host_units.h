/* SPDX-License-Identifier: MIT */
/* Starts the services that a run has stopped and that systemd does not start again. */
#ifndef ORDEAL_AGENTS_HOST_UNITS_H
#define ORDEAL_AGENTS_HOST_UNITS_H

#include "agents/core/method.h"

/* "units" of node.facts; null if they cannot be listed. */
json_t *host_unit_facts(const struct session *session);
/*
 * After a fault that has ended the HA manager: waits until systemd has decided, and starts a unit
 * that it leaves down beside a running server. No orchestrator is needed for that.
 */
void host_units_keep_managed(const struct session *session);

#endif
