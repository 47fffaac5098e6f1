/* SPDX-License-Identifier: MIT */
/* The two marks of production: a database's comment, and a node's policy. */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_PRODUCTION_H
#define ORDEAL_ORCHESTRATOR_AUDIT_PRODUCTION_H

#include "orchestrator/audit/audit.h"

#define PRODUCTION_RULE "production-database"

extern const struct audit_rule production_rules[];

/* After facts_ask_servers(): the member that shows the comment, or NULL. */
const struct topology_node *production_marked_on(const struct facts *facts);
/* For a caller without --production. Also refuses if PostgreSQL runs, but no member has answered.
 */
enum status production_refuse(const struct facts *facts, struct error *err);
/* Its policy says that it is production, and no target: it is there for `doctor` and `verify`. */
bool production_allows_no_run(const struct facts *facts, const struct topology_node *node);

#endif
