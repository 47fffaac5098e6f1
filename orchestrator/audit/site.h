/* SPDX-License-Identifier: MIT */
/* The cluster beyond PostgreSQL: its zones, its proxies and its DCS. */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_SITE_H
#define ORDEAL_ORCHESTRATOR_AUDIT_SITE_H

#include "orchestrator/audit/facts.h"

/* How many members can be lost, the primary among them, before commits stop. */
int64_t site_spare_members(const struct facts *facts);
/* How many standbys can confirm the commits of each member that may become the primary. */
size_t site_fewest_standbys(const struct facts *facts);
/* A sentence about what the loss of a zone leaves running wherever it is; NULL: nothing. */
#define FINDING_ZONE_SPARED "zone-spared"
const char *site_spared_text(struct arena *arena, const struct ha *ha);
/* As member_description(), for the node's HAProxy and etcd. Null if the node did not answer. */
json_t *site_services_json(const struct facts *facts, const struct node_facts *node);
/* Sentences about the proxies and DCS members that this does not describe. */
struct texts site_undescribed(const struct facts *facts);

#endif
