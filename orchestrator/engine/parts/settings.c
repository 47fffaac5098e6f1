/* SPDX-License-Identifier: MIT */
/*
 * The settings of --set, from before the load. They are a condition of the run, and explain no
 * outage. If a node loses them, the run has tested something else and says so. A fault gives them a
 * lease and an undo record: postgres.settings on every database node until the recovery, or the HA
 * manager's on one of them until the cluster is back, since its settings pace that.
 */
#include <string.h>

#include "faults/fault.h"
#include "faults/manager.h"
#include "lib/data/json.h"
#include "orchestrator/engine/parts/parts.h"

enum { OBSERVE_MS = 60000 };

#define EACH_SETTING(each, engine)                                                                 \
    for (struct injection *each = state_of(engine)->injections; each != NULL; each = each->next)

struct settings_run {
    struct injection *injections;
    struct ha_settings before; /* of the manager, while they are changed */
};

static struct settings_run *state_of(const struct engine *engine)
{
    return run_part_state(engine, &part_settings);
}

static bool is_of_manager(const struct engine *engine)
{
    return manager_of_settings(engine->options->settings) != NULL;
}

static const struct fault *fault_of(const struct engine *engine)
{
    const struct node_manager *manager = manager_of_settings(engine->options->settings);

    return fault_find(manager != NULL ? manager->settings_fault : "postgres.settings");
}

/* The manager's settings are lost with the node that holds them, and most tests hit the primary. */
static bool holds_settings(const struct engine *engine, const struct topology_node *node)
{
    const struct ha_state *state = engine->preflight.state;
    size_t last = state->count - 1;

    return !is_of_manager(engine) ||
           node == state->members[last - (last > 0 && state->members[last].primary)].node;
}

static json_t *params_json(const struct engine *engine)
{
    json_t *params = json_pack("{s:s}", "settings", engine->options->settings);
    struct error error = {0};

    if (fault_validate(fault_of(engine), params, &error) != STATUS_OK)
        journal_note(engine->journal, "%s", error.message); /* the agent refuses it */
    return params;
}

/* ---- may it be done? ---- */

static enum status check_steps(const struct engine *engine, struct error *err)
{
    const struct fault *fault = fault_of(engine);

    for (size_t i = 0; i < engine->scenario->step_count; i++) {
        const struct step *step = &engine->scenario->steps[i];

        if (step->kind == STEP_FAULT && step->fault == fault) {
            error_set(err, STATUS_REFUSED, "step %s also changes settings", step->name);
            error_hint(err, "Remove either --set or that step.");
            return STATUS_REFUSED;
        }
    }
    return STATUS_OK;
}

static enum status check_node(const struct engine *engine, struct injection *injection,
                              struct error *err)
{
    injection_ask(injection, true);
    TRY(injection_await(injection, INJECTION_ASKING, INT64_MAX, err));
    if (injection->state == INJECTION_READY)
        return STATUS_OK;
    *err = injection->error;
    if (injection->state == INJECTION_SKIPPED && err->code == STATUS_UNSUPPORTED) {
        err->code = STATUS_REFUSED;
        if (!is_of_manager(engine))
            error_hint(err, "--set cannot change settings that need a restart or that the HA "
                            "manager depends on.");
    }
    return err->code;
}

enum status settings_check(struct engine *engine, struct error *err)
{
    const char *name = NULL;

    if (engine->options->settings == NULL || state_of(engine) == NULL)
        return STATUS_OK;
    struct injection **last = &state_of(engine)->injections;
    int64_t hold_ms = method_longest_ms(engine);
    if (is_of_manager(engine))
        hold_ms += engine_data_limit_ms(engine, engine->scenario->recovery_ms);
    enum status status = check_steps(engine, err);
    for (size_t i = 0; status == STATUS_OK && i < engine->topology->node_count; i++) {
        const struct topology_node *node = &engine->topology->nodes[i];

        if ((node->roles & ROLE_DATABASE) == 0)
            continue;
        name = node->name;
        struct injection *injection =
            injection_new(engine_injector(engine), fault_of(engine),
                          arena_printf(engine->arena, "%s-set-%zu", engine->prefix, i + 1), node,
                          params_json(engine), hold_ms);
        status = check_node(engine, injection, err); /* every member must allow the change */
        if (holds_settings(engine, node)) {
            *last = injection;
            last = &injection->next;
        }
    }
    if (status == STATUS_OK)
        return STATUS_OK;
    preflight_refuse(engine, "settings", name, err->hint, "%s", err->message);
    return error_context(err, name != NULL ? "--set, %s" : "--set", name);
}

/* ---- set and put back ---- */

/* A value that the server had already is an error: the run would seem to test a change. */
static enum status await_set(struct engine *engine, const struct injection *injection,
                             struct error *err)
{
    TRY(injection_await(injection, INJECTION_SENT, INT64_MAX, err));
    if (injection->result == NULL) {
        *err = injection->error;
        return err->code;
    }
    const struct fault_effect *effect = &injection->result->effect;
    JOURNAL(engine->journal, settings, .node = injection->node->name,
            .state = schema_word(effect_state_words, effect->state), .text = effect->text);
    if (effect_from_name(effect->state) == EFFECT_ACTIVE)
        return STATUS_OK;
    return error_set(err, STATUS_FAILED, "%s, %s", effect->state, effect->text);
}

/* A change starts the manager's cycle anew, so the faults would always come at the same point of
 * it. */
static enum status pause_at_random(struct engine *engine, struct error *err)
{
    int64_t cycle_ms = engine->ha.settings.cycle_ms;

    return cluster_pause(engine->cluster, clock_boot_ns() / 1000 % (cycle_ms + 1), err);
}

/* The steps keep the durations that the preflight gave them, so that A and B get the same faults.
 */
static enum status follow_manager(struct engine *engine, struct error *err)
{
    state_of(engine)->before = engine->ha.settings;
    TRY(ha_inspect(&engine->ha, engine->arena, err));
    preflight_journal_settings(engine);
    return pause_at_random(engine, err);
}

bool settings_pace_recovery(const struct engine *engine)
{
    return is_of_manager(engine) && !engine_aborted(engine);
}

static enum status settings_begin(struct engine *engine, struct error *err)
{
    TRY(cluster_pause(engine->cluster, 0, err)); /* nothing is sent after an abort */
    EACH_SETTING (injection, engine)
        injection_send(injection, 0, 0);
    EACH_SETTING (injection, engine)
        if (await_set(engine, injection, err) != STATUS_OK)
            return error_context(err, "--set, %s", injection->node->name);
    return is_of_manager(engine) ? follow_manager(engine, err) : STATUS_OK;
}

/* A reboot or a rebuild of the node removes the settings. */
static void journal_end(struct engine *engine, const struct injection *injection)
{
    const struct fault_observe_reply *seen = injection->observed;
    bool held = seen != NULL && (effect_from_name(seen->state) == EFFECT_ACTIVE ||
                                 !fault_last_look_counts(seen->source.json));

    JOURNAL(engine->journal, settings_end, .node = injection->node->name, .held = held,
            .text = seen != NULL ? seen->text : injection->error.message);
}

/* After a failure here, recovery_run() asks each agent once more to undo all that the run did. */
static void settings_end(struct engine *engine)
{
    EACH_SETTING (injection, engine)
        if (injection->state == INJECTION_ACTIVE)
            injection_observe(injection, OBSERVE_MS);
    EACH_SETTING (injection, engine) {
        if (injection_await(injection, INJECTION_OBSERVING, INT64_MAX, NULL) == STATUS_OK &&
            injection->state == INJECTION_ACTIVE &&
            cluster_connected(engine->cluster, injection->node->name))
            journal_end(engine, injection);
        injection_undo(injection);
    }
    EACH_SETTING (injection, engine)
        if (injection_await(injection, INJECTION_UNDOING, INT64_MAX, NULL) == STATUS_OK &&
            injection->state == INJECTION_UNDO_FAILED && injection->error.code != STATUS_NOT_FOUND)
            journal_note(engine->journal, "could not restore the settings of %s: %s",
                         injection->node->name, injection->error.message);
    if (state_of(engine)->before.values == NULL)
        return;
    engine->ha.settings = state_of(engine)->before;
    if (!engine_aborted(engine))
        /* For the next run; an interruption only shortens it. */
        (void) pause_at_random(engine, NULL);
}

const struct run_part part_settings = {
    .size = sizeof(struct settings_run),
    .confirm = settings_check,
    .begin = settings_begin,
    .end = settings_end,
};
