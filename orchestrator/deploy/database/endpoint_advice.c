/* SPDX-License-Identifier: MIT */
/* What the user can do about a login that a proxy or pooler refused. */
#include <inttypes.h>
#include <string.h>

#include "orchestrator/deploy/database/pooler.h"

static bool says(const struct error *error, const char *words)
{
    return strstr(error->message, words) != NULL;
}

/* PgBouncer hides from a client that it cannot authenticate whether the database exists. */
static const char *remedy(const struct database_plan *plan, const struct database_host *from,
                          const struct error *error)
{
    const struct account *account = &plan->accounts[ACCOUNT_WORKLOAD];

    if (says(error, "no such database"))
        return arena_printf(
            plan->arena,
            "add %s to [databases], with the host and port of this cluster's other entries",
            plan->database);
    if (says(error, "login rejected") || says(error, "no authentication method") ||
        says(error, "certificate authentication"))
        return arena_printf(plan->arena,
                            "put `host %s %s ADDRESS/32 scram-sha-256` first in auth_hba_file, "
                            "with the address that its log shows for this login",
                            plan->database, account->user);
    return arena_printf(plan->arena,
                        "add the line \"%s\" \"PASSWORD\" to auth_file, with the password in %s on "
                        "%s, and %s to [databases] unless that has it or `*`",
                        account->user, account->file != NULL ? account->file : "no file",
                        from->name, plan->database);
}

static const char *known_cause(const struct database_plan *plan, const struct pooler *tested)
{
    FOR_EACH_POOLER (plan, pooler)
        if (pooler->advice != NULL && (tested == NULL || tested == pooler))
            return pooler->advice;
    return NULL;
}

bool endpoint_answered(const struct error *error)
{
    return error->code != STATUS_UNREACHABLE || says(error, "FATAL") || says(error, "ERROR");
}

void endpoint_advise(const struct database_plan *plan, struct database_host *from,
                     const struct pooler *tested, struct error *error)
{
    const char *cause = known_cause(plan, tested);

    if (cause != NULL) {
        error_hint(error, "%s", cause);
    } else if (says(error, "08P01: password authentication failed for user")) {
        error_hint(error, "PostgreSQL refuses the password that the pooler has for this role. "
                          "Correct it; if it is right, restart the pooler, which may keep the "
                          "SCRAM keys of an earlier one. Then run deploy again.");
    } else if (tested != NULL) {
        error_hint(error,
                   "The log of the PgBouncer that reads %s should say why. Correct that, and run "
                   "deploy again.",
                   tested->ini);
    } else if (plan->endpoint_was_refused) {
        error_hint(error, "A rule for the endpoint was added, but a pooler may repeat a refusal "
                          "for a while. Run deploy again.");
    } else if (!endpoint_answered(error)) {
        error_hint(error, "Check the topology's endpoint, and that it leads to the primary.");
    } else if (says(error, "pg_hba.conf") || says(error, " 28000: ")) {
        error_hint(error, "PostgreSQL refuses the proxy or pooler. Admit this login in the pg_hba "
                          "rules of each member, and run deploy again.");
    } else {
        error_hint(error,
                   "Direct logins work. In each pooler behind the endpoint, %s. Reload it, and run "
                   "deploy again.%s",
                   remedy(plan, from, error),
                   plan->poolers == NULL ? " Deploy does this itself for PgBouncer on a node of "
                                           "the topology with the role proxy."
                                         : "");
        host_record(plan, from, "advised",
                    arena_printf(plan->arena,
                                 "user %s and database %s to the poolers behind %s port %" PRId64,
                                 plan->accounts[ACCOUNT_WORKLOAD].user, plan->database,
                                 plan->topology->endpoint.address, endpoint_port(plan)));
    }
}
