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
#include "topologies/archive/archiver.h"
#include "topologies/ha/manual/repair_steps.h"
#include "topologies/ha/manual/runbook_restore.h"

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

/* An earlier attempt has made the member the primary, and has given up the data of the others. */
static bool is_left_to_finish(const struct ha_state *state, const struct ha_member *kept,
                              bool with_run)
{
    size_t stopped = 0;

    for (const struct ha_member *member = state->members; member < state->members + state->count;
         member++) {
        bool follows = member->server.in_recovery && member->timeline == kept->timeline;

        if (!member->running && !member->erased && !member->server.unconfirmed && !follows)
            return false;
        stopped += !member->running;
    }
    return state->primary == kept->node && (stopped > 0 || (with_run && !keeps_data(kept)));
}

enum status runbook_may_start_from(const struct ha_state *state, const struct topology_node *node,
                                   bool with_run, bool risk_all_data, enum kept_start *ret_from,
                                   struct error *err)
{
    const struct ha_member *kept = ha_member_of(state, node), *other = ha_other_data(state, kept);

    *ret_from = START_DONE;
    if (!(risk_all_data && keeps_data(kept)) && is_left_to_finish(state, kept, with_run))
        return STATUS_OK;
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
    uint32_t used = 0;

    for (size_t i = 0; i < state->count; i++)
        used = MAX(used, state->members[i].timeline);
    for (const struct ha_member *member = state->members; member < state->members + state->count;
         member++)
        TRY(member == kept || member->erased
                ? ha_kill_server(runbook->ha->cluster, member->node, err)
                : ha_keep_member(runbook->ha->cluster, member->node, 0, err));
    return repair_call_copy(
        step,
        REQUEST_OF(postgres_promote_kept, .run = runbook_run(runbook),
                   .timeline = MAX(kept->server.kept_timeline.value, (int64_t) kept->timeline),
                   .from_copy = from == START_FROM_COPY, .used = KNOWN(used),
                   .restore_command = runbook_restore_command(runbook, step->node),
                   .missing = KNOWN(archiver_use(runbook->ha->topology).archiver->missing)),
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
    if (runbook_recover(runbook,
                        deadline_in_ms(START_FROM_MS + runbook->ha->topology->ha.rebuild_ms),
                        err) == STATUS_OK)
        return STATUS_OK;
    error_hint(err,
               "%s is the primary now. To keep what it has committed since, repeat the command "
               "without --risk-all-data.",
               node->name);
    return err->code;
}
