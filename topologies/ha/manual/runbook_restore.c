/* SPDX-License-Identifier: MIT */
/*
 * When every member has lost its data there is nobody to promote: one of them gets the last backup
 * and all WAL behind it from the archive, and is the primary on a timeline of its own. What the
 * archive did not have is lost, which the run's checks say. The others are built from it as usual.
 *
 * The run has only stopped the last member (ha.kept). It counts as lost. When the restored primary
 * is complete, it sets its data aside, and is rebuilt like the others. A single member sets its
 * data aside first, and then gets the restore.
 */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "topologies/archive/archiver.h"
#include "topologies/ha/manual/repair_steps.h"
#include "topologies/ha/manual/runbook_restore.h"
#include "topologies/node_mark.h"

enum { LOOK_MS = 200 };

/* Certainly: one that does not answer may have all of it. */
bool runbook_all_is_lost(const struct runbook *runbook, const struct ha_state *state)
{
    for (size_t i = 0; i < state->count; i++)
        if (!state->members[i].reachable ||
            !(state->members[i].erased || state->members[i].node == runbook->ha->kept.node))
            return false;
    return state->count > 0;
}

/* The new data folder is that of the primary from here on: nobody else may take it for a
 * stranger's. */
static enum status accept_folder(struct runbook *runbook, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct memory *memory = &runbook->memory;
    struct ha_state state;
    enum status status = runbook_poll(runbook, arena, &state, err);

    if (status == STATUS_OK)
        snprintf(memory->incarnation, sizeof memory->incarnation, "%s",
                 ha_incarnation(ha_member_of(&state, memory->primary)));
    runbook_care(runbook, memory->primary)->patient.deposed = false;
    return status;
}

struct texts runbook_fetch(const struct runbook *runbook, const struct topology_node *node)
{
    const struct topology *topology =
        topology_on(runbook->arena, runbook->ha->topology, node->name);
    const struct archiver *archiver = archiver_find(topology->archive.tool);
    const struct archive_use use = archiver_latest(archiver, archiver_use(topology));

    return texts_of_json(runbook->arena, archiver_argv(archiver->fetch, &use));
}

const char *runbook_restore_command(const struct runbook *runbook, const struct topology_node *node)
{
    const struct archive_use use =
        archiver_use(topology_on(runbook->arena, runbook->ha->topology, node->name));

    return archiver_command(runbook->arena, use.archiver->restore_command, &use);
}

/* ---- the restore ---- */

static enum status require_none(struct texts findings, struct error *err)
{
    return findings.count == 0 ? STATUS_OK : error_set(err, STATUS_FAILED, "%s", findings.items[0]);
}

static enum status fetch(const struct repair_step *step, struct error *err)
{
    struct runbook *runbook = step->runbook;
    OWNED_JSON json_t *reply = NULL;

    TRY(repair_call_copy(
        step,
        REQUEST_OF(postgres_restore, .run = runbook_run(runbook),
                   .argv = runbook_fetch(runbook, step->node),
                   .restore_command = runbook_restore_command(runbook, step->node),
                   .missing = KNOWN(archiver_use(runbook->ha->topology).archiver->missing)),
        &reply, err));
    if (runbook->ha->kept.node == NULL)
        return accept_folder(runbook, err);
    return require_none(REPLY_OF(runbook->arena, postgres_restore, reply)->unchecked, err);
}

enum status repair_start_primary(const struct repair_step *step, struct ha_state *ret_state,
                                 struct error *err)
{
    struct runbook *runbook = step->runbook;
    const char *name = step->node->name;

    TRY(repair_start_server(step, REPAIR_START_MS, err));
    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct ha_state state;

        TRY(runbook_poll(runbook, arena, &state, err));
        const struct ha_member *member = ha_member_of(&state, step->node);
        if (member->primary) {
            TRY(runbook_poll(runbook, runbook->arena, ret_state, err));
            if (ha_member_of(ret_state, step->node)->primary)
                return STATUS_OK;
        }
        if (member->reachable && !member->server.running)
            return error_set(err, STATUS_FAILED, "PostgreSQL on %s exited during recovery", name);
        if (ha_wait_over(runbook->ha, step->deadline_ns))
            return error_set(err, STATUS_TIMEOUT, "%s is still replaying WAL", name);
        TRY(cluster_pause(runbook->ha->cluster, LOOK_MS, err));
    }
}

/* PostgreSQL takes a WAL gap for the end of the archive. */
static enum status require_complete(const struct repair_step *step, const struct ha_member *primary,
                                    struct error *err)
{
    struct runbook *runbook = step->runbook;
    OWNED_JSON json_t *json = NULL;
    uint64_t reached = 0;

    EACH (ended, primary->server.history)
        reached = ended->lsn;
    if (reached < runbook->ha->kept.least_lsn)
        return error_set(err, STATUS_FAILED, "it ended at %s, although later WAL had been archived",
                         primary->fork_lsn);
    TRY(repair_call_copy(step, REQUEST_OF(postgres_relation_files, .run = runbook_run(runbook)),
                         &json, err));
    const struct postgres_relation_files_reply *files =
        REPLY_OF(runbook->arena, postgres_relation_files, json);
    TRY(require_none(files->problems, err));
    return require_none(files->unchecked, err);
}

/* The member that made the trial, unless that is the kept one. */
static const struct topology_node *choose_restorer(const struct runbook *runbook)
{
    const struct ha *ha = runbook->ha;
    const struct topology_node *node =
        ha->restorer != NULL ? ha->restorer : runbook->memory.primary;

    for (int any = 0; any <= 1; any++)
        for (size_t i = 0; node == ha->kept.node && i < runbook->care_count; i++) {
            const struct place *place = &runbook->cares[i].place;

            if (any || (!place->delayed && place->upstream == NULL))
                node = runbook->cares[i].patient.node;
        }
    return node;
}

static enum status restore(struct runbook *runbook, int64_t deadline_ns, struct error *err)
{
    struct ha *ha = runbook->ha;
    const struct topology_node *node = choose_restorer(runbook);
    const struct repair_step step = {.runbook = runbook, .node = node, .deadline_ns = deadline_ns};
    struct ha_state state;

    runbook->memory.primary = ha->kept.restored = node;
    runbook_report_once(
        runbook, HA_EVENT_OF(restore, node->name),
        "no member is left to promote: restoring the latest backup from the archive");
    runbook->stage = STAGE_CALM; /* whoever was about to be promoted has nothing, either */
    TRY(fetch(&step, err));
    TRY(repair_start_primary(&step, &state, err));
    const struct ha_member *primary = ha_member_of(&state, node);
    ha_report_text(ha,
                   HA_EVENT_OF(promote, node->name, .timeline = primary->timeline,
                               .fork_lsn = primary->fork_lsn, .allow_loss = KNOWN(true)),
                   "primary on timeline %u, restored from the archive up to %s", primary->timeline,
                   primary->fork_lsn);
    if (ha->kept.node != NULL)
        TRY(require_complete(&step, primary, err));
    runbook_remember(runbook, &state, primary);
    return STATUS_OK;
}

/* A member whose erase has failed, a primary that was found complete, or a repair by hand. */
static bool has_other_copy(const struct runbook *runbook, const struct ha_state *state)
{
    const struct memory *memory = &runbook->memory;

    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];

        if (member->node != runbook->ha->kept.node && member->running &&
            (member->streaming || memory_votes(memory, member) ||
             (member->node == memory->primary &&
              strcmp(ha_incarnation(member), memory->incarnation) == 0)))
            return true;
    }
    return false;
}

static enum status restore_for_kept(struct runbook *runbook, int64_t deadline_ns, struct error *err)
{
    struct ha_kept *kept = &runbook->ha->kept;

    if (restore(runbook, deadline_ns, err) != STATUS_OK)
        return error_context(err, "the restore failed");
    runbook_care(runbook, kept->node)->patient.deposed = !kept->is_aside;
    runbook_note(runbook);
    kept->complete = true;
    kept->node = kept->is_aside ? NULL : kept->node;
    return STATUS_OK;
}

static enum status set_aside(struct runbook *runbook, const struct ha_member *kept,
                             int64_t deadline_ns, struct error *err)
{
    struct ha *ha = runbook->ha;
    const struct repair_step step = {
        .runbook = runbook, .node = kept->node, .deadline_ns = deadline_ns};
    int64_t timeline = MAX(MAX(kept->server.kept_timeline.value, (int64_t) kept->timeline), 1);
    OWNED_JSON json_t *reply = NULL;
    struct error problem = {0};

    if (repair_call_copy(
            &step,
            REQUEST_OF(postgres_set_aside, .run = runbook_run(runbook), .timeline = timeline),
            &reply, &problem) != STATUS_OK)
        return runbook_hold(runbook, kept->node->name, "could not set the data aside", &problem,
                            err);
    ha->kept.release(ha->argument, &REPLY_OF(runbook->arena, postgres_set_aside, reply)->kept_copy);
    ha->kept.is_aside = true;
    ha->kept.node = ha->kept.complete ? NULL : ha->kept.node;
    return STATUS_OK;
}

/* Another member was not erased after all, or an operator has brought the kept one back. */
static bool needs_no_keeping(const struct runbook *runbook, const struct ha_state *state,
                             const struct ha_member *member)
{
    const struct ha_kept *kept = &runbook->ha->kept;

    return (kept->restored == NULL && has_other_copy(runbook, state)) ||
           (!kept->may_restore && !kept->is_aside &&
            (member->streaming || state->primary == member->node));
}

static enum status restore_beside_kept(struct runbook *runbook, const struct ha_state *state,
                                       int64_t deadline_ns, struct error *err)
{
    struct ha_kept *kept = &runbook->ha->kept;
    const struct ha_member *member = ha_member_of(state, kept->node);

    if (needs_no_keeping(runbook, state, member)) {
        kept->node = NULL;
        return STATUS_OK;
    }
    kept->complete |= has_other_copy(runbook, state);
    if (!kept->complete && (!kept->may_restore || kept->restored != NULL))
        return error_set(err, STATUS_FAILED, "the restore did not finish");
    if (!kept->complete && !runbook_all_is_lost(runbook, state))
        return STATUS_OK;
    if (member->server.running) /* after a reboot */
        return ha_kill_server(runbook->ha->cluster, member->node, err);
    if (!kept->complete && (state->count > 1 || kept->is_aside))
        return restore_for_kept(runbook, deadline_ns, err);
    return set_aside(runbook, member, deadline_ns, err);
}

enum status runbook_restore(struct runbook *runbook, const struct ha_state *state,
                            int64_t deadline_ns, struct error *err)
{
    struct error problem = {0};

    if (runbook->ha->kept.node != NULL)
        return restore_beside_kept(runbook, state, deadline_ns, err);
    if (restore(runbook, deadline_ns, &problem) == STATUS_OK)
        return STATUS_OK;
    return runbook_hold(runbook, runbook->memory.primary->name, "the restore failed", &problem,
                        err);
}
