/* SPDX-License-Identifier: MIT */
/*
 * Recovery: one pass looks at all members and does for each the next thing that it needs; passes
 * follow each other until the cluster is healthy or the deadline is reached.
 */
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "topologies/ha/manual/repair_steps.h"
#include "topologies/ha/manual/runbook_restore.h"

enum { PASS_MS = 200, COMMIT_TIMEOUT_MS = 5000, STALE_MS = 2000, START_STALL_MAX_MS = 120000 };

/* ---- one member ---- */

static void note_movement(struct care *care, const struct ha_member *member)
{
    if (ha_member_works(&care->marks, member) || member->timeline > care->timeline ||
        member->lsn > care->lsn || member->server.conflict_ms.value > 0)
        care->moved_ns = clock_boot_ns();
    care->timeline = member->timeline;
    care->lsn = member->lsn;
    care->patient.since_ms = (clock_boot_ns() - care->moved_ns) / NS_PER_MS;
}

/* It follows the primary: say by which step it came back, if one was needed. */
static void note_follows(struct runbook *runbook, struct care *care)
{
    static const char *const how[] = {
        [REPAIR_NOTHING] = "streaming", [REPAIR_WAIT] = "streaming",  [REPAIR_POWER_ON] = "start",
        [REPAIR_FENCE] = "start",       [REPAIR_START] = "start",     [REPAIR_POINT] = "streaming",
        [REPAIR_REWIND] = "rewind",     [REPAIR_REBUILD] = "rebuild",
    };

    if (care->patient.last == REPAIR_NOTHING)
        return;
    ha_report_text(
        runbook->ha, HA_EVENT_OF(rejoin, care->patient.node->name, .how = how[care->patient.last]),
        "following %s again (method: %s)", runbook_upstream(runbook, care->patient.node)->name,
        repair_name(care->patient.last));
    care->patient.last = REPAIR_NOTHING;
    care->patient.failed = 0;
    care->patient.copied = false;
    care->problem[0] = '\0';
}

static enum status note_step(struct runbook *runbook, struct care *care, enum repair repair,
                             enum status status, const struct error *problem, struct error *err)
{
    const char *node = care->patient.node->name;

    if (status != STATUS_EXISTS)
        care->patient.last = repair;
    care->marks = (struct ha_marks){0};
    care->moved_ns = clock_boot_ns();
    if (status == STATUS_ABORTED) {
        if (err != NULL)
            *err = *problem;
        return status;
    }
    /* a server that was started and is down again has not come back by that */
    if (status != STATUS_OK || repair == REPAIR_START)
        care->patient.failed++;
    else if (repair != REPAIR_FENCE) /* or one that hangs at each start is started for ever */
        care->patient.failed = 0;
    if (status == STATUS_OK)
        return STATUS_OK;
    utf8_print(care->problem, sizeof care->problem, "%s: %s: %s", node, repair_name(repair),
               problem->message);
    runbook_report_once(runbook, HA_EVENT_OF(wait, node), "%s failed: %s", repair_name(repair),
                        problem->message);
    return STATUS_OK;
}

/*
 * Of a server that starts or restores WAL, only whole segments show. Before each, it may ask a slow
 * archive for several files that do not exist.
 */
static int64_t stall_ms(const struct runbook *runbook, struct care *care,
                        const struct ha_member *member)
{
    enum { SLOW_RESTORE_MS = 1000 };

    care->slow_archive |= member->server.restoring_ms.value >= SLOW_RESTORE_MS;
    if (care->slow_archive)
        return MAX(runbook->start_stall_ms, HA_STALL_MS);
    return ha_starting(member) ? runbook->start_stall_ms : REPAIR_STALL_MS;
}

static enum repair choose_repair(struct runbook *runbook, const struct ha_state *state,
                                 const struct ha_member *member, const struct ha_member *primary)
{
    struct care *care = runbook_care(runbook, member->node);
    bool has_power = runbook->ha->topology->power.on != NULL &&
                     !cluster_connected(runbook->ha->cluster, member->node->name);

    runbook_place_patient(runbook, state, member, primary);
    note_movement(care, member);
    enum repair repair =
        repair_next(&care->patient, member, primary, has_power, stall_ms(runbook, care, member));
    if (repair == REPAIR_NOTHING && member != primary)
        note_follows(runbook, care);
    return repair;
}

static enum status treat(const struct repair_step *step, enum repair repair, struct error *err)
{
    struct runbook *runbook = step->runbook;
    struct error problem = {0};

    if (repair == REPAIR_NOTHING || repair == REPAIR_WAIT)
        return STATUS_OK;
    if (repair >= REPAIR_REWIND &&
        deadline_left_ms(ha_wait_deadline(runbook->ha, step->deadline_ns)) < ANSWER_MARGIN_MS)
        return STATUS_OK; /* a copy that is cut short leaves less than there was */
    enum status status = repair_take_step(step, repair, &problem);
    return note_step(runbook, runbook_care(runbook, step->node), repair, status, &problem, err);
}

/* The check of the source may take so long that the next pass has to decide again. */
static enum status copy(const struct repair_step *step, enum repair repair, int64_t stale_ns,
                        struct error *err)
{
    struct runbook *runbook = step->runbook;
    struct error problem = {0};

    if (!runbook->source.fit && !deadline_passed(stale_ns) &&
        repair_check_source(step, &problem) != STATUS_OK)
        return runbook_hold(runbook, step->node->name, "its data is left as it is", &problem, err);
    if (deadline_passed(stale_ns))
        return STATUS_OK;
    runbook->source.fit = false; /* this copy may meet a damaged page */
    return treat(step, repair, err);
}

/* ---- the primary ---- */

/* A data folder other than the one that served must not be started as the primary. */
static void distrust_new_folder(struct runbook *runbook, const struct ha_state *state)
{
    const struct ha_member *member = ha_member_of(state, runbook->memory.primary);

    if (member->reachable && !member->erased &&
        strcmp(ha_incarnation(member), runbook->memory.incarnation) != 0)
        runbook_care(runbook, member->node)->patient.deposed = true;
}

/*
 * While no node is primary the old one, which certainly holds everything, is started again. Only
 * when that cannot be, a failover is tried by the same rules as before.
 */
static bool old_primary_is_hopeless(struct runbook *runbook, const struct ha_state *state)
{
    const struct ha_member *member = ha_member_of(state, runbook->memory.primary);
    const struct care *care = runbook_care(runbook, runbook->memory.primary);

    return care->patient.deposed || member->erased || care->patient.failed > 1 ||
           (!member->reachable && care->patient.since_ms > REPAIR_STALL_MS);
}

/* The one primary to follow is known after this: it is memory.primary, if that accepts. */
static enum status settle_primary(struct runbook *runbook, const struct ha_state *state,
                                  int64_t deadline_ns, struct error *err)
{
    const struct ha_member *deposed = decide_deposed(&runbook->memory, state);
    const struct ha_member *primary = ha_primary(state);
    struct fencing fencing;

    if (runbook->ha->kept.node != NULL ||
        (runbook->ha->topology->archive.tool != NULL && runbook_all_is_lost(runbook, state)))
        return runbook_restore(runbook, state, deadline_ns, err);
    if (deposed != NULL) {
        runbook_care(runbook, deposed->node)->patient.deposed = true;
        return runbook_fence_and_report(runbook, deposed->node,
                                        "the former primary came back after it was replaced",
                                        &fencing, err);
    }
    if (runbook->stage != STAGE_CALM)
        return runbook_fail_over_further(runbook, state, err);
    if (primary == NULL) {
        distrust_new_folder(runbook, state);
        return old_primary_is_hopeless(runbook, state) ? runbook_act(runbook, state, true, err)
                                                       : STATUS_OK;
    }
    if (primary->timeline > runbook->memory.timeline) {
        if (primary->node != runbook->memory.primary)
            runbook_care(runbook, runbook->memory.primary)->patient.deposed = true;
        ha_report_text(runbook->ha,
                       HA_EVENT_OF(promote, primary->node->name, .timeline = primary->timeline,
                                   .allow_loss = KNOWN(true)),
                       "promoted outside Ordeal, without its quorum check");
        runbook_remember(runbook, state, primary);
    }
    return STATUS_OK;
}

/* ---- the endpoint ---- */

static enum status open_on_primary(struct runbook *runbook, struct error *err)
{
    const struct topology_node *primary = runbook->memory.primary;
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *commit = NULL;
    struct error problem = {0};

    enum status status = cluster_call(runbook->ha->cluster, primary->name,
                                      REQUEST_OF(postgres_quorum_wait, .run = runbook_run(runbook),
                                                 .timeout_ms = KNOWN(COMMIT_TIMEOUT_MS)),
                                      COMMIT_TIMEOUT_MS + ANSWER_MARGIN_MS, &commit, &problem);
    if (status == STATUS_OK)
        status =
            runbook_judge_commit(runbook, REPLY_OF(arena, postgres_quorum_wait, commit), &problem);
    if (status == STATUS_OK)
        status = runbook_open_endpoint(runbook, primary, &problem);
    if (status != STATUS_OK)
        return runbook_hold(runbook, primary->name, "the endpoint stays closed", &problem, err);
    ha_report_text(runbook->ha, HA_EVENT_OF(route, primary->name),
                   "the endpoint now routes to this node");
    return STATUS_OK;
}

/* ---- passes ---- */

/* Waiting changes nothing once only copies are left to do, and their source was refused. */
static enum status require_hope(const struct runbook *runbook, const struct ha_state *state,
                                const enum repair *repairs, struct error *err)
{
    const char *left = NULL;

    for (size_t i = 0; i < state->count; i++) {
        const char *name = state->members[i].node->name;

        if (repairs[i] >= REPAIR_REWIND)
            left = left == NULL ? name : arena_printf(state->arena, "%s or %s", left, name);
        else if (repairs[i] != REPAIR_NOTHING)
            return STATUS_OK;
    }
    if (left == NULL || runbook->source.refusal.code == STATUS_OK)
        return STATUS_OK;
    return error_set(err, STATUS_CONFLICT, "Ordeal does not rewind or rebuild %s, because %s", left,
                     runbook->source.refusal.message);
}

/*
 * All decisions come first: the time of one member's copy must not count as another's standstill.
 * Copies come last, since writes may wait for a standby that only needs to be started, and none
 * begins on a stale decision.
 */
static enum status treat_all(struct runbook *runbook, const struct ha_state *state,
                             int64_t deadline_ns, struct error *err)
{
    const struct ha_member *primary = ha_member_of(state, runbook->memory.primary);
    enum repair *repairs = arena_array(state->arena, state->count, sizeof *repairs);
    int64_t stale_ns = deadline_in_ms(STALE_MS);

    primary = primary->primary ? primary : NULL;
    for (size_t i = 0; i < state->count; i++)
        repairs[i] = choose_repair(runbook, state, &state->members[i], primary);
    for (int copies = 0; copies <= 1; copies++)
        for (size_t i = 0; i < state->count; i++) {
            const struct ha_member *member = &state->members[i];
            const struct repair_step step = {runbook, member->node, member, primary, deadline_ns};

            if ((repairs[i] >= REPAIR_REWIND) == copies)
                TRY(copies ? copy(&step, repairs[i], stale_ns, err)
                           : treat(&step, repairs[i], err));
        }
    return require_hope(runbook, state, repairs, err);
}

/* A late member is not killed or replaced as long as Ordeal's load may be what slows it. */
static void spare_late(struct runbook *runbook, const struct ha_state *state)
{
    const struct ha *ha = runbook->ha;
    bool relieved = ha->recovery_waits != NULL && ha->recovery_waits(ha->argument, state);

    for (size_t i = 0; i < state->count; i++) {
        struct care *care = runbook_care(runbook, state->members[i].node);
        bool writing = care->patient.node == runbook->memory.primary &&
                       runbook_sees_writes(runbook, ANSWER_MARGIN_MS);

        if (ha_late(&state->members[i]) && (relieved || writing))
            care->moved_ns = clock_boot_ns();
    }
}

/* One pass; says whether everything is as it should be, and why not. */
static enum status pass(struct runbook *runbook, int64_t deadline_ns, bool *ret_whole,
                        struct error *why, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;
    bool slots_right;

    TRY(runbook_poll(runbook, arena, &state, err));
    TRY(runbook_heed_changes(runbook, &state, err));
    TRY(settle_primary(runbook, &state, deadline_ns, err));
    TRY(runbook_poll(runbook, arena, &state, err));
    TRY(runbook_heed_changes(runbook, &state, err));
    if (runbook->ha->kept.node != NULL) {
        error_set(why, STATUS_FAILED, "%s",
                  runbook->ha->kept.complete
                      ? "the kept member has not set its data aside"
                      : "a member does not answer, or still has a data directory");
        return STATUS_OK;
    }
    TRY(runbook_tidy_slots(runbook, &state, &slots_right, err));
    spare_late(runbook, &state);
    TRY(treat_all(runbook, &state, deadline_ns, err));
    *ret_whole = ha_healthy(&state, why) && slots_right;
    if (*ret_whole && runbook->stage == STAGE_CALM && runbook->routed != runbook->memory.primary)
        TRY(open_on_primary(runbook, err));
    *ret_whole =
        *ret_whole && runbook->stage == STAGE_CALM && runbook->routed == runbook->memory.primary;
    return STATUS_OK;
}

static enum status give_up(struct runbook *runbook, const struct error *why, struct error *err)
{
    error_set(err, STATUS_TIMEOUT, "not recovered: %s",
              why->message[0] == '\0'
                  ? "the endpoint is not open, or replication slots are missing or stale"
                  : why->message);
    for (size_t i = 0; i < runbook->care_count; i++)
        if (runbook->cares[i].problem[0] != '\0')
            error_detail(err, "%s", runbook->cares[i].problem);
    return STATUS_TIMEOUT;
}

enum status runbook_recover(struct runbook *runbook, int64_t deadline_ns, struct error *err)
{
    int64_t sixth_ms = deadline_left_ms(deadline_ns) / 6;
    bool whole = false;

    runbook->source.fit = false;
    runbook->start_stall_ms = MIN(MAX(sixth_ms, REPAIR_STALL_MS), START_STALL_MAX_MS);
    for (size_t i = 0; i < runbook->care_count; i++)
        runbook->cares[i].moved_ns = clock_boot_ns();
    for (;;) {
        struct error why = {0};

        TRY(pass(runbook, deadline_ns, &whole, &why, err));
        if (whole)
            return STATUS_OK;
        if (ha_wait_over(runbook->ha, deadline_ns))
            return give_up(runbook, &why, err);
        TRY(cluster_pause(runbook->ha->cluster, pace_poll_ms(runbook->ha->pace, PASS_MS), err));
    }
}
