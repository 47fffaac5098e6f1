/* SPDX-License-Identifier: MIT */
/*
 * The end of a run whose orchestrator died, made later by another one: it opens the sessions of
 * that run again, asks the agents what became of its faults, and winds up as the run itself would
 * have. What happens is added to the run's journal.
 */
#include <stdio.h>
#include <string.h>

#include "faults/fault.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "orchestrator/engine/parts/load_table.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/engine/steps/action.h"
#include "orchestrator/engine/steps/last_copy.h"
#include "orchestrator/engine/steps/last_undo.h"
#include "orchestrator/record/owed_undo.h"

/* ---- what the run was ---- */

static bool had_phase(const struct record *record, enum run_phase phase)
{
    RECORD_EACH (record, phase, event)
        if (event->phase == phase)
            return true;
    return false;
}

/* As much of the scenario as the end of a run asks for. */
static struct scenario *scenario_of(struct arena *arena, const struct record *record)
{
    struct values json = record->start->head.source;
    struct scenario *scenario = arena_alloc(arena, sizeof *scenario);

    *scenario = (struct scenario){
        .name = record->scenario->name,
        .title = record->scenario->title,
        .workload = json_own(arena, values_member_json(json, "scenario.workload")),
        .probes = json_own(arena, values_member_json(json, "scenario.probes")),
        .checks = json_own(arena, values_json(record->scenario->checks)),
        .recovery_ms = record->scenario->recovery.timeout,
        .manager_must = record->scenario->manager_must};
    return scenario;
}

static void take_over_run(struct engine *engine, const struct record *record)
{
    snprintf(engine->run, sizeof engine->run, "%s", record->start->run);
    snprintf(engine->prefix, sizeof engine->prefix, "%s", record->start->prefix);
    engine->resumed = true;
    engine->stage = had_phase(record, PHASE_PREPARE) ? STAGE_WORKING : STAGE_UNTOUCHED;
    RECORD_EACH (record, preflight, found)
        if (strcmp(found->finding, FINDING_ASYNCHRONOUS) == 0)
            preflight_accept_asynchronous(engine);
}

enum status engine_check_topology(const struct topology *topology, const struct record *record,
                                  struct error *err)
{
    EACH (recorded, record->topology->nodes) {
        const char *node = recorded->name;

        if (topology_node(topology, node) != NULL)
            continue;
        error_set(err, STATUS_REFUSED, "topology %s has no node %s, which run %s used",
                  topology->name, node, record->start->run);
        error_hint(err, "Specify the topology of that run with -t.");
        return STATUS_REFUSED;
    }
    return STATUS_OK;
}

/* ---- its faults ---- */

static bool has_failed(const struct record *record, const char *uid)
{
    RECORD_EACH (record, fault_failed, failed)
        if (strcmp(failed->uid, uid) == 0)
            return true;
    return false;
}

/*
 * Of a run that died: may the fault of this uid still be active? Only its undo rules that out.
 * One that failed may have begun all the same; its undo was asked for after that was journaled.
 */
static bool engine_may_be_active(const struct record *record, const char *uid)
{
    RECORD_EACH (record, fault_undone, undone)
        if (strcmp(undone->uid, uid) == 0)
            return false;
    return true;
}

/* Undoes the fault, unless its agent is away and may still be waited for. */
static bool settle_fault(struct engine *engine, const struct record *record,
                         const struct event_fault_inject *sent, bool last_chance)
{
    const struct topology_node *node = topology_node(engine->topology, sent->node);

    if (node == NULL) {
        engine_note_unclean(engine, sent->node, "could not undo %s: the topology has no node %s",
                            sent->uid, sent->node);
        return true;
    }
    struct injection *injection = injection_new(engine_injector(engine), fault_find(sent->fault),
                                                sent->uid, node, json_object(), sent->hold_ms);
    injection->state = INJECTION_UNCERTAIN;
    if (last_undo_defers(engine, injection, sent->step))
        return true;
    if (!last_chance && !cluster_connected(engine->cluster, injection->agent->name))
        return false;
    engine_undo(engine, injection);
    if (injection->state == INJECTION_UNDONE)
        injection_journal_undone(engine, injection, sent->step, sent->fault);
    if (injection->state == INJECTION_NOT_BEGUN && !has_failed(record, sent->uid))
        JOURNAL(engine->journal, fault_failed, .uid = sent->uid, .step = sent->step,
                .fault = sent->fault, .node = sent->node,
                .error = journal_error(&injection->error));
    return true;
}

/*
 * Before anything else, since the reopened session's heartbeats renew the lease of what is still
 * active. What took a node away is undone before that node is asked for its own faults.
 */
static void settle_faults(struct engine *engine, const struct record *record)
{
    OWNED_JSON json_t *postponed = json_object();

    RECORD_EACH (record, fault_inject, sent)
        if (engine_may_be_active(record, sent->uid) && !settle_fault(engine, record, sent, false))
            json_object_set_new(postponed, sent->uid, json_true());
    if (json_object_size(postponed) > 0)
        recovery_reach_nodes(engine);
    RECORD_EACH (record, fault_inject, sent)
        if (json_object_del(postponed, sent->uid) == 0)
            settle_fault(engine, record, sent, true);
}

/* ---- its actions ---- */

/* A keeper that has survived its orchestrator may still be running the undo. */
static void await_keeper(struct engine *engine, const struct owed_undo *undo)
{
    enum { POLL_MS = 100 };
    int64_t deadline_ns = deadline_in_ms(ACTION_MINUTES * INT64_C(60000));
    struct error error = {0};

    if (owed_undo_has_keeper(undo))
        journal_note(engine->journal, "waiting for %s", owed_undo_name(engine->arena, undo));
    while (owed_undo_has_keeper(undo) && !engine_hurried(engine) && clock_boot_ns() < deadline_ns)
        if (cluster_pause(engine->cluster, POLL_MS, &error) != STATUS_OK)
            return;
}

static void settle_action(struct engine *engine, const struct record *record,
                          const struct owed_undo *undo)
{
    await_keeper(engine, undo);
    bool open = owed_undo_is_open(undo, record);
    const char *text = arena_printf(engine->arena, "%s %s", owed_undo_name(engine->arena, undo),
                                    open ? "is still owed" : "has run or was accepted");

    if (open)
        engine_unclean(engine, NULL, text);
    if (owed_undo_outcome(undo, record) == NULL)
        JOURNAL(engine->journal, action_undone, .uid = undo->uid, .ok = !open, .text = text);
}

/* ---- all of it ---- */

static void settle(struct engine *engine, const struct record *record)
{
    struct error error = {0};

    if (engine_connect(engine, &error) != STATUS_OK) {
        journal_note(engine->journal, "%s", error.message);
        /* a node that the run took away comes back with the recovery, and is audited after it */
        if (engine->cluster == NULL || engine->stage == STAGE_UNTOUCHED)
            engine_unclean(engine, NULL, error.message);
    }
    if (engine->cluster == NULL)
        return;
    if (engine->stage == STAGE_UNTOUCHED) {
        leftovers_discard(engine);
        if (record->start->certifying && /* an earlier run may have kept it */
            load_table_drop(engine->cluster, engine->topology, &error) != STATUS_OK)
            engine_note_unclean(engine, NULL, "%s", error.message);
        return;
    }
    engine->stage = STAGE_CLEANUP;
    cluster_shield(engine->cluster);
    settle_faults(engine, record);
    RECORD_EACH (record, action_owed, owed)
        settle_action(engine, record, &owed->undo);
    recovery_reach_nodes(engine);
    last_copy_resume(engine, record);
    EACH_PART_WITH (part, engine, resume)
        part->resume(engine, record);
    engine_wind_up(engine);
}

static enum status resume_recorded(const struct engine_options *options,
                                   const struct record *record, struct engine_result *ret_result,
                                   struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct engine_options own = *options;
    struct error reason = {0};

    own.scenario = scenario_of(arena, record);
    own.seed = (uint64_t) record->start->seed;
    own.production = record->start->production;
    struct engine *engine = engine_new(&own);
    enum status status = journal_reopen(own.folder, record->last_seq, progress_event,
                                        engine->progress, &engine->journal, err);
    if (status != STATUS_OK) {
        engine_free(engine);
        return status;
    }
    take_over_run(engine, record);
    error_set(&reason, STATUS_ABORTED, "the orchestrator died; `ordeal recover` finished the run");
    engine_outcome(engine, OUTCOME_ABORTED, &reason);
    JOURNAL(engine->journal, run_interrupted, .died = true);
    journal_note(engine->journal, "`ordeal recover` continues the run from here");
    settle(engine, record);
    engine_close(engine);
    journal_close(engine->journal);
    engine->journal = NULL;
    *ret_result = (struct engine_result){.exit_code = engine_report(engine),
                                         .interrupted = engine->signals > 0};
    engine_free(engine);
    return STATUS_OK;
}

enum status engine_resume(const struct engine_options *options, struct engine_result *ret_result,
                          struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct record *record = NULL;
    enum status status = record_load(arena, options->folder, &record, err);

    if (status == STATUS_OK && (status = record_require_intact(record, err)) != STATUS_OK)
        error_hint(err, "Run `ordeal recover`, without the run's directory; it undoes all faults.");
    if (status == STATUS_OK)
        status = engine_check_topology(options->topology, record, err);
    if (status == STATUS_OK && record->complete) {
        status = error_set(err, STATUS_REFUSED, "run %s has already finished", record->start->run);
        error_hint(err, "See `ordeal report %s`.", quote_shell(arena, options->folder));
    }
    if (status == STATUS_OK)
        status = resume_recorded(options, record, ret_result, err);
    record_close(record);
    return status;
}
