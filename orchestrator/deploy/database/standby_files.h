/* SPDX-License-Identifier: MIT */
/* The logins of the standbys, and the password files that agents have written for them. */
#ifndef ORDEAL_ORCHESTRATOR_DEPLOY_DATABASE_STANDBY_FILES_H
#define ORDEAL_ORCHESTRATOR_DEPLOY_DATABASE_STANDBY_FILES_H

#include "orchestrator/deploy/database/plan.h"

/* Of the server's primary_conninfo; "" if it has none. */
const char *standby_option(const struct database_plan *plan, const struct database_host *host,
                           const char *keyword);
/* Sets each host's `passfile`. */
void standby_files_read(struct database_plan *plan);
/* Whether the member will replicate as this role. A stopped one is known only by its file. */
bool standby_uses_role(const struct database_plan *plan, const struct database_host *host,
                       const char *role);
/* Whether all that replicate as this role take its password from these files. */
bool standby_files_cover(const struct database_plan *plan, const char *role);
void standby_files_describe(const struct database_plan *plan, struct buffer *text);
/* Leaves in each file the password that primary_conninfo needs, and removes an unused file. */
void standby_files_write(struct database_plan *plan);

#endif
