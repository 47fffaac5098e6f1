/* SPDX-License-Identifier: MIT */
/*
 * A failover adds a timeline to the archive, and a copy of production may still archive to
 * production's. So outside a lab, Ordeal must have examined that archive, or the user must have
 * said that it is the cluster's own.
 */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_FAILOVER_GATE_H
#define ORDEAL_ORCHESTRATOR_AUDIT_FAILOVER_GATE_H

#include "orchestrator/audit/facts.h"
#include "orchestrator/scenario/scenario.h"

/* Does that member archive its WAL, or would it as the primary? After facts_ask_servers(). */
bool member_archives(const struct facts *facts, const struct topology_node *node);
/* Could the step lead to a failover that the gate is for? After facts_ask_servers(). */
bool failover_gate_applies(const struct facts *facts, const struct step *step);
/* STATUS_REFUSED unless such a step may begin. After facts_ask_origin(). */
enum status failover_gate_check(const struct facts *facts, const struct step *step,
                                struct error *err);

#endif
