/* SPDX-License-Identifier: MIT */
/* Which pg_hba rules the logins of the agents need. */
#ifndef ORDEAL_ORCHESTRATOR_DEPLOY_DATABASE_LOGINS_H
#define ORDEAL_ORCHESTRATOR_DEPLOY_DATABASE_LOGINS_H

#include "orchestrator/deploy/database/plan.h"

/* ---- tls_rules.c ---- */

/* By every server, since they share their rules. */
bool tls_is_offered(const struct database_plan *plan);
/* Corrects plan->rules as hba_read() found them, and sets plan->earlier_rules and hba.change. */
void tls_rules_plan(struct database_plan *plan);

/* ---- certificate_guard.c ---- */

/* Refuses planned rules that would admit passwords where only certificates are admitted. */
enum status certificate_guard(const struct database_plan *plan, struct error *err);

/* ---- logins.c ---- */

/* Adds to plan->rules what the servers' rules do not admit, and sets hba.change. */
void logins_plan(struct database_plan *plan);
/* Logs in from every node, and adds the rules that turn out to be missing. */
enum status logins_confirm(struct database_plan *plan, bool agreed, struct error *err);

#endif
