/* SPDX-License-Identifier: MIT */
/*
 * `ordeal recover --start-from`: the data that a run has kept becomes the primary, and replaces
 * that of every other member. Unless they have none, or only a failed restore, the user must say
 * --risk-all-data.
 */
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/protocol/kept_copy.h"
#include "topologies/ha/manual/repair_steps.h"

enum { START_FROM_MS = 120000 };

static bool keeps_data(const struct ha_member *member)
{
    return member->server.kept_timeline.value > 0 || member->server.kept_copy != NULL;
}

static enum status refuse_other_node(const struct ha_state *state, const struct topology_node *node,
                                     struct error *err)
{
    for (size_t i = 0; i < state->count; i++)
        if (keeps_data(&state->members[i]))
            return error_set(err, STATUS_REFUSED, "the kept member is %s, not %s",
                             state->members[i].node->name, node->name);
    return error_set(err, STATUS_REFUSED, "no member is kept as the last copy");
}

enum status runbook_may_start_from(const struct ha_state *state, const struct topology_node *node,
                                   bool risk_all_data, enum kept_start *ret_from, struct error *err)
{
    const struct ha_member *kept = ha_member_of(state, node), *other = ha_other_data(state, kept);

    if (!keeps_data(kept))
        return refuse_other_node(state, node, err);
    *ret_from = kept->server.kept_timeline.value > 0 ? START_IN_PLACE : START_FROM_COPY;
    if (risk_all_data || (*ret_from == START_IN_PLACE && other == NULL))
        return STATUS_OK;
    if (*ret_from == START_FROM_COPY)
        error_set(err, STATUS_REFUSED, "%s, and lacks all that was committed since",
                  kept_copy_text(state->arena, kept->server.kept_copy));
    else
        error_set(err, STATUS_REFUSED, "%s may have newer data, and would lose it",
                  other->node->name);
    error_hint(err, "To stop every member and replace its data all the same, add --risk-all-data.");
    return STATUS_REFUSED;
}

static enum status promote_kept(const struct repair_step *step, const struct ha_state *state,
                                enum kept_start from, struct error *err)
{
    struct runbook *runbook = step->runbook;
    const struct ha_member *kept = ha_member_of(state, step->node);

    for (size_t i = 0; i < state->count; i++)
        TRY(ha_kill_server(runbook->ha->cluster, state->members[i].node, err));
    return repair_call_copy(
        step,
        REQUEST_OF(postgres_promote_kept, .run = runbook_run(runbook),
                   .timeline = MAX(kept->server.kept_timeline.value, (int64_t) kept->timeline),
                   .from_copy = from == START_FROM_COPY,
                   .restore_command = runbook_restore_command(runbook, step->node)),
        NULL, err);
}

enum status runbook_start_from(struct runbook *runbook, const struct ha_state *state,
                               const struct topology_node *node, enum kept_start from,
                               struct error *err)
{
    OWNED_WAIT struct ha_wait *wait = ha_wait_begin(runbook->ha, HA_STALL_MS);
    const struct repair_step step = {
        .runbook = runbook, .node = node, .deadline_ns = deadline_in_ms(START_FROM_MS)};
    struct ha_state now = {0};

    if (from != START_DONE)
        TRY(promote_kept(&step, state, from, err));
    TRY(repair_start_primary(&step, &now, err));
    /* Neither a rewind of the restored copy nor a rebuild from the archive would be complete. */
    for (size_t i = 0; i < now.count; i++)
        if (!now.members[i].running)
            runbook->cares[i].patient = (struct patient){
                .node = now.members[i].node, .deposed = true, .last = REPAIR_REBUILD};
    runbook_care(runbook, node)->place.upstream = NULL;
    runbook_remember(runbook, &now, ha_member_of(&now, node));
    runbook->routed = node; /* without a workload there is nothing to route */
    return runbook_recover(
        runbook, deadline_in_ms(START_FROM_MS + runbook->ha->topology->ha.rebuild_ms), err);
}
