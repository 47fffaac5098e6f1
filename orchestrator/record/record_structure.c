/* SPDX-License-Identifier: MIT */
/*
 * Events that other events imply. A gap in `seq` shows that a line is gone; this shows which one,
 * and also finds an event that was never written.
 */
#include <string.h>

#include "faults/manager.h"
#include "orchestrator/record/end_condition.h"
#include "orchestrator/record/record_loading.h"

/* Is there an event of this kind whose member `key` is `value`? */
static bool has(const struct record *record, enum event_kind kind, const char *key,
                const char *value)
{
    size_t offset = schema_find(event_types[kind].schema(), key)->offset;

    for (const struct event *event = record->first[kind]; event != NULL;
         event = event->next_of_kind)
        if (strcmp(*(const char *const *) ((const char *) event + offset), value) == 0)
            return true;
    return false;
}

static void missing(struct record *record, enum event_kind kind, const char *what, const char *name)
{
    record_defect(record, "journal.ndjson has no %s event for %s %s", event_types[kind].name, what,
                  name);
}

static bool require(struct record *record, enum event_kind kind, const char *key, const char *value)
{
    bool found = has(record, kind, key, value);

    if (!found)
        missing(record, kind, strcmp(key, "uid") == 0 ? "fault" : key, value);
    return found;
}

static void check_step(struct record *record, const struct run_step *step)
{
    bool resolved = step->expect.writes != WRITES_AUTO;

    if ((step->fault != NULL) + (step->power != NULL) + (step->switchover.json != NULL) +
            (step->action != NULL) + step->pause.known !=
        1) {
        record_defect(record, "journal.ndjson line 1, run.start: step %s has no action, or several",
                      step->name);
        record->plan_unknown = true;
        return;
    }
    if (has(record, EVENT_step_skipped, "step", step->name))
        return;
    require(record, EVENT_step_start, "step", step->name);
    RECORD_EACH (record, step_start, start)
        resolved |= strcmp(start->step, step->name) == 0 && start->expect != NULL;
    if (!resolved)
        record_defect(record, "journal.ndjson does not say what step %s expected of writes",
                      step->name);
    record->faults_unknown |= !resolved;
    if (end_condition_of(step)->outcome != 0)
        require(record, end_condition_of(step)->outcome, "step", step->name);
    if (step->action != NULL)
        record->faults_unknown |= !require(record, EVENT_action, "step", step->name);
    else if (step->switchover.json != NULL && !has(record, EVENT_action, "step", step->name))
        record->faults_unknown |= !require(record, EVENT_switchover, "step", step->name);
    else if (step->fault != NULL && !has(record, EVENT_fault_injected, "step", step->name) &&
             !has(record, EVENT_fault_failed, "step", step->name))
        record->faults_unknown |= !require(record, EVENT_fault_inject, "step", step->name);
}

static void check_faults(struct record *record)
{
    RECORD_EACH (record, fault_inject, sent)
        if (!has(record, EVENT_fault_failed, "uid", sent->uid))
            record->faults_unknown |= !require(record, EVENT_fault_injected, "uid", sent->uid);
    RECORD_EACH (record, action, action)
        if (action->holds)
            require(record, EVENT_action_undone, "uid", action->uid);
    RECORD_EACH (record, fault_injected, fault) {
        if (has(record, EVENT_copy_kept, "uid", fault->uid) &&
            RECORD_LAST(record, copy_released) != NULL)
            continue; /* a member that sets its data aside is sent no erase */
        require(record, EVENT_fault_inject, "uid", fault->uid);
        require(record, EVENT_fault_heartbeats, "uid", fault->uid);
        if (fault->holds && !has(record, EVENT_fault_undone, "uid", fault->uid))
            record->faults_unknown |= record->defect_count > 0;
    }
}

static void check_members(struct record *record)
{
    const char *settings = record->start->settings;
    const struct event_settings *holder = RECORD_LAST(record, settings);
    bool has_holder = holder != NULL && manager_of_settings(settings) != NULL;

    EACH (node, record->topology->nodes) {
        if ((node->roles & 1U << NODE_DATABASE) == 0)
            continue;
        if (settings != NULL && (!has_holder || strcmp(holder->node, node->name) == 0))
            require(record, EVENT_settings_end, "node", node->name);
        if (RECORD_LAST(record, consumer_start) != NULL)
            require(record, EVENT_slot_end, "node", node->name);
    }
}

/* As scenario_only_restores(). */
static bool only_restores(const struct run_scenario *scenario)
{
    const char *from = values_text(scenario->checks, "restore.from");

    EACH (step, scenario->method)
        if (!step->pause.known)
            return false;
    return from != NULL && strcmp(from, "earlier") == 0 && !values_has(scenario->checks, "archive");
}

static void check_user_loads(struct record *record)
{
    bool stated = record->topology->promise.load != NULL && !only_restores(record->scenario);

    if ((stated || record->scenario->needs_load) && RECORD_LAST(record, load_rate) == NULL)
        record_defect(record, "journal.ndjson does not say whether the load was reached");
    EACH (load, record->scenario->loads) {
        require(record, EVENT_user_load_start, "load", load->name);
        require(record, EVENT_user_load_end, "load", load->name);
    }
}

/* Without its limit, or without its name among the checks, a check could pass or not count. */
static void check_given(struct record *record)
{
    struct values scenario = values_in(record->start->head.source, "scenario");

    RECORD_EACH (record, limits, limits)
        EACH (key, limits->given)
            if (!values_has(scenario, *key))
                record_defect(record,
                              "journal.ndjson line 1, run.start: \"scenario.%s\" is missing", *key);
}

static void require_of_restore(struct record *record, const struct event_restore *restore,
                               const char *key)
{
    if (!values_has(restore->head.source, key))
        record_defect(record, "journal.ndjson, restore: \"%s\" is missing", key);
}

/* What a restore reports depends on what the scenario asked of it. */
static void check_restore(struct record *record)
{
    const struct event_restore *restore = RECORD_LAST(record, restore);
    struct values asked = values_in(record->scenario->checks, "restore");
    const char *at = values_text(asked, "at");

    if (restore == NULL || restore->error != NULL)
        return;
    if (!values_has(asked, "examine") || values_is_true(asked, "examine"))
        require_of_restore(record, restore, "examined");
    if (at != NULL && strcmp(at, "end") != 0)
        require_of_restore(record, restore, "target");
    if (values_has(asked, "rate"))
        require_of_restore(record, restore, "slowed_bytes");
}

/* A run that ended early or unclean lacks events for that reason, and does not pass anyway. */
void record_check_structure(struct record *record)
{
    const struct event_run_end *end = RECORD_LAST(record, run_end);

    if (end != NULL && !record->complete)
        record_defect(record, "journal.ndjson has events after run.end");
    if (end == NULL || end->outcome != OUTCOME_COMPLETED || !end->clean || record->plan_unknown)
        return;
    EACH (step, record->scenario->method)
        check_step(record, step);
    check_faults(record);
    check_given(record);
    check_members(record);
    check_user_loads(record);
    check_restore(record);
    if (record->client != NULL && RECORD_LAST(record, load_end) == NULL)
        missing(record, EVENT_load_end, "node", record->client);
}
