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
#include "orchestrator/engine/engine_state.h"
#include "orchestrator/record/record.h"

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

static void read_fingerprints(struct engine *engine)
{
    for (size_t i = 0; i < engine->topology->node_count; i++) {
        const char *node = engine->topology->nodes[i].name;
        const char *path =
            arena_printf(engine->arena, "%s/nodes/%s-before.json", engine->options->folder, node);
        json_t *fingerprint = NULL;
        struct error error = {0};

        if (json_read_file(path, &fingerprint, &error) == STATUS_OK)
            json_object_set_new(engine->fingerprints, node, fingerprint);
        else
            journal_note(engine->journal, "%s", error.message);
    }
}

static void be_that_run(struct engine *engine, const struct record *record)
{
    bool loaded = RECORD_LAST(record, load_start) != NULL;

    snprintf(engine->run, sizeof engine->run, "%s", record->start->run);
    snprintf(engine->prefix, sizeof engine->prefix, "%s", record->start->prefix);
    engine->resumed = true;
    engine->changed = engine->prepared = had_phase(record, PHASE_PREPARE);
    for (size_t i = 0; i < engine->load_count; i++)
        engine->loads[i].running = loaded;
    RECORD_EACH (record, preflight, found)
        if (strcmp(found->finding, FINDING_ASYNCHRONOUS) == 0)
            preflight_accept_asynchronous(engine);
    user_loads_resume(engine, record);
    if (engine->changed)
        read_fingerprints(engine);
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

/* One that failed may have begun all the same; its undo was asked for after that was journaled. */
bool engine_may_be_active(const struct record *record, const char *uid)
{
    RECORD_EACH (record, fault_undone, undone)
        if (strcmp(undone->uid, uid) == 0)
            return false;
    return true;
}

/* The node whose agent holds the record of a fault. */
static const char *agent_of(const struct engine *engine, const struct event_fault_inject *event)
{
    const struct fault *fault = fault_find(event->fault);
    const struct topology_node *power = topology_first(engine->topology, ROLE_POWER);

    if (fault != NULL && fault->executor == EXECUTE_POWER && power != NULL)
        return power->name;
    return event->node;
}

static json_t *same_fault(const struct event_fault_inject *event)
{
    return json_pack("{s:s, s:s, s:s, s:s}", "uid", event->uid, "step", event->step, "fault",
                     event->fault, "node", event->node);
}

static void journal_undone(struct engine *engine, const struct event_fault_inject *event,
                           const char *agent, const json_t *result)
{
    json_t *undone = same_fault(event);

    json_object_set_new(undone, "clock", json_string(agent));
    json_object_set_new(undone, "undone_ns", json_integer(json_number(result, "undone_ns", 0)));
    json_object_set_new(undone, "by", json_string(json_text(result, "by", "unknown")));
    json_object_set_new(undone, "state", json_string(json_text(result, "state", "unknown")));
    json_object_set_new(undone, "text", json_string(json_text(result, "text", "")));
    journal_event(engine->journal, EVENT_fault_undone, undone);
}

/* It never came to a record: nothing was done. */
static void journal_failed(struct engine *engine, const struct event_fault_inject *event,
                           const struct error *error)
{
    json_t *failed = same_fault(event);

    json_object_set_new(failed, "error", json_from_error(error));
    journal_event(engine->journal, EVENT_fault_failed, failed);
}

static void ask_about(struct engine *engine, const struct record *record,
                      const struct event_fault_inject *event)
{
    const char *uid = event->uid;
    const char *agent = agent_of(engine, event);
    OWNED_JSON json_t *params = engine_params(engine), *result = NULL;
    struct error error = {0};

    json_object_set_new(params, "uid", json_string(uid));
    const struct topology_node *node = topology_node(engine->topology, event->node);
    bool by_power = node != NULL && strcmp(agent, node->name) != 0;
    enum status status;
    if (by_power)
        boots_begin(engine_boots(engine), node);
    do
        status = cluster_call(engine->cluster, agent, "fault.undo", json_incref(params), UNDO_MS,
                              &result, &error);
    while (by_power && !engine_hurried(engine) &&
           boots_delay_undo(engine_boots(engine), node, status, &error));
    if (status == STATUS_OK) {
        journal_undone(engine, event, agent, result);
    } else if (status == STATUS_NOT_FOUND) {
        if (!has_failed(record, uid))
            journal_failed(engine, event, &error);
    } else {
        journal_note(engine->journal, "could not undo %s on %s: %s", uid, agent, error.message);
        engine->clean = false;
    }
}

/* Of the nodes that answer, or of those that did not; true when there are others. */
static bool settle_those(struct engine *engine, const struct record *record, json_t *asked,
                         bool last)
{
    bool others = false;

    RECORD_EACH (record, fault_inject, event) {
        const char *uid = event->uid;

        if (!engine_may_be_active(record, uid) || json_object_get(asked, uid) != NULL)
            continue;
        if (!last && !cluster_connected(engine->cluster, agent_of(engine, event))) {
            others = true;
            continue;
        }
        json_object_set_new(asked, uid, json_true());
        ask_about(engine, record, event);
    }
    return others;
}

/*
 * Before anything else, since the reopened session's heartbeats renew the lease of what is still
 * active. What took a node away is undone before that node is asked for its own faults.
 */
static void settle_faults(struct engine *engine, const struct record *record)
{
    OWNED_JSON json_t *asked = json_object();

    if (!settle_those(engine, record, asked, false))
        return;
    recovery_reach_nodes(engine);
    settle_those(engine, record, asked, true);
}

/* ---- its HA manager ---- */

/* What it knew before the primary was lost cannot be asked any more: the journal tells. */
static void resume_manager(struct engine *engine, const struct record *record)
{
    const struct ha_driver *driver = engine->ha.driver;
    const struct event_ha_memory *told = RECORD_LAST(record, ha_memory);
    struct error error = {0};

    if (told == NULL || driver->resume == NULL)
        return;
    engine->ha_begun = driver->resume(&engine->ha, told->head.source.json, &error) == STATUS_OK;
    if (!engine->ha_begun)
        journal_note(engine->journal, "HA manager %s: %s", driver->name, error.message);
}

/* ---- all of it ---- */

static void settle(struct engine *engine, const struct record *record)
{
    struct error error = {0};

    if (engine_connect(engine, &error) != STATUS_OK) {
        journal_note(engine->journal, "%s", error.message);
        /* a node that the run took away comes back with the recovery, and is audited after it */
        engine->clean = engine->cluster != NULL && engine->changed;
    }
    if (engine->cluster == NULL || !engine->changed)
        return;
    engine->winding_up = true;
    cluster_shield(engine->cluster);
    settle_faults(engine, record);
    recovery_reach_nodes(engine);
    units_watch(engine);
    RECORD_EACH (record, fault_inject, event)
        units_hit(engine, topology_node(engine->topology, event->node));
    resume_manager(engine, record);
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
    be_that_run(engine, record);
    error_set(&reason, STATUS_ABORTED, "the orchestrator died; `ordeal recover` finished the run");
    engine_outcome(engine, "aborted", &reason);
    journal_event(engine->journal, EVENT_run_interrupted, json_pack("{s:b}", "died", true));
    journal_note(engine->journal, "`ordeal recover` continues the run from here");
    settle(engine, record);
    engine_close(engine);
    journal_close(engine->journal);
    engine->journal = NULL;
    *ret_result = (struct engine_result){.exit_code = engine_report(engine),
                                         .outcome = engine->outcome,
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
