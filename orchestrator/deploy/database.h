/* SPDX-License-Identifier: MIT */
/*
 * What `deploy` adds to PostgreSQL and `undeploy` removes: roles, the workload's database, password
 * files, pg_hba rules and PgBouncer's entries. Each step can be repeated, also after it was
 * interrupted.
 *
 * A failure of one host goes into that host's `error`; the status is for the cluster as a whole.
 */
#ifndef ORDEAL_ORCHESTRATOR_DEPLOY_DATABASE_H
#define ORDEAL_ORCHESTRATOR_DEPLOY_DATABASE_H

#include "lib/base/buffer.h"
#include "orchestrator/deploy/deploy.h"
#include "orchestrator/deploy/site.h"

struct database_plan;

/*
 * Changes nothing. Appends one line to `text` for each change that database_deploy() will make. For
 * an upgrade, a server that is down is no error: see database_postponed().
 */
enum status database_plan_deploy(struct site *site, const struct deploy_options *options,
                                 bool is_upgrade, struct database_plan **ret_plan,
                                 struct buffer *text, struct error *err);
/* Why database_deploy() cannot be called now, or NULL. */
const char *database_postponed(const struct database_plan *plan);
/* A database of the cluster that is marked as production, or NULL. */
const char *database_production(const struct database_plan *plan);
/*
 * Makes the changes and confirms them by logging in from each node. SITE_CONFIG, SITE_RECORDS and
 * SITE_PROGRAMS/ordeald exist on every host that has no error. Unless the user has `agreed`, it
 * asks before it adds a rule that only a login shows to be missing.
 */
enum status database_deploy(struct site *site, struct database_plan *plan, bool agreed,
                            struct error *err);

/* The same for removing what the records name. The agents are stopped before the second. */
enum status database_plan_undeploy(struct site *site, struct database_plan **ret_plan,
                                   struct buffer *text, struct error *err);
/* Removes its own records last; after a failure they stay, for the next attempt. */
enum status database_undeploy(struct site *site, struct database_plan *plan, struct error *err);

#endif
