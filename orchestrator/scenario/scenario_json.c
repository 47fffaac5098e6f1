/* SPDX-License-Identifier: MIT */
/* A scenario as the journal records it: every default filled in, keys as in the file. */
#include "orchestrator/scenario/scenario.h"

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

    for (size_t i = 0; i < scenario->query_count; i++)
        json_array_append_new(list, json_pack("{s:s, s:o}", "probe", PROMETHEUS_KEY, PROMETHEUS_KEY,
                                              prometheus_query_json(&scenario->queries[i])));
    return list;
}

static void add_timing(json_t *json, const struct scenario *scenario, const struct step *step)
{
    const char *other = scenario->steps[step->reference].name;

    if (step->timing == STEP_AT_START || step->timing == STEP_AT_STEP || step->offset_ms > 0)
        json_object_set_new(json, "offset", json_integer(step->offset_ms));
    if (step->timing == STEP_AT_STEP)
        json_object_set_new(json, "at", json_string(other));
    if (step->timing == STEP_AFTER)
        json_object_set_new(json, "after", json_string(other));
    if (step->or_at != NULL)
        json_object_set_new(json, "or-at", json_string(step->or_at));
}

static void add_fault(json_t *json, const struct step *step)
{
    const struct step_ramp *ramp = &step->ramp;
    json_t *with = json_deep_copy(step->params);

    for (size_t i = 0; i < step->node_count; i++)
        json_object_set_new(with, step->nodes[i].name, target_json(&step->nodes[i].target));
    json_object_set_new(json, "fault", json_string(step->fault->name));
    json_object_set_new(json, "with", with);
    if (step->shares != NULL)
        json_object_set(json, "shares", step->shares);
    if (ramp->of != NULL)
        json_object_set_new(json, "ramp",
                            JSON_OF(run_ramp, .of = ramp->of->param, .to = ramp->to,
                                    .last = ramp->last, .by = ramp->by_percent, .p99 = ramp->p99_ms,
                                    .label = ramp->of->label, .unit = ramp->of->unit,
                                    .latency = ramp->of->latency));
    if (step->hold_ms > 0)
        json_object_set_new(json, "for", json_integer(step->hold_ms));
    if (step->outage_ms > 0)
        json_object_set_new(json, "hold-outage", json_integer(step->outage_ms));
    if (step->until_failover)
        json_object_set_new(json, "until-failover", json_true());
    if (step->until_alert)
        json_object_set_new(json, "until-alert", json_true());
    if (step->risks_all_data)
        json_object_set_new(json, "only-if", json_string("data-kept"));
}

static json_t *switchover_json(const struct step *step)
{
    return step->node_count > 0 ? json_pack("{s:o}", "to", target_json(&step->nodes[0].target))
                                : json_object();
}

static json_t *step_json(const struct scenario *scenario, const struct step *step)
{
    json_t *json = json_pack("{s:s, s:b, s:o}", "name", step->name, "optional", step->optional,
                             "expect", JSON_FROM(run_expect, &step->expect));

    if (step->kind == STEP_FAULT)
        add_fault(json, step);
    else if (step->kind == STEP_ACTION)
        json_object_set_new(json, "action", json_string(step->action));
    else if (step->kind == STEP_POWER)
        json_object_set_new(json, "power", json_string("on"));
    else if (step->kind == STEP_SWITCHOVER)
        json_object_set_new(json, "switchover", switchover_json(step));
    else
        json_object_set_new(json, "pause", json_integer(step->pause_ms));
    if (step->wait.probe != NULL)
        json_object_set_new(json, "wait-for", use_json(&step->wait));
    if (step->until_healthy)
        json_object_set_new(json, "until-healthy", json_true());
    if (step->until != NULL)
        json_object_set_new(json, "until", json_string(step->until));
    if (step->kind != STEP_PAUSE)
        json_object_set_new(json, "target", target_json(&step->target));
    add_timing(json, scenario, step);
    return json;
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

    if (scenario->description != NULL)
        json_object_set_new(json, "description", json_string(scenario->description));
    if (scenario->loads != NULL)
        json_object_set_new(json, "loads", scenario_loads_redacted(scenario->loads));
    if (scenario->needs_load)
        json_object_set_new(json, "needs-load", json_true());
    if (scenario->has_minimum_exposure)
        json_object_set_new(json, "minimum-exposure", json_integer(scenario->minimum_exposure));
    return json;
}
