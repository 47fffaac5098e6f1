/* SPDX-License-Identifier: MIT */
/*
 * The proof before a step may erase the last copy. The primary archives all its WAL, and its host
 * restores a new full backup as the real restore would. The copy must get as far as the primary
 * was: PostgreSQL takes a WAL gap, or a segment that it cannot decrypt, for the end of the archive.
 * Every page of the copy and of the members must be intact, since any of them may be the last.
 */
#include "lib/base/owned.h"
#include "orchestrator/audit/costs.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/engine/parts/archive.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/record/record.h"
#include "orchestrator/scenario/data_risk.h"
#include "topologies/archive/requests.h"
#include "topologies/node_mark.h"

enum { MIB = 1024 * 1024 };

bool archive_needs_trial(const struct engine *engine)
{
    for (size_t i = 0; i < engine->scenario->step_count; i++)
        if (risk_needs_restore(&engine->scenario->steps[i]))
            return risk_restore_lack(engine->arena, engine->topology, engine->ha.driver) == NULL;
    return false;
}

static struct texts erased_volumes(const struct engine *engine, const struct topology_node *node)
{
    struct texts paths = {0};

    for (size_t i = 0; i < engine->scenario->step_count; i++) {
        const struct step *step = &engine->scenario->steps[i];
        const char *name = values_text((struct values){step->params}, "volume");

        for (size_t j = 0; risk_erases(step) && j < node->volume_count; j++)
            if (strcmp(node->volumes[j].name, name != NULL ? name : "data") == 0)
                LIST_ADD(engine->arena, paths, node->volumes[j].path);
    }
    return paths;
}

/* That of a scan, which a member's policy lists already. */
static const char *trial_folder(const struct engine *engine)
{
    return archiver_scan_fetched(engine->arena, engine->topology).folder;
}

static enum status ask_trial(struct engine *engine, const struct topology_node *node,
                             const char *last, const struct archive_trial_reply **ret_reply,
                             struct error *err)
{
    struct arena *arena = engine->arena;
    const struct topology *topology = topology_on(arena, engine->topology, node->name);
    const struct archive_use own = archiver_use(topology), use = archiver_latest(own.archiver, own);
    const struct job_limits limits =
        engine_job_limits(engine, ARCHIVE_STALL_MS, topology->archive.restore_ms);

    archive_of(engine)->trial_node = node;
    JOURNAL(engine->journal, restore_trial, .node = node->name, .passed = false);
    return CLUSTER_CALL(
        arena, engine->cluster, node->name, archive_trial, limits.call_ms, ret_reply, err,
        .run = engine->run, .timeout_ms = limits.timeout_ms, .stall_ms = limits.stall_ms,
        .argv = texts_of_json(arena, archiver_argv(use.archiver->fetch, &use)),
        .restore_command = archiver_command(arena, use.archiver->restore_command, &use),
        .missing = KNOWN(use.archiver->missing), .folder = trial_folder(engine),
        .bytes = costs_restore_mib(engine->preflight.data_mib) * MIB,
        .erased = erased_volumes(engine, node),
        .preload = texts_of_argv(topology->archive.restore_libraries).count > 0,
        .last_segment = last);
}

static enum status require_position(const struct archive_trial_reply *reply,
                                    const struct ha_member *primary, struct error *err)
{
    char reached[PG_LSN_TEXT_SIZE], wanted[PG_LSN_TEXT_SIZE];

    if (reply->history.count == 0)
        return error_set(err, STATUS_PROTOCOL, "the restored server has no timeline history");
    const struct restored_timeline *end = &reply->history.items[reply->history.count - 1];
    if (end->timeline == primary->timeline && end->lsn >= primary->lsn)
        return STATUS_OK;
    pg_lsn_text(end->lsn, reached);
    pg_lsn_text(primary->lsn, wanted);
    return error_set(
        err, STATUS_FAILED,
        "it ended at %s on timeline %lld, but the primary was at %s on timeline %u%s%s", reached,
        (long long) end->timeline, wanted, primary->timeline,
        reply->archiver_error != NULL ? "; " : "",
        reply->archiver_error != NULL ? reply->archiver_error : "");
}

static enum status verify_member(struct engine *engine, const struct topology_node *node,
                                 struct error *err)
{
    const struct job_limits limits = engine_job_limits(engine, ARCHIVE_STALL_MS, 0);
    const struct postgres_pages_reply *reply = NULL;

    archive_announce(engine, "verifying the pages of", node->name, 0);
    TRY(CLUSTER_CALL(engine->arena, engine->cluster, node->name, postgres_pages, limits.call_ms,
                     &reply, err, .run = engine->run, .timeout_ms = limits.timeout_ms,
                     .stall_ms = limits.stall_ms));
    if (reply->problems.count > 0)
        return error_set(err, STATUS_FAILED, "%s has a damaged page: %s", node->name,
                         reply->problems.items[0]);
    return STATUS_OK;
}

/* A standby writes its shared buffers only once it has replayed the backup's checkpoint. */
static enum status verify_members(struct engine *engine, const struct ha_state *state,
                                  struct error *err)
{
    TRY(members_await_replay(engine, ha_primary(state)->lsn, err));
    for (size_t i = 0; i < state->count; i++)
        if (state->members[i].running && !state->members[i].delayed)
            TRY(verify_member(engine, state->members[i].node, err));
    return STATUS_OK;
}

static enum status try_restore(struct engine *engine, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_trial_reply *reply = NULL;
    struct ha_state state;
    char last[WAL_NAME_SIZE];

    TRY(engine_members(engine, arena, &state, err));
    const struct ha_member *primary = ha_primary(&state);
    if (primary == NULL)
        return error_set(err, STATUS_FAILED, "there is no single primary");
    TRY(verify_members(engine, &state, err));
    archive_announce(engine, "restoring the archive as a trial on", primary->node->name,
                     engine->topology->archive.restore_ms);
    if (!archive_switch_segment(engine, primary, last) ||
        !archive_await(engine, primary, last).complete)
        return error_set(err, STATUS_FAILED, "%s has not archived its WAL", primary->node->name);
    TRY(ask_trial(engine, primary->node, last, &reply, err));
    TRY(require_position(reply, primary, err));
    if (reply->unchecked.count > 0) {
        error_set(err, STATUS_FAILED, "%s", reply->unchecked.items[0]);
        error_hint(err, "Before the last erase, backups need their list of files, and every "
                        "database except template0 must allow connections.");
        return STATUS_FAILED;
    }
    journal_note(engine->journal, "%s has restored the latest backup and the WAL through %s",
                 primary->node->name, last);
    JOURNAL(engine->journal, restore_trial, .node = primary->node->name, .passed = true);
    engine->ha.restorer = primary->node;
    engine->ha.kept.least_lsn = primary->lsn;
    return STATUS_OK;
}

enum status archive_try_restore(struct engine *engine, struct error *err)
{
    struct error failure = {0};

    if (!archive_needs_trial(engine) || try_restore(engine, &failure) == STATUS_OK)
        return STATUS_OK;
    TRY(cluster_pause(engine->cluster, 0, err));
    error_context(&failure, "the trial restore failed");
    engine->method.restore_failure = error_with_hint(engine->arena, &failure);
    journal_note(engine->journal, "%s", engine->method.restore_failure);
    return STATUS_OK;
}

void archive_resume_trial(struct engine *engine, const struct record *record)
{
    RECORD_EACH (record, restore_trial, trial) {
        archive_of(engine)->trial_node = topology_node(engine->topology, trial->node);
        engine->ha.restorer = trial->passed ? archive_of(engine)->trial_node : NULL;
    }
}

/* One that was interrupted or killed has left its copy, perhaps on the data volume. */
void archive_end_trial(struct engine *engine)
{
    const struct topology_node *node = archive_of(engine)->trial_node;

    if (node != NULL && engine->ha.restorer == NULL &&
        !archive_clean(engine, node->name, trial_folder(engine)))
        engine_unclean(engine, node->name, "the copy of the trial restore may be left");
}
