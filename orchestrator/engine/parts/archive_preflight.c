/* SPDX-License-Identifier: MIT */
/* Refuses a run on another cluster's archive, or whose checks of the archive could not be done. */
#include <string.h>

#include "orchestrator/audit/audit.h"
#include "orchestrator/audit/costs.h"
#include "orchestrator/audit/origin_facts.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/engine/parts/archive.h"
#include "orchestrator/engine/parts/load_table.h"
#include "orchestrator/scenario/wal_plan.h"
#include "topologies/archive/archiver.h"

static void check_archive(struct engine *engine)
{
    const struct check *check = check_needing(engine->scenario->checks, CHECK_NEEDS_ARCHIVE);

    if (check == NULL || engine->topology->archive.tool != NULL)
        return;
    engine->preflight.lacks++;
    if (engine->topology->archive.list_only)
        preflight_refuse(engine, "no-archive", NULL, audit_rule_find("archive-list-only")->fix,
                         "the check %s needs an archive that a node can restore from, but the "
                         "archive section has list-only",
                         check->name);
    else
        preflight_refuse(engine, "no-archive", NULL, "Add an archive section to the topology.",
                         "the check %s needs an archive", check->name);
}

static void check_restore(struct engine *engine)
{
    const struct values check = values_in((struct values){engine->scenario->checks}, "restore");
    const char *from = values_text(check, "from"), *at = values_text(check, "at");

    if (values_has(check, "rate") && engine->topology->archive.files != NULL) {
        engine->preflight.lacks++;
        preflight_refuse(
            engine, "no-archive", NULL, "Remove `rate` from the restore check.",
            "only S3 object storage can be throttled, and this archive is a directory");
    }
    if (from != NULL && strcmp(from, "latest") == 0 && at != NULL && strcmp(at, "end") != 0)
        preflight_refuse(engine, "restore-point", NULL,
                         "Set `from: own` or `at: end` in the restore check.",
                         "the latest base backup may be newer than the recovery target");
}

void archive_check_topology(struct engine *engine)
{
    if (archive_of(engine) == NULL)
        return;
    check_archive(engine);
    check_restore(engine);
    archiver_check_topology(engine);
}

static bool writes_to_archive(const struct scenario *scenario)
{
    const struct values checks = {scenario->checks};

    for (size_t i = 0; i < scenario->step_count; i++)
        if (scenario->steps[i].kind == STEP_FAULT &&
            (scenario->steps[i].fault->needs & NEEDS_ARCHIVE) != 0)
            return true;
    return values_has(checks, "archive") || values_has(checks, "restore");
}

/* For every scenario, since a failover adds a timeline to the archive. */
static void check_origin(struct engine *engine, struct facts *facts)
{
    struct error off = {0};

    if (archiver_use(engine->topology).archiver == NULL || engine->preflight.refusals > 0)
        return;
    facts_ask_origin(facts);
    const struct audit_findings findings = audit_preflight(facts, FACT_ORIGIN);
    EACH (found, findings) {
        if (audit_refuses(found, false))
            preflight_refuse(engine, found->rule->id, NULL, found->fix, "%s", found->text);
        else
            preflight_warn(engine, found->rule->id, NULL, found->text, found->fix);
    }
    if ((writes_to_archive(engine->scenario) || archive_needs_trial(engine)) &&
        origin_require_archiving(&facts->state, &off) != STATUS_OK)
        preflight_refuse(engine, "archive-mode", NULL, off.hint, "%s", off.message);
}

static void choose_earlier(struct engine *engine, struct facts *facts)
{
    if (!cluster_backup_is_wanted(engine->scenario) || engine->preflight.refusals > 0)
        return;
    const struct cluster_backup found = cluster_backup_find(facts, engine->options->folder);
    if (found.name != NULL) {
        archive_of(engine)->earlier = (struct cluster_backup){
            .name = arena_strdup(engine->arena, found.name), .ended_s = found.ended_s};
        progress_next_is(engine->progress, EVENT_MILESTONE);
        journal_note(engine->journal, "%s", found.text);
    } else if (scenario_only_restores(engine->scenario)) {
        engine->preflight.lacks++;
        preflight_refuse(engine, "no-cluster-backup", NULL, found.hint, "%s", found.text);
    } else {
        preflight_warn(engine, "no-cluster-backup", NULL,
                       arena_printf(facts->arena, "%s; " CLUSTER_BACKUP_SUBSTITUTE, found.text),
                       found.hint);
    }
}

void archive_check(struct engine *engine, struct facts *facts)
{
    enum { NOTABLE_MIB = 1024 };
    const struct values checks = {engine->scenario->checks};

    check_origin(engine, facts);
    archiver_journal_setup(engine, facts);
    engine->ha.backup_damaged = values_is_true(
        (struct values){archiver_newest(facts->facts[FACT_BACKUPS].json, 1)}, "damaged");
    if (values_has(checks, "restore")) {
        facts_ask_scratch(facts);
        facts_ask_restorer(facts);
    }
    const char *text = costs_text(facts, checks);
    archive_of(engine)->spare_mib = costs_spare_mib(facts);
    long long table_mib = stated_load_new_table(engine).bytes >> 20;
    if (archive_of(engine)->spare_mib.known)
        archive_of(engine)->spare_mib.value -= table_mib;
    if (archive_of(engine)->spare_mib.value < 0) {
        preflight_refuse(engine, "no-scratch", NULL, COSTS_SCRATCH_HINT, "%s%s",
                         costs_scratch_text(facts),
                         table_mib > 0 ? arena_printf(facts->arena,
                                                      "; the load's table adds %lld MiB", table_mib)
                                       : "");
    } else if (text != NULL && engine->preflight.data_mib >= NOTABLE_MIB) {
        progress_next_is(engine->progress, EVENT_MILESTONE);
        journal_note(engine->journal, "%s", text);
    }
    choose_earlier(engine, facts);
}
