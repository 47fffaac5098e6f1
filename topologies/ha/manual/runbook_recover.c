/* SPDX-License-Identifier: MIT */
/*
 * Recovery: one pass looks at all members and does for each the next thing that it needs; passes
 * follow each other until the cluster is healthy or the deadline is reached.
 */
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "topologies/ha/manual/runbook.h"

enum {
    PASS_MS = 200,
    PATIENCE_MS = 10000, /* without a move forward, before a harder step */
    START_TIMEOUT_MS = 30000,
    STOP_TIMEOUT_MS = 10000,
    FENCE_TIMEOUT_MS = 5000,
    POINT_TIMEOUT_MS = 5000,
    COMMIT_TIMEOUT_MS = 5000,
    PROGRESS_BYTES = 1024 * 1024
};

/* ---- steps for one member ---- */

struct step {
    struct runbook *runbook;
    const struct topology_node *node;
    const struct ha_member *member, *primary;
    int64_t deadline_ns; /* of the recovery */
};

/* A method of the member's agent with a timeout that the recovery's deadline cuts short. */
static enum status call(const struct step *step, const char *method, json_t *params,
                        int64_t timeout_ms, json_t **ret_reply, struct error *err)
{
    int64_t left_ms = deadline_left_ms(step->deadline_ns);

    if (left_ms < timeout_ms)
        timeout_ms = left_ms < ANSWER_MARGIN_MS ? ANSWER_MARGIN_MS : left_ms;
    json_object_set_new(params, "timeout_ms", json_integer(timeout_ms));
    return cluster_call(step->runbook->ha->cluster, step->node->name, method, params,
                        timeout_ms + ANSWER_MARGIN_MS, ret_reply, err);
}

static json_t *source_params(const struct step *step)
{
    json_t *params = runbook_params(step->runbook);

    json_object_set_new(params, "source", json_string(step->primary->node->name));
    return params;
}

static enum status do_power_on(const struct step *step, struct error *err)
{
    return runbook_power(step->runbook, step->node, "on", err);
}

static enum status do_kill(const struct step *step, struct error *err)
{
    return call(step, "postgres.fence", runbook_params(step->runbook), FENCE_TIMEOUT_MS, NULL, err);
}

/* Children that outlived their postmaster hold the shared memory: nothing starts beside them. */
static enum status clear_orphans(const struct step *step, struct error *err)
{
    return step->member->server.orphans > 0 ? do_kill(step, err) : STATUS_OK;
}

static enum status do_start(const struct step *step, struct error *err)
{
    TRY(clear_orphans(step, err));
    return call(step, "postgres.start", runbook_params(step->runbook), START_TIMEOUT_MS, NULL, err);
}

static enum status do_point(const struct step *step, struct error *err)
{
    const struct place *place = &runbook_care(step->runbook, step->node)->place;
    json_t *params = source_params(step);

    if (place->upstream != NULL)
        json_object_set_new(params, "source", json_string(place->upstream->name));
    json_object_set_new(params, "slot", json_string(place->slot));
    return call(step, "postgres.receiver", params, POINT_TIMEOUT_MS, NULL, err);
}

/* A server that cannot be stopped in order is killed. */
static enum status stop_server(const struct step *step, struct error *err)
{
    if (!step->member->server.running)
        return clear_orphans(step, err);
    json_t *params = runbook_params(step->runbook);
    json_object_set_new(params, "mode", json_string("fast"));
    enum status status = call(step, "postgres.stop", params, STOP_TIMEOUT_MS, NULL, NULL);
    return status == STATUS_OK ? STATUS_OK : do_kill(step, err);
}

/* A rewind and a rebuild have the same reply. */
static void warn_of_copy(const struct step *step, const json_t *json)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct postgres_rewind_reply *reply = REPLY_OF(arena, postgres_rewind, json);
    const char *node = step->node->name;

    if (reply->kept_in != NULL)
        runbook_tell(step->runbook, "warning", node, NULL,
                     "%s has WAL that could not be archived; it is kept in %s", node,
                     reply->kept_in);
    else if (reply->not_archived > 0)
        runbook_tell(step->runbook, "warning", node, NULL,
                     "the agent of %s discarded %d unarchived WAL files; take a base backup, and "
                     "upgrade the agents",
                     node, (int) reply->not_archived);
    if (strcmp(reply->how, "rewind") != 0)
        runbook_tell(step->runbook, "warning", node, NULL, "Ordeal rebuilt %s from a base backup",
                     node);
}

/* A copy cannot be resumed, so it has all the time that is left. Takes `params`. */
static enum status copy_from_primary(const struct step *step, const char *method, json_t *params,
                                     struct error *err)
{
    OWNED_JSON json_t *reply = NULL;
    enum status status = stop_server(step, err);

    /* half a copy must not be started, neither by us nor by who ends this run in our place */
    memory_distrust(&step->runbook->memory, step->node);
    runbook_care(step->runbook, step->node)->patient.deposed = true;
    runbook_care(step->runbook, step->node)->copied = true;
    runbook_note(step->runbook);
    if (status == STATUS_OK)
        status = call(step, method, json_incref(params), INT64_MAX, &reply, err);
    json_decref(params);
    if (status != STATUS_OK)
        return status;
    warn_of_copy(step, reply);
    runbook_care(step->runbook, step->node)->patient.deposed = false;
    runbook_care(step->runbook, step->node)->patient.copied = true;
    /* From here on its progress counts: one that never becomes consistent must leave time. */
    status = call(step, "postgres.start", runbook_params(step->runbook), PATIENCE_MS, NULL, err);
    return status == STATUS_TIMEOUT ? STATUS_OK : status;
}

static enum status do_rewind(const struct step *step, struct error *err)
{
    return copy_from_primary(step, "postgres.rewind", source_params(step), err);
}

/* One that could not be built from the archive, or does not follow then, is copied from the
 * primary. */
static enum status do_rebuild(const struct step *step, struct error *err)
{
    struct runbook *runbook = step->runbook;
    const struct patient *patient = &runbook_care(runbook, step->node)->patient;
    json_t *params = source_params(step);

    if (deadline_left_ms(step->deadline_ns) < runbook->ha->topology->ha.rebuild_ms)
        json_object_set_new(params, "keep_old", json_true());
    if (runbook->ha->topology->ha.from_archive && patient->failed == 0 &&
        patient->last != REPAIR_REBUILD) {
        runbook_tell(runbook, "ha.restore", step->node->name, NULL,
                     "rebuilding from the latest backup in the archive");
        json_object_set_new(params, "argv", runbook_fetch(runbook));
    }
    return copy_from_primary(step, "postgres.rebuild", params, err);
}

static enum status (*const steps[])(const struct step *step, struct error *err) = {
    [REPAIR_POWER_ON] = do_power_on, [REPAIR_FENCE] = do_kill,    [REPAIR_START] = do_start,
    [REPAIR_POINT] = do_point,       [REPAIR_REWIND] = do_rewind, [REPAIR_REBUILD] = do_rebuild,
};

/* ---- one member ---- */

/* Lines in the server log are no progress. An agent of an earlier release does not count. */
static bool recovery_writes(struct care *care, const struct ha_member *member)
{
    int64_t bytes = member->server.written_bytes.value;
    bool grew = bytes >= care->written_bytes + PROGRESS_BYTES;

    if (grew || bytes < care->written_bytes)
        care->written_bytes = bytes;
    return grew && !member->running;
}

static void note_movement(struct care *care, const struct ha_member *member)
{
    const char *recovering = member->server.recovering;
    bool replays = recovering != NULL && strcmp(recovering, care->recovering) > 0;
    bool syncs = !member->running && member->server.syncing_cpu_ns.value > care->syncing_cpu_ns;

    if (recovery_writes(care, member) || member->timeline > care->timeline ||
        member->lsn > care->lsn || replays || syncs || care->moved_ns == 0)
        care->moved_ns = clock_boot_ns();
    if (replays)
        snprintf(care->recovering, sizeof care->recovering, "%s", recovering);
    care->timeline = member->timeline;
    care->lsn = member->lsn;
    care->syncing_cpu_ns = member->server.syncing_cpu_ns.value;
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
    runbook_tell(
        runbook, "ha.rejoin", care->patient.node->name,
        json_pack("{s:s}", "how", how[care->patient.last]), "following %s again (method: %s)",
        runbook_upstream(runbook, care->patient.node)->name, repair_name(care->patient.last));
    care->patient.last = REPAIR_NOTHING;
    care->patient.failed = 0;
    care->patient.copied = false;
    care->problem[0] = '\0';
}

static enum status note_step(struct runbook *runbook, struct care *care, enum repair repair,
                             enum status status, const struct error *problem, struct error *err)
{
    const char *node = care->patient.node->name;

    if (status != STATUS_EXISTS) /* unarchived WAL kept the step from beginning */
        care->patient.last = repair;
    care->recovering[0] = '\0';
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
    snprintf(care->problem, sizeof care->problem, "%s: %s: %.400s", node, repair_name(repair),
             problem->message);
    runbook_tell_once(runbook, "ha.wait", node, NULL, "%s failed: %s", repair_name(repair),
                      problem->message);
    return STATUS_OK;
}

static enum status treat(struct runbook *runbook, const struct ha_member *member,
                         const struct ha_member *primary, int64_t deadline_ns, struct error *err)
{
    struct care *care = runbook_care(runbook, member->node);
    struct step step = {runbook, member->node, member, primary, deadline_ns};
    struct error problem = {0};

    note_movement(care, member);
    bool has_power = runbook->ha->topology->power.on != NULL &&
                     !cluster_connected(runbook->ha->cluster, member->node->name);
    enum repair repair = repair_next(&care->patient, member, primary, has_power, PATIENCE_MS);
    if (repair == REPAIR_NOTHING && member != primary)
        note_follows(runbook, care);
    if (repair == REPAIR_NOTHING || repair == REPAIR_WAIT)
        return STATUS_OK;
    if (repair >= REPAIR_REWIND && deadline_left_ms(deadline_ns) < ANSWER_MARGIN_MS)
        return STATUS_OK; /* a copy that is cut short leaves less than there was */
    enum status status = steps[repair](&step, &problem);
    if (repair < REPAIR_REWIND || status != STATUS_CONFLICT)
        return note_step(runbook, care, repair, status, &problem, err);
    /* The agent has archived a part of the member's WAL. The next pass takes the same step. */
    runbook_tell(runbook, "ha.wait", member->node->name, NULL, "%s", problem.message);
    runbook->archived_wal = true;
    return STATUS_OK;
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
           (!member->reachable && care->patient.since_ms > PATIENCE_MS);
}

/* The one primary to follow is known after this: it is memory.primary, if that accepts. */
static enum status settle_primary(struct runbook *runbook, const struct ha_state *state,
                                  int64_t deadline_ns, struct error *err)
{
    const struct ha_member *deposed = decide_deposed(&runbook->memory, state);
    const struct ha_member *primary = ha_primary(state);
    struct fencing fencing;

    if (runbook->ha->topology->archive.tool != NULL && runbook_all_is_lost(state))
        return runbook_restore(runbook, deadline_ns, err);
    if (deposed != NULL) {
        runbook_care(runbook, deposed->node)->patient.deposed = true;
        return runbook_fence_and_tell(runbook, deposed->node,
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
        runbook_tell(
            runbook, "ha.promote", primary->node->name,
            json_pack("{s:I, s:b}", "timeline", (json_int_t) primary->timeline, "allow_loss", 1),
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

    enum status status = cluster_call(runbook->ha->cluster, primary->name, "postgres.quorum-wait",
                                      runbook_timed_params(runbook, COMMIT_TIMEOUT_MS),
                                      COMMIT_TIMEOUT_MS + ANSWER_MARGIN_MS, &commit, &problem);
    if (status == STATUS_OK)
        status =
            runbook_judge_commit(runbook, REPLY_OF(arena, postgres_quorum_wait, commit), &problem);
    if (status == STATUS_OK)
        status = runbook_open_endpoint(runbook, primary, &problem);
    if (status != STATUS_OK)
        return runbook_hold(runbook, primary->name, "the endpoint stays closed", &problem, err);
    runbook_tell(runbook, "ha.route", primary->name, NULL, "the endpoint now routes to this node");
    return STATUS_OK;
}

/* ---- passes ---- */

static enum status treat_all(struct runbook *runbook, const struct ha_state *state,
                             int64_t deadline_ns, struct error *err)
{
    const struct ha_member *primary = ha_member_of(state, runbook->memory.primary);

    for (size_t i = 0; i < state->count; i++) {
        runbook_place_patient(runbook, state, &state->members[i],
                              primary->primary ? primary : NULL);
        TRY(treat(runbook, &state->members[i], primary->primary ? primary : NULL, deadline_ns,
                  err));
    }
    return STATUS_OK;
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

    TRY(runbook_look(runbook, arena, &state, err));
    TRY(settle_primary(runbook, &state, deadline_ns, err));
    TRY(runbook_look(runbook, arena, &state, err));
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
    int64_t passed_ns = clock_boot_ns(); /* the end of the last pass */
    bool whole = false;

    for (size_t i = 0; i < runbook->care_count; i++)
        runbook->cares[i].moved_ns = clock_boot_ns();
    for (;;) {
        struct error why = {0};
        int64_t previous_ns = passed_ns;

        runbook->archived_wal = false;
        TRY(pass(runbook, deadline_ns, &whole, &why, err));
        if (whole)
            return STATUS_OK;
        passed_ns = clock_boot_ns();
        if (runbook->archived_wal && runbook->ha->recovery_advanced != NULL)
            deadline_ns =
                runbook->ha->recovery_advanced(runbook->ha->argument, passed_ns - previous_ns);
        if (deadline_passed(deadline_ns))
            return give_up(runbook, &why, err);
        TRY(cluster_pause(runbook->ha->cluster, PASS_MS + runbook->ha->slow_poll_ms, err));
    }
}
