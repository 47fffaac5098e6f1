/* SPDX-License-Identifier: MIT */
/* A scenario as the journal records it: every default filled in, keys as in the file. */
#include "orchestrator/scenario/scenario.h"

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/scenario/scenario_reading.h"

json_t *scenario_own(struct arena *arena, json_t *json)
{
    json_own(arena, json);
    return json;
}

static json_t *use_json(const struct probe_use *use)
{
    return json_pack("{s:s, s:o*, s:o*, s:o*}", "probe", use->probe->name, "at-least",
                     use->has_least ? json_real(use->least) : NULL, "at-most",
                     use->has_most ? json_real(use->most) : NULL, "false-for",
                     use->false_for_ms > 0 ? json_integer(use->false_for_ms) : NULL);
}

static json_t *uses_json(const struct probe_use *uses, size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++)
        json_array_append_new(list, use_json(&uses[i]));
    return list;
}

static json_t *stops_json(const struct scenario *scenario)
{
    json_t *list = uses_json(scenario->stops, scenario->stop_count);

    for (size_t i = 0; i < scenario->queries.count; i++)
        json_array_append_new(list, json_pack("{s:s, s:o}", "probe", PROMETHEUS_KEY, PROMETHEUS_KEY,
                                              prometheus_query_json(&scenario->queries.items[i])));
    return list;
}

/* The parameters of a fault or a switchover. */
static json_t *with_nodes(struct arena *arena, const struct step *step)
{
    json_t *with = step->params != NULL ? json_deep_copy(step->params) : json_object();

    for (size_t i = 0; i < step->node_count; i++)
        json_object_set_new(with, step->nodes[i].name, target_json(&step->nodes[i].target));
    return json_own(arena, with);
}

static json_t *step_json(const struct scenario *scenario, const struct step *step)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct step_ramp *ramp = &step->ramp;
    const char *other = scenario->steps[step->reference].name;
    struct run_step recorded = {
        .name = step->name,
        .optional = step->optional,
        .expect = step->expect,
        .fault = step->kind == STEP_FAULT ? step->fault->name : NULL,
        .action = step->kind == STEP_ACTION ? step->action : NULL,
        .power = step->kind == STEP_POWER ? "on" : NULL,
        .switchover = {step->kind == STEP_SWITCHOVER ? with_nodes(arena, step) : NULL},
        .pause = {step->pause_ms, step->kind == STEP_PAUSE},
        .with = {step->kind == STEP_FAULT ? with_nodes(arena, step) : NULL},
        .shares = {step->shares},
        .ramp = ramp->of == NULL ? NULL
                                 : &(struct run_ramp){.of = ramp->of->param,
                                                      .to = ramp->to,
                                                      .last = ramp->last,
                                                      .by = ramp->by_percent,
                                                      .p99 = ramp->p99_ms,
                                                      .label = ramp->of->label,
                                                      .unit = ramp->of->unit,
                                                      .latency = ramp->of->latency},
        .flap = step->flap.active_ms == 0 ? NULL
                                          : &(struct run_flap){.active = step->flap.active_ms,
                                                               .pause = step->flap.pause_ms,
                                                               .vary = step->flap.vary_percent},
        .for_ms = {step->hold_ms, step->hold_ms > 0},
        .hold_outage_ms = {step->outage_ms, step->outage_ms > 0},
        .only_if = step->risks_all_data ? "data-kept" : NULL,
        .wait_for = {step->wait.probe != NULL ? json_own(arena, use_json(&step->wait)) : NULL},
        .until = step->until,
        .target = {step->kind != STEP_PAUSE ? json_own(arena, target_json(&step->target)) : NULL},
        .offset = {step->offset_ms, step->timing == STEP_AT_START || step->timing == STEP_AT_STEP ||
                                        step->offset_ms > 0},
        .at = step->timing == STEP_AT_STEP ? other : NULL,
        .after = step->timing == STEP_AFTER ? other : NULL,
        .or_at = step->or_at};

    end_condition_record(step->end, &recorded);
    return JSON_FROM(run_step, &recorded);
}

static json_t *method_json(const struct scenario *scenario)
{
    json_t *method = json_array();

    for (size_t i = 0; i < scenario->step_count; i++)
        json_array_append_new(method, step_json(scenario, &scenario->steps[i]));
    return method;
}

json_t *scenario_json(const struct scenario *scenario)
{
    json_t *json = json_pack(
        "{s:s, s:s, s:s, s:I, s:o, s:o, s:{s:I}, s:o, s:{s:I, s:I}, s:o, s:o, s:b, s:o}", "schema",
        "ordeal/scenario-1", "name", scenario->name, "title", scenario->title, "repeat",
        (json_int_t) scenario->repeat, "workload", json_deep_copy(scenario->workload), "probes",
        json_deep_copy(scenario->probes), "baseline", "for", (json_int_t) scenario->baseline_ms,
        "method", method_json(scenario), "recovery", "timeout", (json_int_t) scenario->recovery_ms,
        "settle", (json_int_t) scenario->settle_ms, "steady-state",
        uses_json(scenario->steady, scenario->steady_count), "stop-conditions",
        stops_json(scenario), "manager-must", scenario->manager_must, "checks",
        json_deep_copy(scenario->checks));

    schema_with(json, "description", json_string(scenario->description));
    schema_with(json, "loads", scenario_loads_redacted(scenario->loads));
    if (scenario->needs_load)
        json_object_set_new(json, "needs-load", json_true());
    if (scenario->has_minimum_exposure)
        json_object_set_new(json, "minimum-exposure", json_integer(scenario->minimum_exposure));
    return json;
}
