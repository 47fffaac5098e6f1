/* SPDX-License-Identifier: MIT */
/* The evidence for the check `archiver`, beside the samples. */
#include "lib/base/owned.h"
#include "orchestrator/analysis/samples/archiver_rate.h"
#include "orchestrator/engine/parts/archive.h"

enum { WATCH_MS = 30000, WATCH_MAX_MS = 180000, POLL_MS = 2000, SAMPLE_MS = 1200 };

static bool is_named(const struct engine *engine)
{
    return values_has((struct values){engine->scenario->checks}, "archiver");
}

void archiver_check_topology(struct engine *engine)
{
    const struct topology *topology = engine->topology;

    if (!scenario_measures_archiver(engine->scenario) ||
        (topology->load.stated && topology->archive.tool != NULL))
        return;
    engine->preflight.lacks++;
    if (topology->archive.tool == NULL)
        preflight_refuse(engine, "no-archive", NULL, "Add an archive section to the topology.",
                         "the topology has no archive that Ordeal may test");
    else
        preflight_refuse(engine, "no-load", NULL, "State load.wal-rate in the topology.",
                         "no load is stated to compare the archiver's rate with");
}

void archiver_journal_setup(struct engine *engine, const struct facts *facts)
{
    const struct ha_member *primary = ha_primary(&facts->state);
    const struct postgres_preflight_reply *server = facts_preflight(facts, facts->state.primary);

    if (engine->topology->archive.tool == NULL || primary == NULL)
        return;
    JOURNAL(engine->journal, archiver_setup,
            .segment_bytes = (int64_t) archive_segment_bytes(primary));
    archive_of(engine)->was_failing =
        server != NULL && server->archiver != NULL && server->archiver->failing != NULL;
}

enum status archiver_require_progress(struct engine *engine, const struct ha_member *primary,
                                      struct error *err)
{
    const struct archive_run *archive = archive_of(engine);
    char last[WAL_NAME_SIZE];

    if (!archive->was_failing)
        return STATUS_OK;
    archive_switch_segment(engine, primary, last); /* or the next attempt may be a minute away */
    if (archive_await(engine, primary, last).complete || archive->stalled_node == NULL)
        return STATUS_OK;
    error_set(err, STATUS_FAILED, "the archiver of %s is blocked by %s", archive->stalled_node,
              archive->stalled);
    error_hint(err, "Repair what archive_command reports in that server's log.");
    return STATUS_FAILED;
}

/* A batch of uploads over a slow link shows no progress until it is complete. */
static bool has_seen_enough(int64_t begun_ns, int64_t archived)
{
    return deadline_passed(begun_ns + (archived >= ARCHIVER_BACKLOG_MIN ? WATCH_MS : WATCH_MAX_MS) *
                                          NS_PER_MS);
}

enum status archiver_watch(struct engine *engine, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t begun_ns = clock_boot_ns(), backlog = 0;
    struct ha_state state;
    char last[WAL_NAME_SIZE];

    if (archive_of(engine) == NULL || engine->topology->archive.tool == NULL ||
        !(is_named(engine) || engine->topology->load.stated))
        return STATUS_OK;
    TRY(ha_await(&engine->ha, arena, &state, err));
    const struct ha_member *primary = ha_primary(&state);
    if (primary == NULL)
        return STATUS_OK;
    archive_name_at(primary, primary->lsn - archive_segment_bytes(primary), last);
    if (archive_backlog_after(engine, primary, last, 0, &backlog) != STATUS_OK ||
        backlog < ARCHIVER_BACKLOG_MIN)
        return STATUS_OK;
    progress_activity(engine->progress, "measuring the archiver");
    for (int64_t left = backlog; left > 0 && !has_seen_enough(begun_ns, backlog - left);)
        if (archive_backlog_after(engine, primary, last, POLL_MS, &left) != STATUS_OK)
            break;
    return cluster_pause(engine->cluster, SAMPLE_MS, err);
}

void archiver_try(struct engine *engine, const struct ha_member *primary)
{
    struct error error = {0};

    if (!is_named(engine) || engine->topology->archive.tool == NULL)
        return;
    enum status status = archive_try_segment(engine, primary, &error);
    JOURNAL(engine->journal, archiver_tried, .node = primary->node->name,
            .failed = status == STATUS_FAILED, .text = status == STATUS_OK ? NULL : error.message);
}
