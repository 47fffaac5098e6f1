/* SPDX-License-Identifier: MIT */
/* The full report as text: every fault, figure and check with its evidence, and the limitations. */
#include <inttypes.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "orchestrator/base/words.h"
#include "orchestrator/reports/alerts_report.h"
#include "orchestrator/reports/baseline_report.h"
#include "orchestrator/reports/conditions_report.h"
#include "orchestrator/reports/text.h"

const char *cluster_text(struct arena *arena, const struct result *result)
{
    const struct result_versions *versions = &result->versions;

    return arena_printf(arena, "%s: PostgreSQL %" PRId64 ", HA manager %s%s%s",
                        result->run->topology.name, versions->postgresql, versions->manager,
                        versions->manager_version == NULL ? "" : " ",
                        versions->manager_version == NULL ? "" : versions->manager_version);
}

void text_versions(const struct text *text)
{
    const struct result_versions *versions = &text->result->versions;

    text_entry(text, "cluster", "%s", cluster_text(text->arena, text->result));
    if (versions->archiver != NULL)
        text_entry(text, "archiver", "%s %s", versions->archiver, versions->archiver_version);
}

void text_fault(const struct text *text, const struct injected *fault)
{
    const struct event_fault_heartbeats *heartbeats = fault->heartbeats;

    text_entry(text, "fault", "%s %s %s %s: %s (%s)", fault->fault,
               fault->switchover ? "from" : "on", fault->node, text_fault_time(text, fault),
               effect_state_words[fault->effect->state], fault->effect->text);
    for (size_t i = 0; i < fault->witness_count; i++)
        text_entry(text, "", "observed from %s: %s (%s)", fault->witnesses[i].node,
                   effect_state_words[fault->witnesses[i].state], fault->witnesses[i].text);
    if (heartbeats != NULL && heartbeats->answered > 0)
        text_entry(text, "",
                   "slowest heartbeat of %" PRId64
                   ": agent %.1f ms, guardian %.1f ms, limit %.0f ms",
                   heartbeats->answered, in_ms(heartbeats->slowest_ns),
                   in_ms(heartbeats->guardian_slowest_ns), in_ms(heartbeats->bound_ns));
}

/* --- availability ----------------------------------------------------------------------------- */

static void put_phases(const struct text *text, const struct availability *writes)
{
    const char *list = NULL;

    EACH (phase, writes->phases)
        list = arena_printf(text->arena, "%s%s%s %.0f ms", list == NULL ? "" : list,
                            list == NULL ? "" : ", ", phase->name, in_ms(phase->ns));
    if (list != NULL)
        text_entry(text, "phases", "%s", list);
}

const char *text_prediction(const struct text *text)
{
    const struct availability *writes = &text->result->figures.availability;
    const struct event_ha_prediction *prediction = writes->prediction;
    const char *outcome = writes->prediction_missed ? "writes did not return within the window"
                                                    : "no return of writes to compare it with";

    if (writes->until_undo)
        outcome = words_until_undo(text->arena, in_ms(writes->outage_ns));
    else if (writes->predicted_measure_ns.known)
        outcome = arena_printf(text->arena, "measured %s, %s the window",
                               text_seconds(text, writes->predicted_measure_ns.value),
                               writes->prediction_met ? "inside" : "outside");
    return arena_printf(text->arena, "%.1f to %.1f s (failure: %s); %s",
                        (double) prediction->min_ms / 1000, (double) prediction->max_ms / 1000,
                        prediction->failure, outcome);
}

static void put_prediction(const struct text *text, const struct event_ha_prediction *prediction)
{
    const char *list = NULL;

    text_entry(text, "predicted", "%s", text_prediction(text));
    EACH (phase, prediction->phases)
        list = arena_printf(text->arena, "%s%s%s %.1f to %.1f s", list == NULL ? "" : list,
                            list == NULL ? "" : ", ", phase->name, (double) phase->min_ms / 1000,
                            (double) phase->max_ms / 1000);
    if (list != NULL)
        text_entry(text, "", "%s", list);
}

void text_availability(const struct text *text)
{
    const struct availability *writes = &text->result->figures.availability;

    if (writes->measured && !writes->interrupted)
        text_entry(text, "longest gap", "%.1f ms between two acknowledgments, resolution %.1f ms",
                   in_ms(writes->outage_ns), in_ms(writes->resolution_ns));
    if (writes->new_connections_ns.known)
        text_entry(text, "connections", "new connections could not write for %s (reported only)",
                   text_seconds(text, writes->new_connections_ns.value));
    if (writes->endpoint_cause != NULL)
        text_entry(text, "endpoint", "%s", writes->endpoint_cause);
    if (text->result->service != NULL && !text->result->service_is_judged)
        text_entry(text, "service", "%s", text->result->service->text);
}

static void put_availability(const struct text *text)
{
    const struct availability *writes = &text->result->figures.availability;

    text_availability(text);
    put_phases(text, writes);
    if (writes->prediction != NULL)
        put_prediction(text, writes->prediction);
}

/* --- checks ----------------------------------------------------------------------------------- */

static const char *number_text(const struct text *text, const char *prefix, const json_t *json)
{
    struct opt_real number = check_number(json);

    if (!number.known)
        return "";
    char *digits = arena_printf(text->arena, "%s%.1f", prefix, number.value);
    char *fraction = strrchr(digits, '.');
    if (fraction != NULL && strcmp(fraction, ".0") == 0)
        *fraction = '\0';
    return digits;
}

static void put_check(const struct text *text, const struct result_check *slot)
{
    const struct check_result *found = &slot->result;
    const char *evidence = found->evidence == NULL ? "none" : found->evidence;

    text_check(text, slot);
    if (found->value == NULL)
        text_entry(text, "", "evidence: %s", evidence);
    else
        text_entry(text, "", "%s %s%s%s%s%s; evidence: %s",
                   number_text(text, "measured ", found->value),
                   found->unit == NULL ? "" : found->unit, found->qualifier == NULL ? "" : " ",
                   found->qualifier == NULL ? "" : found->qualifier,
                   number_text(text, ", limit ", found->bound),
                   number_text(text, ", resolution ", found->resolution), evidence);
    struct texts unjudged = check_texts(text->arena, found->unjudged);
    EACH (one, unjudged)
        text_entry(text, "", "not evaluated: %s", *one);
}

/* --- all of it -------------------------------------------------------------------------------- */

static void put_body(const struct text *text)
{
    const struct result *result = text->result;

    text_versions(text);
    EACH (fault, result->faults)
        text_fault(text, fault);
    text_list(text, "skipped", result->skipped_steps, TEXT_UNLIMITED);
    text_stresses(text);
    text_figures(text);
    put_availability(text);
    text_conditions(text, TEXT_UNLIMITED);
    text_alerts(text, TEXT_UNLIMITED);
    text_responses(text, TEXT_UNLIMITED);
    text_gameday_log(text);
    text_stated_load(text, result);
    EACH (load, result->loads)
        text_load_details(text, load);
    if (result->probes != NULL)
        text_entry(text, "probes", "%s", result->probes);
    if (result->samples != NULL)
        text_entry(text, "samples", "%s", result->samples);
    text_metric_tables(text);
    buffer_puts(text->out, "\n");
    EACH (slot, result->checks)
        if (slot->counts)
            put_check(text, slot);
    text_leftovers(text, TEXT_UNLIMITED);
    text_list(text, "warning", result->warnings, TEXT_UNLIMITED);
    if (result->advice != NULL)
        text_entry(text, "advice", "%s", result->advice);
    text_list(text, "limitation", result->limitations, TEXT_UNLIMITED);
}

static void render(const struct result *result, bool color, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct text text = {result, arena, out, color, TEXT_UNLIMITED, NULL};

    text_headline(&text);
    text_reasons(&text, TEXT_UNLIMITED);
    text_identity(&text);
    if (result->verdict != RUN_REFUSED)
        put_body(&text);
    buffer_printf(out, "\nrun directory: %s\n", result->folder);
    if (result->has_logs)
        buffer_printf(out, "logs of the nodes: %s/logs/\n", result->folder);
    baseline_text(result->baseline, out);
}

const struct report_format report_full = {"full", "report.txt", render};
