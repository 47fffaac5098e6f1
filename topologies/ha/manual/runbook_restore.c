/* SPDX-License-Identifier: MIT */
/*
 * When every member has lost its data there is nobody to promote: one of them gets the last backup
 * and all WAL behind it from the archive, and is the primary on a timeline of its own. What the
 * archive did not have is lost, which the run's checks say. The others are built from it as usual.
 */
#include <stdio.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "topologies/archive/archiver.h"
#include "topologies/ha/manual/repair_steps.h"

enum { LOOK_MS = 200 };

/* Certainly: one that does not answer may have all of it. */
bool runbook_all_is_lost(const struct ha_state *state)
{
    for (size_t i = 0; i < state->count; i++)
        if (!state->members[i].erased)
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

struct texts runbook_fetch(const struct runbook *runbook)
{
    const struct topology *topology = runbook->ha->topology;
    const struct archiver *archiver = archiver_find(topology->archive.tool);
    const struct archive_use use = archiver_latest(archiver, archiver_use(topology));

    return texts_of_json(runbook->arena, archiver_argv(archiver->fetch, &use));
}

static enum status fetch(struct runbook *runbook, int64_t deadline_ns, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct topology *topology = runbook->ha->topology;
    const struct archive_use use = archiver_use(topology);
    const char *command =
        archiver_command(arena, archiver_find(topology->archive.tool)->restore_command, &use);
    const struct repair_step step = {
        .runbook = runbook, .node = runbook->memory.primary, .deadline_ns = deadline_ns};

    TRY(repair_call_copy(&step,
                         REQUEST_OF(postgres_restore, .run = runbook_run(runbook),
                                    .argv = runbook_fetch(runbook), .restore_command = command),
                         NULL, err));
    TRY(accept_folder(runbook, err));
    return repair_start_server(&step, REPAIR_START_MS, err);
}

/* It reads the archive to its end first, and takes writes then. */
static enum status await_primary(struct runbook *runbook, const struct topology_node *node,
                                 int64_t deadline_ns, struct error *err)
{
    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct ha_state state;

        TRY(runbook_poll(runbook, arena, &state, err));
        const struct ha_member *primary = ha_primary(&state);
        if (primary != NULL && primary->node == node) {
            ha_report_text(runbook->ha,
                           HA_EVENT_OF(promote, node->name, .timeline = primary->timeline,
                                       .fork_lsn = primary->fork_lsn, .allow_loss = KNOWN(true)),
                           "primary on timeline %u, restored from the archive up to %s",
                           primary->timeline, primary->fork_lsn);
            runbook_remember(runbook, &state, primary);
            return STATUS_OK;
        }
        if (ha_member_of(&state, node)->reachable && !ha_member_of(&state, node)->server.running)
            return error_set(err, STATUS_FAILED, "PostgreSQL on %s exited during recovery",
                             node->name);
        if (ha_wait_over(runbook->ha, deadline_ns))
            return error_set(err, STATUS_TIMEOUT, "%s is still replaying WAL from the archive",
                             node->name);
        TRY(cluster_pause(runbook->ha->cluster, LOOK_MS, err));
    }
}

enum status runbook_restore(struct runbook *runbook, int64_t deadline_ns, struct error *err)
{
    const struct topology_node *node =
        runbook->ha->restorer != NULL ? runbook->ha->restorer : runbook->memory.primary;
    struct error problem = {0};

    runbook->memory.primary = node;
    runbook_report_once(
        runbook, HA_EVENT_OF(restore, node->name),
        "all database nodes have lost their data: restoring the latest backup from the archive");
    runbook->stage = STAGE_CALM; /* whoever was about to be promoted has nothing, either */
    enum status status = fetch(runbook, deadline_ns, &problem);
    if (status == STATUS_OK)
        status = await_primary(runbook, node, deadline_ns, &problem);
    if (status == STATUS_OK)
        return STATUS_OK;
    return runbook_hold(runbook, node->name, "the restore failed", &problem, err);
}
