/* SPDX-License-Identifier: MIT */
/* The one change of settings that `ordeal doctor` advises, and what is left after it. */
#ifndef ORDEAL_ORCHESTRATOR_DOCTOR_CHANGE_H
#define ORDEAL_ORCHESTRATOR_DOCTOR_CHANGE_H

#include "orchestrator/audit/audit.h"

struct change {
    const struct facts *facts;  /* as they are now */
    struct ha_changes settings; /* in the order in which they are shown */
    struct audit_findings left; /* the errors and warnings that the cluster will still have */
};

/* NULL if there is nothing to change, or a member is unhealthy or its settings are unknown. */
const struct change *change_advise(const struct facts *facts);
/* Will the cluster still have a finding of that rule for that node? */
bool change_leaves(const struct change *change, const struct audit_finding *finding);
/* What the HA manager on that node says about its own configuration, or NULL. */
const struct ha_rewind_logins_reply *change_manager_on(const struct facts *facts, size_t node);

/* ---- change_text.c ---- */

/* What no setting of PostgreSQL or its HA manager cures, in sentences. */
struct texts change_limits(const struct facts *facts);
/* Commands for sh or psql, with the costs as comments; "" if only the topology changes. */
const char *change_commands(const struct change *change);
/* The lines for the topology, or "". */
const char *change_topology(const struct change *change);
/* The member `change` of doctor's JSON. */
json_t *change_json(const struct change *change);

#endif
