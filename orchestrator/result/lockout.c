/* SPDX-License-Identifier: MIT */
/*
 * A server that rejects Ordeal's own role says nothing about the cluster: the application may have
 * worked all along. What was measured through that role is then no failure, and no pass either.
 */
#include "lib/base/text.h"
#include "orchestrator/analysis/outage/first_attempts.h"
#include "orchestrator/result/result_parts.h"

/* Class 28 comes from PostgreSQL; a pooler refuses with a code of its own. */
static const char *refusal_of_workload(const struct first_attempts *attempts)
{
    if (attempts == NULL)
        return NULL;
    EACH (share, attempts->last)
        if (share->new_connections && share->failed == share->attempts && share->sqlstate != NULL &&
            text_starts_with(share->sqlstate, "28"))
            return share->message != NULL ? share->message : share->sqlstate;
    return NULL;
}

static const char *find_lockout(const struct result *result)
{
    const struct event_recovery_timeout *timeout =
        RECORD_LAST(result->analysis->record, recovery_timeout);
    const char *refusal = refusal_of_workload(result->figures.attempts);

    for (size_t i = 0; timeout != NULL && i < timeout->missing.count; i++)
        if (timeout->missing.items[i].locked_out)
            return arena_printf(result->arena, "%s: %s", timeout->missing.items[i].node,
                                timeout->missing.items[i].text);
    return refusal == NULL
               ? NULL
               : arena_printf(result->arena, "PostgreSQL rejects Ordeal's own login (%s)", refusal);
}

/* Behind a connection string, the role is the user's. */
void result_find_lockout(struct result *result)
{
    static const char *const affected[] = {"failover-time", "recovery", "replication",
                                           "steady-state",  "reads",    NULL};
    const char *found =
        result->analysis->record->topology->connection == NULL ? find_lockout(result) : NULL;

    if (found == NULL)
        return;
    result->lockout = arena_printf(result->arena,
                                   "%s, so it is unknown whether the cluster works; run `ordeal "
                                   "deploy` to restore the login, and then `ordeal recover RUN`",
                                   found);
    EACH (slot, result->checks)
        if (slot->result.verdict == VERDICT_FAIL && text_is_one_of(slot->check->name, affected))
            check_conclude(&slot->result, VERDICT_INCONCLUSIVE,
                           "Ordeal's own login was rejected, which may explain this: %s",
                           arena_strdup(result->arena, slot->result.text));
}
