/* SPDX-License-Identifier: MIT */
/* A planned switchover: a clean shutdown, which sends all WAL, takes the place of the fencing. */
#include "lib/base/owned.h"
#include "topologies/ha/manual/runbook.h"

enum { STOP_TIMEOUT_MS = 60000 };

/* Nothing is stopped for a promotion that would then be refused. */
static enum status check_ready(const struct runbook *runbook, const struct ha_state *state,
                               struct error *err)
{
    const struct ha_member *to = ha_member_of(state, runbook->switchover.to);
    struct election election;

    if (runbook->stage != STAGE_CALM || state->primary != runbook->memory.primary)
        return error_set(err, STATUS_REFUSED, "a failover is in progress");
    if (to != NULL && (!to->streaming || to->delayed))
        return error_set(err, STATUS_REFUSED, "%s is delayed or not streaming", to->node->name);
    elect_best(&runbook->memory, state, NULL, true, &election);
    if (election.chosen == NULL || (!election.safe && !runbook->ha->topology->ha.allow_loss))
        return error_set(err, STATUS_REFUSED, "%s", election.reason);
    return STATUS_OK;
}

static enum status switch_over(struct runbook *runbook, struct error *err)
{
    const struct topology_node *from = runbook->memory.primary;
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;

    TRY(runbook_poll(runbook, arena, &state, err));
    TRY(check_ready(runbook, &state, err));
    TRY(runbook_close_endpoint(runbook, err));
    TRY(cluster_call(runbook->ha->cluster, from->name,
                     REQUEST_OF(postgres_stop, .run = runbook_run(runbook),
                                .timeout_ms = KNOWN(STOP_TIMEOUT_MS),
                                .stall_ms = KNOWN(STOP_TIMEOUT_MS)),
                     STOP_TIMEOUT_MS + ANSWER_MARGIN_MS, NULL, err));
    ha_report_text(runbook->ha, HA_EVENT_OF(fence, from->name, .path = "shutdown", .fenced = true),
                   "shut down for the switchover");
    TRY(runbook_replace_primary(runbook, &state, true, err));
    if (runbook->memory.primary == from)
        return error_set(err, STATUS_TIMEOUT, "%s is stopped, but no standby is promoted yet",
                         from->name);
    return STATUS_OK;
}

/* What is left undone here continues as an ordinary failover. */
void runbook_switch_over(struct runbook *runbook)
{
    ha_switched *done = runbook->switchover.done;
    struct error error = {0};
    bool switched = switch_over(runbook, &error) == STATUS_OK;

    runbook->switchover.done = NULL;
    runbook->switchover.to = NULL;
    done(runbook->switchover.argument, switched ? runbook->memory.primary : NULL,
         switched ? NULL : &error);
}
