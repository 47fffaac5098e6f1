/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/alerts.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/analysis.h"

enum { TOGETHER_MS = 5000 }; /* faults that follow each other more closely share their alerts */

static void list_alerts(const struct record *record, int64_t first_fault_ns,
                        struct alerts_seen *seen)
{
    ROOM_LIST(struct alert) list = {0};
    OWNED_JSON json_t *old_rules = json_object();

    RECORD_EACH (record, alert, event) {
        struct opt_int at = record_time(record, &event->head);
        int64_t at_ns = at.value - event->ago_ms * NS_PER_MS;
        struct alert begun = {.name = event->name,
                              .labels = event->labels,
                              .begun_ns = at_ns,
                              .before = event->before || at_ns < first_fault_ns};

        if (at.known && (size_t) event->id == list.count) {
            if (begun.before)
                json_object_set_new_nocheck(old_rules, event->name, json_true());
            ROOM_APPEND(list, record->arena, begun);
        }
        if (!at.known || event->id < 0 || (size_t) event->id >= list.count)
            continue;
        if (event->state == ALERT_FIRING)
            list.items[event->id].fired_ns = at_ns;
        if (event->state == ALERT_ENDED)
            list.items[event->id].ended_ns = at_ns;
    }
    EACH (alert, list) {
        alert->of_old_rule = values_has((struct values){old_rules}, alert->name);
        alert->must_end = !alert->of_old_rule;
        EACH (step, record->scenario->method)
            alert->must_end |= !alert->before && step->expect.alert != NULL &&
                               strcmp(step->expect.alert, alert->name) == 0;
    }
    seen->list.count = list.count;
    seen->list.items = list.items;
}

static void list_silences(const struct record *record, struct alerts_seen *seen)
{
    RECORD_EACH (record, alerts_silence, event) {
        const struct event *next = event->head.next_of_kind;

        if (!event->over)
            periods_add(&seen->silences,
                        record_time(record, &event->head).value - event->ago_ms * NS_PER_MS,
                        next != NULL ? record_time(record, next).value : INT64_MAX / 2);
    }
}

static const char *response_text(struct arena *arena, const struct alert_response *response)
{
    switch (response->outcome) {
    case ALERT_FIRED:
        return arena_printf(arena, "%s fired after %.1f s", response->alert->name,
                            in_ms(response->ns) / 1000);
    case ALERT_WAS_PENDING:
        return arena_printf(arena, "the fault ended while the alert was pending (%s)",
                            response->alert->name);
    case ALERT_UNKNOWN:
        return "unknown, since Prometheus did not answer";
    default:
        return "no alert";
    }
}

/* The fault does not explain an alert of a rule that was active without it. */
static bool was_active(const struct alerts_seen *seen, const struct alert *alert, int64_t at_ns)
{
    if (alert->of_old_rule)
        return true;
    EACH (other, seen->list)
        if (other->begun_ns < at_ns && (other->ended_ns == 0 || other->ended_ns > at_ns) &&
            strcmp(other->name, alert->name) == 0)
            return true;
    return false;
}

struct alert_response alerts_response(const struct alerts_seen *seen, const struct injected *fault,
                                      const char *name, int64_t until_ns)
{
    struct alert_response response = {.fault = fault};
    const struct alert *unexplained = NULL;

    EACH (alert, seen->list) {
        if (strcmp(name, ANY_ALERT) == 0 && alert->begun_ns < fault->f0_ns &&
            alert->fired_ns >= fault->f0_ns && alert->fired_ns < until_ns)
            unexplained = alert; /* it was pending already */
        if (alert->before || alert->begun_ns < fault->f0_ns || alert->begun_ns >= until_ns ||
            (strcmp(name, ANY_ALERT) != 0 && strcmp(name, alert->name) != 0))
            continue;
        if (strcmp(name, ANY_ALERT) == 0 && was_active(seen, alert, fault->f0_ns))
            unexplained = alert->fired_ns != 0 ? alert : unexplained;
        else if (alert->fired_ns != 0 &&
                 (response.outcome != ALERT_FIRED || alert->fired_ns < response.alert->fired_ns))
            response = (struct alert_response){.fault = fault,
                                               .outcome = ALERT_FIRED,
                                               .alert = alert,
                                               .ns = alert->fired_ns - fault->f0_ns};
        else if (response.outcome == ALERT_NONE &&
                 (alert->ended_ns == 0 || alert->ended_ns >= fault->held_ns))
            response = (struct alert_response){
                .fault = fault, .outcome = ALERT_WAS_PENDING, .alert = alert};
    }
    if (periods_within_ns(&seen->silences, fault->f0_ns,
                          response.outcome == ALERT_FIRED ? response.alert->fired_ns + 1
                                                          : until_ns) > 0)
        response = (struct alert_response){.fault = fault, .outcome = ALERT_UNKNOWN};
    response.unexplained = unexplained;
    response.text = response_text(seen->silences.arena, &response);
    return response;
}

int64_t alerts_next_fault_ns(const struct injections *faults, const struct injected *fault)
{
    int64_t over_ns = MAX(fault->f0_ns + TOGETHER_MS * NS_PER_MS, fault->held_ns),
            next_ns = INT64_MAX / 2;

    EACH (other, *faults)
        if (other->placed && other->f0_ns > over_ns && strcmp(other->step, fault->step) != 0)
            next_ns = MIN(next_ns, other->f0_ns);
    return next_ns;
}

static bool is_first_of_step(const struct injections *faults, const struct injected *fault)
{
    EACH (other, *faults)
        if (other->placed && strcmp(other->step, fault->step) == 0 &&
            (other->f0_ns < fault->f0_ns || (other->f0_ns == fault->f0_ns && other < fault)))
            return false;
    return fault->placed;
}

struct alerts_seen alerts_find(const struct record *record, const struct injections *faults,
                               bool running)
{
    const struct injected *first = injections_first(faults);
    struct alerts_seen seen = {.watch = RECORD_FIRST(record, alerts_begin),
                               .silences.arena = record->arena};

    if (seen.watch == NULL)
        return seen;
    list_alerts(record, first != NULL ? first->f0_ns : INT64_MIN, &seen);
    list_silences(record, &seen);
    RECORD_EACH (record, alerts_end, end)
        seen.until_ns = record_time(record, &end->head).value - end->ago_ms * NS_PER_MS;
    EACH (fault, *faults) {
        if (!is_first_of_step(faults, fault))
            continue;
        struct alert_response response =
            alerts_response(&seen, fault, ANY_ALERT, alerts_next_fault_ns(faults, fault));
        if (running && response.outcome == ALERT_WAS_PENDING && response.alert->ended_ns == 0)
            response.text = arena_printf(record->arena, "%s is pending", response.alert->name);
        LIST_ADD(record->arena, seen.responses, fault, response.outcome, response.alert,
                 response.ns, response.text, response.unexplained);
    }
    return seen;
}

const char *alerts_names(const struct alerts_seen *seen, bool (*counts)(const struct alert *alert))
{
    enum { NAMES_MAX = 10 };
    const char *names[NAMES_MAX], *text = NULL;
    size_t count = 0;

    EACH (alert, seen->list) {
        bool is_new = counts(alert);

        for (size_t i = 0; is_new && i < count; i++)
            is_new = strcmp(names[i], alert->name) != 0;
        if (is_new && count == NAMES_MAX)
            return arena_printf(seen->silences.arena, "%s and more", text);
        if (!is_new)
            continue;
        names[count++] = alert->name;
        text = text == NULL ? alert->name
                            : arena_printf(seen->silences.arena, "%s, %s", text, alert->name);
    }
    return text;
}
