/* SPDX-License-Identifier: MIT */
#include "orchestrator/result/gameday.h"

#include <string.h>

#include "lib/base/clock.h"
#include "orchestrator/base/words.h"
#include "orchestrator/result/result_parts.h"

enum { AFTERMATH_MS = 60000 }; /* unless the run has recorded its failover limit */

static size_t count_events(const struct record *record, enum event_kind kind)
{
    size_t count = 0;

    for (const struct event *event = record->first[kind]; event != NULL;
         event = event->next_of_kind)
        count++;
    return count;
}

static void list_notes(struct arena *arena, const struct record *record, struct gameday *gameday)
{
    gameday->notes.items =
        arena_array(arena, count_events(record, EVENT_operator_note), sizeof(struct gameday_note));
    RECORD_EACH (record, operator_note, note)
        gameday->notes.items[gameday->notes.count++] =
            (struct gameday_note){note->head.t - record->start->head.t, note->text, note->comment};
}

static void list_decisions(struct arena *arena, const struct record *record,
                           struct gameday *gameday)
{
    gameday->decisions.items = arena_array(arena, count_events(record, EVENT_operator_decision),
                                           sizeof(struct gameday_decision));
    RECORD_EACH (record, operator_decision, made)
        gameday->decisions.items[gameday->decisions.count++] = (struct gameday_decision){
            made->head.t - record->start->head.t, made->waited_ms, made->step, made->decision};
}

/* --- the response to a fault ------------------------------------------------------------------ */

/* From a fault until the operator's next go, on the client node's clock. */
struct window {
    int64_t from_ns, until_ns;
};

static struct window window_of(const struct record *record, const struct injected *fault)
{
    RECORD_EACH (record, operator_decision, made) {
        struct opt_int at = record_time(record, &made->head);

        if (made->decision == DECISION_GO && at.known && at.value > fault->f1_ns)
            return (struct window){fault->f0_ns, at.value};
    }
    return (struct window){fault->f0_ns, INT64_MAX};
}

static struct opt_int time_in(const struct record *record, const struct event *event,
                              struct window window)
{
    struct opt_int at = record_time(record, event);

    if (!at.known || at.value < window.from_ns || at.value > window.until_ns)
        return (struct opt_int){0};
    return (struct opt_int){at.value - window.from_ns, true};
}

static void find_detection(const struct result *result, struct window window,
                           struct gameday_response *response)
{
    const struct record *record = result->analysis->record;
    const struct gameday_note *listed = result->gameday.notes.items;

    RECORD_EACH (record, operator_note, note) {
        if (!note->comment)
            response->detect_ns = time_in(record, &note->head, window);
        if (response->detect_ns.known) {
            response->detection = listed;
            return;
        }
        listed++;
    }
}

int64_t result_aftermath_ns(const struct result *result)
{
    const struct event_limits *limits = RECORD_LAST(result->analysis->record, limits);
    bool plausible = limits != NULL && limits->failover_ms > 0 && limits->failover_ms < INT32_MAX;

    return (plausible ? limits->failover_ms : AFTERMATH_MS) * NS_PER_MS;
}

/* Of the fault, and of those that were decided together with it. */
static int64_t last_fault_end_ns(const struct result *result, struct window window)
{
    int64_t end_ns = window.from_ns;

    EACH (fault, result->faults) {
        int64_t over_ns = !fault->holds           ? fault->f1_ns
                          : fault->undone_ns != 0 ? fault->undone_ns
                                                  : result->start_ns.value + result->duration_ns;

        if (fault->placed && fault->f0_ns < window.until_ns && over_ns > end_ns)
            end_ns = over_ns;
    }
    return end_ns;
}

/* Writes may come and go several times; the last return counts, but not a hiccup much later. */
static void find_recovery(const struct result *result, struct window window,
                          struct gameday_response *response)
{
    const struct availability *writes = &result->figures.availability;
    int64_t latest_ns = last_fault_end_ns(result, window) + result_aftermath_ns(result);
    struct outage_span last = {.end_ns = window.from_ns};

    if (!writes->measured && !result->running)
        return;
    response->recovery = RECOVERY_NO_OUTAGE;
    EACH (outage, writes->outages) {
        if (outage->begin_ns >= window.until_ns || outage->begin_ns > latest_ns ||
            outage->end_ns <= last.end_ns)
            continue;
        last = *outage;
        response->recovery = last.open ? RECOVERY_PENDING : RECOVERY_MEASURED;
    }
    response->recover_ns = (struct opt_int){last.end_ns - window.from_ns, !last.open};
    response->until_undo = last.until_undo;
}

static struct gameday_response response_to(const struct result *result,
                                           const struct injected *fault)
{
    const struct record *record = result->analysis->record;
    const struct event_recovered *recovered = RECORD_LAST(record, recovered);
    struct gameday_response response = {.fault = fault};

    if (!fault->placed)
        return response;
    struct window window = window_of(record, fault);
    find_detection(result, window, &response);
    EACH (alert, result->alerts.responses)
        if (strcmp(alert->fault->step, fault->step) == 0)
            response.alert = alert;
    find_recovery(result, window, &response);
    if (recovered != NULL)
        response.healthy_ns = time_in(record, &recovered->head, window);
    return response;
}

static bool is_first_of_step(const struct injections *faults, const struct injected *fault)
{
    for (const struct injected *other = faults->items; other < fault; other++)
        if (strcmp(other->step, fault->step) == 0)
            return false;
    return true;
}

void result_find_gameday(struct result *result)
{
    const struct record *record = result->analysis->record;
    struct gameday *gameday = &result->gameday;

    gameday->played = record->start->gameday;
    if (!gameday->played)
        return;
    list_notes(result->arena, record, gameday);
    list_decisions(result->arena, record, gameday);
    gameday->responses.items =
        arena_array(result->arena, result->faults.count, sizeof(struct gameday_response));
    EACH (fault, result->faults)
        if (is_first_of_step(&result->faults, fault))
            gameday->responses.items[gameday->responses.count++] = response_to(result, fault);
}

/* --- words ------------------------------------------------------------------------------------ */

static const char *seconds_text(struct arena *arena, int64_t ns)
{
    return arena_printf(arena, "%.1f s", in_ms(ns) / 1000);
}

const char *gameday_detect_text(struct arena *arena, const struct gameday_response *response)
{
    if (!response->fault->placed)
        return "not measured";
    return response->detect_ns.known ? seconds_text(arena, response->detect_ns.value) : "no note";
}

const char *gameday_alert_text(struct arena *arena, const struct gameday_response *response)
{
    if (response->alert == NULL)
        return "not measured";
    return response->alert->outcome == ALERT_FIRED ? seconds_text(arena, response->alert->ns)
                                                   : response->alert->text;
}

const char *gameday_recover_text(struct arena *arena, const struct gameday_response *response)
{
    static const char *const words[] = {[RECOVERY_UNKNOWN] = "not measured",
                                        [RECOVERY_NO_OUTAGE] = "no outage",
                                        [RECOVERY_PENDING] = "not recovered"};

    if (response->until_undo)
        return words_until_undo(arena, in_ms(response->recover_ns.value));
    if (response->recovery == RECOVERY_MEASURED)
        return seconds_text(arena, response->recover_ns.value);
    return words[response->recovery];
}
