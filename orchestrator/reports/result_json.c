/* SPDX-License-Identifier: MIT */
/* result.json, for programs; docs/result.schema.json describes it. Keys are only ever added. */
#include <math.h>
#include <stdcountof.h>
#include <stdlib.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/ledger/token_counts.h"
#include "orchestrator/reports/alerts_report.h"
#include "orchestrator/reports/baseline_report.h"
#include "orchestrator/reports/conditions_report.h"
#include "orchestrator/reports/report.h"

static json_t *copy_of(const json_t *value)
{
    return values_json((struct values){value});
}

static json_t *text_json(const char *text)
{
    return text == NULL ? json_null() : json_lossy_string(text);
}

json_t *texts_json(struct texts texts)
{
    json_t *list = json_array();

    EACH (text, texts)
        json_array_append_new(list, text_json(*text));
    return list;
}

/* Milliseconds since the start of the run, or null. */
static json_t *time_json(const struct result *result, int64_t client_ns)
{
    return result_ms(result, client_ns).known ? ms_json(client_ns - result->start_ns.value)
                                              : json_null();
}

/* --- checks ----------------------------------------------------------------------------------- */

static json_t *checks_json(const struct result *result)
{
    json_t *list = json_array();

    EACH (slot, result->checks) {
        const struct check_result *found = &slot->result;

        json_array_append_new(
            list,
            json_pack("{s:s, s:s, s:b, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "name",
                      slot->check->name, "verdict", verdict_name(found->verdict), "counts",
                      slot->counts, "text", text_json(found->text), "value", copy_of(found->value),
                      "bound", copy_of(found->bound), "unit", text_json(found->unit), "resolution",
                      copy_of(found->resolution), "evidence", text_json(found->evidence), "details",
                      found->details == NULL ? json_object() : copy_of(found->details), "unjudged",
                      texts_json(check_texts(result->arena, found->unjudged))));
    }
    return list;
}

static struct values details_of(const struct result *result, const char *check)
{
    return (struct values){result_check(result, check)->result.details};
}

static json_t *ledger_json(const struct result *result)
{
    struct values details = details_of(result, "durability");

    if (!values_has(details, "ledger"))
        return token_counts_json(&(struct token_counts){0}, false);
    return values_member_json(details, "ledger");
}

/* Always with these members; null where nothing was measured. */
static json_t *failover_json(const struct result *result)
{
    static const char *const members[] = {
        "outage_ms",       "outage_union_ms", "first_attempts", "time_ms",
        "phases",          "resolution_ms",   "clock_error_ms", "clients",
        "happened",        "incidents",       "brownout",       "established_outage_ms",
        "new_connections", "endpoint_cause",  "predicted",      "without_writes_ms",
        "dcs_elections"};
    json_t *failover = json_object();

    for (size_t i = 0; i < countof(members); i++)
        json_object_set_new(failover, members[i],
                            values_member_json(details_of(result, "failover-time"), members[i]));
    return failover;
}

/* --- faults ----------------------------------------------------------------------------------- */

static json_t *heartbeats_json(const struct event_fault_heartbeats *heartbeats)
{
    if (heartbeats == NULL || heartbeats->answered == 0)
        return json_null();
    return json_pack("{s:I, s:o, s:o, s:o}", "answered", (json_int_t) heartbeats->answered,
                     "slowest_ms", ms_json(heartbeats->slowest_ns), "guardian_slowest_ms",
                     ms_json(heartbeats->guardian_slowest_ns), "bound_ms",
                     ms_json(heartbeats->bound_ns));
}

static json_t *effect_json(const struct injected *fault)
{
    json_t *witnesses = json_array();

    for (size_t i = 0; i < fault->witness_count; i++) {
        const struct run_witness *witness = &fault->witnesses[i];

        json_array_append_new(witnesses,
                              json_pack("{s:s, s:s, s:s}", "node", witness->node, "state",
                                        effect_state_words[witness->state], "text", witness->text));
    }
    return json_pack("{s:s, s:s, s:b, s:o}", "state", effect_state_words[fault->effect->state],
                     "text", fault->effect->text, "accepted", fault->effective, "witness",
                     witnesses);
}

static json_t *metrics_json(const struct injected *injected)
{
    const struct fault *fault = fault_find(injected->fault);
    json_t *list = json_array();

    if (fault == NULL || fault->metrics == NULL)
        return list;
    for (const struct fault_metric *metric = fault->metrics->totals; metric->key != NULL;
         metric++) {
        struct opt_real value = result_metric(metric, injected->effect->numbers);

        if (value.known)
            json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:f}", "key", metric->key,
                                                  "label", metric->label, "unit", metric->unit,
                                                  "value", value.value));
    }
    return list;
}

static json_t *faults_json(const struct result *result)
{
    json_t *list = json_array();

    EACH (fault, result->faults)
        json_array_append_new(
            list, json_pack("{s:s, s:s, s:s, s:s, s:o, s:o, s:o, s:o, s:o, s:o}", "uid", fault->uid,
                            "fault", fault->fault, "step", fault->step, "target", fault->node,
                            "injected_at", time_json(result, fault->placed ? fault->f0_ns : 0),
                            "interval_ms",
                            fault->placed ? ms_json(fault->f1_ns - fault->f0_ns) : json_null(),
                            "effect", effect_json(fault), "undone_at",
                            time_json(result, fault->undone_ns), "heartbeats",
                            heartbeats_json(fault->heartbeats), "metrics", metrics_json(fault)));
    return list;
}

/* --- user loads ------------------------------------------------------------------------------- */

json_t *count_json(struct opt_int count)
{
    return count.known ? json_integer(count.value) : json_null();
}

static json_t *figure_json(struct opt_real figure)
{
    return figure.known && isfinite(figure.value) ? json_real(round(figure.value * 1000) / 1000)
                                                  : json_null();
}

static json_t *load_json(const struct user_load *load)
{
    json_t *phases = json_object();

    for (size_t i = 0; i < USER_LOAD_PHASES; i++)
        json_object_set_new(phases, load->phases[i].name, figure_json(load->phases[i].rate));
    return json_pack(
        "{s:s, s:s, s:s, s:s?, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:s?, s:s?}", "name",
        load->name, "node", load->start->node, "program", load->start->program, "version",
        load->start->version, "duration_ms", figure_json(load->duration_ms), "transactions",
        count_json(load->transactions), "rate", figure_json(load->rate), "phase_rates", phases,
        "latency_ms", figure_json(load->latency_ms), "errors", count_json(load->errors), "aborts",
        count_json(load->aborts), "restarts", count_json(load->restarts), "failed_exits",
        count_json(load->failed_exits), "last_error", load->last_error, "problem", load->problem);
}

static json_t *loads_json(const struct result *result)
{
    json_t *list = json_array();

    EACH (load, result->loads)
        json_array_append_new(list, load_json(load));
    return list;
}

/* --- game days -------------------------------------------------------------------------------- */

static json_t *span_json(struct opt_int ns)
{
    return ns.known ? ms_json(ns.value) : json_null();
}

static json_t *response_json(const struct result *result, const struct gameday_response *response)
{
    static const char *const recoveries[] = {[RECOVERY_UNKNOWN] = "unknown",
                                             [RECOVERY_NO_OUTAGE] = "no-outage",
                                             [RECOVERY_MEASURED] = "recovered",
                                             [RECOVERY_PENDING] = "not-recovered"};
    const struct injected *fault = response->fault;

    return json_pack("{s:s, s:s, s:o, s:o, s:s?, s:o, s:s, s:o, s:o}", "step", fault->step, "fault",
                     fault->fault, "at", time_json(result, fault->placed ? fault->f0_ns : 0),
                     "time_to_detect_ms", span_json(response->detect_ns), "first_note",
                     response->detection == NULL ? NULL : response->detection->text,
                     "time_to_recover_ms", span_json(response->recover_ns), "writes",
                     recoveries[response->recovery], "time_to_healthy_ms",
                     span_json(response->healthy_ns), "time_to_alert_ms",
                     time_to_alert_json(response->alert));
}

static json_t *gameday_json(const struct result *result)
{
    if (!result->gameday.played)
        return json_null();
    json_t *steps = json_array(), *decisions = json_array(), *notes = json_array();

    EACH (response, result->gameday.responses)
        json_array_append_new(steps, response_json(result, response));
    EACH (made, result->gameday.decisions)
        json_array_append_new(
            decisions, json_pack("{s:o, s:s?, s:s, s:I}", "at", ms_json(made->since_start_ns),
                                 "step", made->step, "decision", decision_words[made->decision],
                                 "waited_ms", (json_int_t) made->waited_ms));
    EACH (note, result->gameday.notes)
        json_array_append_new(notes,
                              json_pack("{s:o, s:s, s:b}", "at", ms_json(note->since_start_ns),
                                        "text", note->text, "comment", note->comment));
    return json_pack("{s:o, s:o, s:o}", "steps", steps, "decisions", decisions, "notes", notes);
}

/* --- the cluster ------------------------------------------------------------------------------ */

static json_t *leftovers_json(const struct result_node *node)
{
    json_t *list = json_array();

    EACH (leftover, *node) {
        const struct run_difference *one = leftover->difference;

        json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:s, s:s?, s:s?, s:b, s:s?}", "text",
                                              leftover->text, "class", one->section, "change",
                                              one->change, "what", one->what, "before", one->before,
                                              "after", one->after, "ours", one->ours, "remedy",
                                              one->remedy));
    }
    return list;
}

static json_t *residue_json(const struct result *result)
{
    json_t *list = json_array();

    EACH (node, result->nodes)
        if (node->audited)
            json_array_append_new(list,
                                  json_pack("{s:s, s:b, s:o}", "node", node->node->name, "clean",
                                            node->clean, "differences", leftovers_json(node)));
    return list;
}

static json_t *nodes_json(const struct result *result)
{
    json_t *list = json_array();

    EACH (item, result->nodes) {
        const struct run_node *node = item->node;
        json_t *roles = json_array();

        for (unsigned role = 1; node_role_words[role] != NULL; role++)
            if ((node->roles & 1U << role) != 0)
                json_array_append_new(roles, json_string(node_role_words[role]));
        json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:o}", "name", node->name, "address",
                                              node->address, "zone", node->zone, "roles", roles));
    }
    return list;
}

static json_t *versions_json(const struct result_versions *versions)
{
    return json_pack("{s:s, s:I, s:s, s:s?, s:s?, s:s?}", "ordeal", versions->ordeal, "postgresql",
                     (json_int_t) versions->postgresql, "manager", versions->manager,
                     "manager_version", versions->manager_version, "archiver", versions->archiver,
                     "archiver_version", versions->archiver_version);
}

/* --- over time -------------------------------------------------------------------------------- */

static json_t *events_json(const struct result *result)
{
    json_t *list = json_array();

    EACH (event, result->events)
        json_array_append_new(list, json_pack("{s:o, s:s, s:s?, s:s}", "at",
                                              ms_json(event->since_start_ns), "event", event->name,
                                              "node", event->node, "text", event->text));
    return list;
}

static json_t *primaries_json(const struct result *result)
{
    json_t *list = json_array();

    EACH (term, result->primaries)
        json_array_append_new(list, json_pack("{s:o, s:I, s:o, s:o}", "node", text_json(term->node),
                                              "timeline", (json_int_t) term->timeline, "from",
                                              time_json(result, term->from_ns), "to",
                                              time_json(result, term->to_ns)));
    return list;
}

static json_t *outages_json(const struct result *result)
{
    json_t *list = json_array();

    EACH (outage, result->figures.availability.outages)
        json_array_append_new(list, json_pack("{s:o, s:o, s:o*}", "from",
                                              time_json(result, outage->begin_ns), "to",
                                              time_json(result, outage->end_ns), "until_undo",
                                              outage->until_undo ? json_true() : NULL));
    return list;
}

static json_t *series_json(const struct result *result)
{
    const struct time_grid *grid = &result->series;

    if (grid->count == 0)
        return json_null();
    json_t *list = json_array();
    for (const struct time_series *series = grid->first; series != NULL; series = series->next) {
        json_t *values = json_array();

        for (size_t i = 0; i < grid->count; i++)
            json_array_append_new(values, isfinite(series->values[i])
                                              ? json_real(round(series->values[i] * 1000) / 1000)
                                              : json_null());
        json_array_append_new(list, json_pack("{s:s, s:o, s:s, s:o}", "name", series->name, "node",
                                              text_json(series->node), "unit", series->unit,
                                              "values", values));
    }
    return json_pack("{s:o, s:o, s:o}", "from", time_json(result, grid->from_ns), "step_ms",
                     ms_json(grid->step_ns), "series", list);
}

static json_t *kept_copy_json(const struct event_copy_released *copy)
{
    if (copy == NULL || copy->path == NULL)
        return json_null();
    return json_pack("{s:s, s:s, s:o}", "node", copy->node, "path", copy->path, "bytes",
                     copy->bytes.known ? json_integer(copy->bytes.value) : json_null());
}

json_t *stresses_json(const struct result *result)
{
    json_t *list = json_array();

    EACH (stress, result->stresses)
        json_array_append_new(list, JSON_FROM(stress_figures, stress));
    return list;
}

/* --- all of it -------------------------------------------------------------------------------- */

json_t *result_json(const struct result *result)
{
    const struct event_run_start *run = result->run;
    const struct flapping_figures *flapping = result->figures.availability.flapping;
    const struct redundancy_figures *redundancy = result->figures.redundancy;
    const struct {
        const char *key;
        json_t *value;
    } members[] = {
        {"schema", json_string("ordeal/result-1")},
        {"run", text_json(run->run)},
        {"title", text_json(run->scenario.title)},
        {"topology", text_json(run->topology.name)},
        {"seed", json_integer(run->seed)},
        {"started", text_json(run->wall)},
        {"duration_ms", ms_json(result->duration_ns)},
        {"settings", text_json(run->settings)},
        {"replays", values_member_json(run->head.source, "replays")},
        {"verdict", json_string(run_verdict_name(result->verdict))},
        {"recorded_verdict", text_json(result->recorded_verdict)},
        {"exit_code", json_integer(result->exit_code)},
        {"reason", text_json(result->reason)},
        {"reasons", texts_json(result_reasons(result))},
        {"defects", texts_json(result->defects)},
        {"weaknesses", texts_json(result->warnings)},
        {"limitations", texts_json(result->limitations)},
        {"checks", checks_json(result)},
        {"faults", faults_json(result)},
        {"stresses", stresses_json(result)},
        {"service",
         result->service != NULL ? JSON_FROM(service_figures, result->service) : json_null()},
        {"conditions", conditions_json(&result->conditions)},
        {"ledger", ledger_json(result)},
        {"loads", loads_json(result)},
        {"gameday", gameday_json(result)},
        {"alerts", alerts_json(result)},
        {"failover", failover_json(result)},
        {"flapping", flapping != NULL ? JSON_FROM(flapping_figures, flapping) : json_null()},
        {"redundancy",
         redundancy != NULL ? JSON_FROM(redundancy_figures, redundancy) : json_null()},
        {"failover_advice", text_json(result->advice)},
        {"kept_copy", kept_copy_json(result->copy)},
        {"rpo", values_member_json(details_of(result, "durability"), "rpo")},
        {"residue", residue_json(result)},
        {"nodes", nodes_json(result)},
        {"versions", versions_json(&result->versions)},
        {"events", events_json(result)},
        {"primaries", primaries_json(result)},
        {"outages", outages_json(result)},
        {"time_series", series_json(result)},
    };
    json_t *json = json_object();

    for (size_t i = 0; i < countof(members); i++)
        json_object_set_new(json, members[i].key, members[i].value);
    baseline_json(result->baseline, json);
    return json;
}

static void render(const struct result *result, bool, struct buffer *out)
{
    OWNED_JSON json_t *json = result_json(result);
    OWNED_MEMORY char *text = json_document(json);

    if (text == NULL)
        abort(); /* out of memory */
    buffer_puts(out, text);
}

const struct report_format report_json = {"json", "result.json", render};
