/* SPDX-License-Identifier: MIT */
/* Asks the nodes for the evidence of origin.h. */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_ORIGIN_FACTS_H
#define ORDEAL_ORCHESTRATOR_AUDIT_ORIGIN_FACTS_H

#include "orchestrator/audit/facts.h"

/* FACT_BACKUPS and FACT_ORIGIN, after facts_ask_members(). Does nothing without an archive. */
void facts_ask_origin(struct facts *facts);
/* Refuses if archive_mode is off on the primary: a base backup would be useless, or misplaced. */
enum status origin_require_archiving(const struct ha_state *state, struct error *err);
/*
 * For a fault outside a run: asks, and refuses if another cluster writes to the archive.
 * `ret_warning` says what was not checked, or is NULL.
 */
enum status origin_require_own(struct facts *facts, const char **ret_warning, struct error *err);

#endif
