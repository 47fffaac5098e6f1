/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/evidence.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "faults/fault.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

/* --- faults ----------------------------------------------------------------------------------- */

static bool witnesses_agree(const json_t *event)
{
    const json_t *list = json_object_get(event, "witness");

    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(json_text(json_array_get(list, i), "state", ""), "absent") == 0)
            return false;
    return true;
}

static void place(const struct record *record, struct evidence_fault *fault)
{
    const char *clock = json_text(fault->event, "clock", fault->node);
    int64_t error_f1 = 0;

    fault->placed = record_client_ns(record, clock, json_number(fault->event, "f0_ns", 0),
                                     &fault->f0_ns, &fault->error_ns, NULL) == STATUS_OK &&
                    record_client_ns(record, clock, json_number(fault->event, "f1_ns", 0),
                                     &fault->f1_ns, &error_f1, NULL) == STATUS_OK;
    int64_t silenced_ns = json_number(fault->event, "silenced_ns", 0), error_ns = 0;
    if (silenced_ns != 0 && record_client_ns(record, clock, silenced_ns, &fault->silenced_ns,
                                             &error_ns, NULL) == STATUS_OK)
        fault->silenced_ns += error_ns;
}

static void find_undo(const struct record *record, struct evidence_fault *fault)
{
    size_t index = 0;
    int64_t error_ns;

    for (const json_t *event; (event = record_next(record, "fault.undone", &index)) != NULL;) {
        if (strcmp(json_text(event, "uid", ""), fault->uid) != 0)
            continue;
        const char *clock = json_text(event, "clock", json_text(event, "node", NULL));
        if (record_client_ns(record, clock, json_number(event, "undone_ns", 0), &fault->undone_ns,
                             &error_ns, NULL) != STATUS_OK)
            fault->undone_ns = 0;
    }
}

/* On a busy host it is gone a while before somebody has seen that. */
static void find_hold(const struct record *record, struct evidence_fault *fault)
{
    size_t index = 0;
    int64_t asked_ns, error_ns;

    fault->held_ns = fault->undone_ns;
    for (const json_t *event; (event = record_next(record, "fault.undo", &index)) != NULL;)
        if (strcmp(json_text(event, "uid", ""), fault->uid) == 0 && fault->undone_ns != 0 &&
            record_client_ns(record, NULL, json_number(event, "t", 0), &asked_ns, &error_ns,
                             NULL) == STATUS_OK &&
            asked_ns - error_ns < fault->held_ns)
            fault->held_ns = asked_ns - error_ns;
}

static void find_heartbeats(const struct record *record, struct evidence_fault *fault)
{
    size_t index = 0;

    for (const json_t *event; (event = record_next(record, "fault.heartbeats", &index)) != NULL;)
        if (strcmp(fault->uid, json_text(event, "uid", "")) == 0) {
            fault->heartbeats = json_number(event, "answered", 0);
            fault->slowest_heartbeat_ns = json_number(event, "slowest_ns", 0);
            fault->slowest_guardian_ns = json_number(event, "guardian_slowest_ns", -1);
            fault->heartbeat_bound_ns = json_number(event, "bound_ns", 0);
        }
}

/* What could not be asked while it was ending, and had ended at the next look, says nothing. */
static const json_t *last_effect(const struct record *record, const json_t *injected)
{
    const json_t *effect = json_object_get(injected, "effect"), *known = effect;
    const char *uid = json_text(injected, "uid", "");
    size_t index = 0;

    for (const json_t *event; (event = record_next(record, "fault.observed", &index)) != NULL;) {
        const json_t *seen = json_object_get(event, "effect");
        if (strcmp(json_text(event, "uid", ""), uid) != 0)
            continue;
        effect = fault_last_look_counts(seen) ? seen : known;
        if (strcmp(json_text(effect, "state", "unknown"), "unknown") != 0)
            known = effect;
    }
    return effect;
}

static void read_fault(const struct record *record, const json_t *event,
                       struct evidence_fault *fault)
{
    const json_t *effect = last_effect(record, event);

    *fault = (struct evidence_fault){
        .event = event,
        .uid = json_text(event, "uid", ""),
        .step = json_text(event, "step", ""),
        .fault = json_text(event, "fault", ""),
        .node = json_text(event, "node", ""),
        .holds = json_flag(event, "holds", false),
        .effect = effect,
        .effect_text = json_text(effect, "text", ""),
        .effective =
            strcmp(json_text(effect, "state", "unknown"), "active") == 0 && witnesses_agree(event),
    };
    place(record, fault);
    find_undo(record, fault);
    find_hold(record, fault);
    find_heartbeats(record, fault);
}

/* The start of the last fault on a node before an instant; INT64_MIN without one. */
static int64_t last_fault_ns(const struct evidence_faults *faults, const char *node, int64_t at_ns)
{
    int64_t last_ns = INT64_MIN;

    for (size_t i = 0; i < faults->count; i++) {
        const struct evidence_fault *fault = &faults->items[i];
        if (fault->placed && strcmp(fault->node, node) == 0 && fault->f0_ns <= at_ns &&
            fault->f0_ns > last_ns)
            last_ns = fault->f0_ns;
    }
    return last_ns;
}

/* A fault that was active when it was injected needs no later observation if a reset ended it. */
static void end_by_reset(struct evidence_fault *fault, int64_t reset_ns)
{
    const json_t *effect = json_object_get(fault->event, "effect");

    fault->reset = true;
    if (fault->held_ns > reset_ns)
        fault->held_ns = reset_ns;
    if (strcmp(json_text(effect, "state", ""), "active") != 0)
        return;
    fault->effect = effect;
    fault->effect_text = json_text(effect, "text", "");
    fault->effective = witnesses_agree(fault->event);
}

/*
 * A reset may be noticed only after the undo, so it belongs to the faults that were active on the
 * node when the last one before it began.
 */
static void find_resets(const struct record *record, struct evidence_faults *faults)
{
    size_t index = 0;
    int64_t at_ns;

    for (const json_t *event; (event = record_next(record, "ha.fence", &index)) != NULL;) {
        const char *node = json_text(event, "node", "");
        if (strcmp(json_text(event, "path", ""), "watchdog") != 0 ||
            !json_flag(event, "fenced", false) || !evidence_instant(record, event, &at_ns))
            continue;
        int64_t last_ns = last_fault_ns(faults, node, at_ns);
        for (size_t i = 0; i < faults->count; i++) {
            struct evidence_fault *fault = &faults->items[i];
            if (fault->holds && fault->placed && strcmp(fault->node, node) == 0 &&
                fault->f0_ns <= at_ns && (fault->undone_ns == 0 || fault->undone_ns > last_ns))
                end_by_reset(fault, at_ns);
        }
    }
}

static bool is_cause(const json_t *event)
{
    const char *name = json_text(event, "event", "");

    return strcmp(name, "fault.injected") == 0 || strcmp(name, "switchover") == 0;
}

struct evidence_faults evidence_faults(const struct record *record, struct arena *arena)
{
    struct evidence_faults faults = {0};
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(record->events); i++)
        count += is_cause(json_array_get(record->events, i));
    faults.items = arena_array(arena, count + 1, sizeof *faults.items);
    for (size_t i = 0; i < json_array_size(record->events); i++)
        if (is_cause(json_array_get(record->events, i)))
            read_fault(record, json_array_get(record->events, i), &faults.items[faults.count++]);
    find_resets(record, &faults);
    return faults;
}

const struct evidence_fault *evidence_first_fault(const struct evidence_faults *faults)
{
    const struct evidence_fault *first = NULL;

    for (size_t i = 0; i < faults->count; i++) {
        const struct evidence_fault *fault = &faults->items[i];
        if (fault->placed && (first == NULL || fault->f0_ns < first->f0_ns))
            first = fault;
    }
    return first;
}

/* --- timelines -------------------------------------------------------------------------------- */

/* Up to eight hexadecimal digits; NULL when there is none or more. */
static const char *hex32(const char *text, uint64_t *ret_value)
{
    const char *end = text + strspn(text, "0123456789ABCDEFabcdef");

    if (end == text || end - text > 8)
        return NULL;
    *ret_value = strtoull(text, NULL, 16);
    return end;
}

bool evidence_lsn(const char *text, uint64_t *ret_lsn)
{
    uint64_t high;
    uint64_t low;
    const char *end = text == NULL ? NULL : hex32(text, &high);

    if (end == NULL || *end != '/')
        return false;
    end = hex32(end + 1, &low);
    if (end == NULL || *end != '\0')
        return false;
    *ret_lsn = high << 32 | low;
    return true;
}

struct evidence_history evidence_history(const struct record *record, struct arena *arena)
{
    const json_t *event = record_last(record, "timeline");
    const json_t *list = json_object_get(event, "history");
    struct evidence_history history = {
        .node = json_text(event, "node", NULL),
        .timeline = (uint32_t) json_number(event, "timeline", 0),
    };

    history.known = history.node != NULL && history.timeline > 0;
    history.timelines = arena_array(arena, json_array_size(list) + 1, sizeof(uint32_t));
    history.ends = arena_array(arena, json_array_size(list) + 1, sizeof(uint64_t));
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        if (!evidence_lsn(json_text(item, "lsn", NULL), &history.ends[history.count])) {
            history.known = false;
            continue;
        }
        history.timelines[history.count++] = (uint32_t) json_number(item, "timeline", 0);
    }
    return history;
}

bool evidence_timeline_end(const struct evidence_history *history, uint32_t timeline,
                           uint64_t *ret_lsn)
{
    for (size_t i = 0; i < history->count; i++) {
        if (history->timelines[i] != timeline)
            continue;
        *ret_lsn = history->ends[i];
        return true;
    }
    return false;
}

bool evidence_instant(const struct record *record, const json_t *event, int64_t *ret_ns)
{
    int64_t error_ns;

    return json_is_integer(json_object_get(event, "t")) &&
           record_client_ns(record, NULL, json_number(event, "t", 0), ret_ns, &error_ns, NULL) ==
               STATUS_OK;
}

int64_t evidence_settled(const struct record *record, int64_t to_ns, int64_t most_ms)
{
    const json_t *recovered = record_last(record, "recovered");
    int64_t from_ns = to_ns - most_ms * NS_PER_MS, recovered_ns = 0;
    bool known = recovered != NULL && evidence_instant(record, recovered, &recovered_ns);

    return known && recovered_ns < to_ns && recovered_ns > from_ns ? recovered_ns : from_ns;
}

/* --- topology and scenario -------------------------------------------------------------------- */

static bool is_database(const json_t *node)
{
    const json_t *roles = json_object_get(node, "roles");

    for (size_t i = 0; i < json_array_size(roles); i++) {
        const char *role = json_string_value(json_array_get(roles, i));
        if (role != NULL && strcmp(role, "database") == 0)
            return true;
    }
    return false;
}

const char *const *evidence_database_nodes(const struct record *record, struct arena *arena)
{
    const json_t *topology = json_object_get(record->start, "topology");
    const json_t *nodes = json_object_get(topology, "nodes");
    const char **names = arena_array(arena, json_array_size(nodes) + 1, sizeof *names);
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        const char *name = json_text(node, "name", NULL);
        if (name != NULL && is_database(node))
            names[count++] = name;
    }
    return names;
}

const char *evidence_promise(const struct record *record)
{
    const json_t *topology = json_object_get(record->start, "topology");

    return json_text(json_object_get(topology, "promise"), "durability", "quorum");
}

const char *evidence_endpoint(const struct record *record, struct arena *arena)
{
    const json_t *topology = json_object_get(record->start, "topology");
    const json_t *endpoint = json_object_get(topology, "endpoint");
    const char *address = json_text(endpoint, "address", "");
    long long port = json_number(endpoint, "port", 0);

    if (address[0] == '\0')
        return NULL;
    if (port == 0)
        return address;
    return arena_printf(arena, strchr(address, ':') == NULL ? "%s:%lld" : "[%s]:%lld", address,
                        port);
}

static const char *resolved_expectation(const struct record *record, const char *step,
                                        const char *name)
{
    size_t index = 0;

    for (const json_t *event; (event = record_next(record, "step.start", &index)) != NULL;)
        if (strcmp(json_text(event, "step", ""), step) == 0)
            return json_text(json_object_get(event, "expect"), name, NULL);
    return NULL;
}

const json_t *evidence_step(const struct record *record, const char *step)
{
    const json_t *scenario = json_object_get(record->start, "scenario");
    const json_t *method = json_object_get(scenario, "method");

    for (size_t i = 0; i < json_array_size(method); i++)
        if (strcmp(json_text(json_array_get(method, i), "name", ""), step) == 0)
            return json_array_get(method, i);
    return NULL;
}

const char *evidence_expectation(const struct record *record, const char *step, const char *name)
{
    const char *resolved = resolved_expectation(record, step, name);
    const json_t *value =
        json_object_get(json_object_get(evidence_step(record, step), "expect"), name);

    if (resolved != NULL)
        return resolved;
    if (json_is_boolean(value))
        return json_is_true(value) ? "yes" : "no";
    return json_string_value(value);
}

bool evidence_step_expects(const struct record *record, const char *step, const char *name,
                           const char *value)
{
    const char *expectation = evidence_expectation(record, step, name);

    return expectation != NULL && strcmp(expectation, value) == 0;
}

/* A recorded scenario is a resolved one: "any" stands where nothing was said. */
static bool says(const struct record *record, const char *step, const char *name)
{
    const char *word = evidence_expectation(record, step, name);

    return word != NULL && strcmp(word, "any") != 0;
}

bool evidence_expects(const struct record *record)
{
    const json_t *scenario = json_object_get(record->start, "scenario");
    const json_t *method = json_object_get(scenario, "method");

    for (size_t i = 0; i < json_array_size(method); i++) {
        const char *step = json_text(json_array_get(method, i), "name", "");
        if (says(record, step, "failover") || says(record, step, "writes"))
            return true;
    }
    return false;
}

bool evidence_declares_steady_state(const struct record *record)
{
    const json_t *scenario = json_object_get(record->start, "scenario");

    return json_array_size(json_object_get(scenario, "steady-state")) > 0;
}

/* --- reasons and numbers ---------------------------------------------------------------------- */

enum { TEXT_SIZE = 320 };

/* A text that does not fit ends in "...". */
static void format_text(char text[TEXT_SIZE], const char *format, va_list args)
{
    int needed = vsnprintf(text, TEXT_SIZE, format, args);

    if (needed >= TEXT_SIZE)
        memcpy(text + TEXT_SIZE - 4, "...", 4);
}

void reasons_add(struct reasons *reasons, const char *format, ...)
{
    char text[TEXT_SIZE];
    va_list args;

    va_start(args, format);
    format_text(text, format, args);
    va_end(args);
    if (reasons->count < REASONS_KEPT)
        reasons->texts[reasons->count] = arena_strdup(reasons->arena, text);
    reasons->count++;
}

const char *reasons_text(const struct reasons *reasons)
{
    enum { SHOWN = 3 };
    const char *text = "";

    for (size_t i = 0; i < reasons->count && i < SHOWN; i++)
        text = arena_printf(reasons->arena, "%s%s%s", text, i == 0 ? "" : "; ", reasons->texts[i]);
    if (reasons->count > SHOWN)
        text = arena_printf(reasons->arena, "%s and %zu more", text, reasons->count - SHOWN);
    return text;
}

void evidence_unjudged(struct check_result *result, const char *format, ...)
{
    char text[TEXT_SIZE];
    va_list args;

    va_start(args, format);
    format_text(text, format, args);
    va_end(args);
    if (result->unjudged == NULL)
        result->unjudged = json_array();
    json_array_append_new(result->unjudged, json_string(text));
}

void evidence_warning(struct check_result *result, const char *format, ...)
{
    char text[TEXT_SIZE];
    va_list args;

    va_start(args, format);
    format_text(text, format, args);
    va_end(args);
    if (json_object_get(result->details, "warnings") == NULL)
        evidence_detail(result, "warnings", json_array());
    json_array_append_new(json_object_get(result->details, "warnings"), json_string(text));
}

void evidence_detail(struct check_result *result, const char *name, json_t *value)
{
    if (result->details == NULL)
        result->details = json_object();
    json_object_set_new(result->details, name, value);
}

double evidence_ms(int64_t ns)
{
    return (double) ns / (double) NS_PER_MS;
}

json_t *evidence_json_ms(int64_t ns)
{
    int64_t us = (ns + (ns < 0 ? -500 : 500)) / 1000;

    return json_real((double) us / 1000.0);
}
