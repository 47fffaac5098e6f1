/* SPDX-License-Identifier: MIT */
/* The events of a run that belong on its timeline, each with one line of text. */
#include <inttypes.h>

#include "orchestrator/result/result_parts.h"

const char *result_member_text(struct arena *arena, const struct event_member *member)
{
    if (member->role == MEMBER_DOWN && member->symptom != NULL)
        return member->symptom;
    if (member->role == MEMBER_DOWN || member->role == MEMBER_UNKNOWN || member->timeline == 0)
        return member_role_words[member->role];
    return arena_printf(arena, "%s on timeline %" PRId64 "%s%s", member_role_words[member->role],
                        member->timeline, member->streaming ? ", streaming" : "",
                        member->sync ? ", synchronous" : "");
}

static const char *decision_text(struct arena *arena, const struct event_operator_decision *made)
{
    const char *word = decision_words[made->decision];

    return made->step == NULL ? word : arena_printf(arena, "step %s: %s", made->step, word);
}

/* NULL for an event that is only evidence. */
static const char *text_of(const struct result *result, const struct event *event)
{
    struct arena *arena = result->arena;
    const void *any = event;

    switch (event->kind) {
    case EVENT_phase:
        return run_phase_words[((const struct event_phase *) any)->phase];
    case EVENT_step_start:
        return ((const struct event_step_start *) any)->step;
    case EVENT_step_end:
        return ((const struct event_step_end *) any)->step;
    case EVENT_step_skipped:
        return ((const struct event_step_skipped *) any)->reason;
    case EVENT_fault_injected:
        return ((const struct event_fault_injected *) any)->fault;
    case EVENT_fault_undone:
        return ((const struct event_fault_undone *) any)->fault;
    case EVENT_fault_failed:
        return ((const struct event_fault_failed *) any)->error.message;
    case EVENT_action:
        return ((const struct event_action *) any)->effect.text;
    case EVENT_switchover:
        return ((const struct event_switchover *) any)->effect.text;
    case EVENT_member:
        return result_member_text(arena, any);
    case EVENT_operator_decision:
        return decision_text(arena, any);
    case EVENT_alert:
        return arena_printf(arena, "%s{%s} %s", EVENT_AS(event, alert)->name,
                            EVENT_AS(event, alert)->labels,
                            alert_state_words[EVENT_AS(event, alert)->state]);
    case EVENT_recovered:
        return result->run->topology.connection != NULL ? "the endpoint accepts writes"
                                                        : "all members have recovered";
    case EVENT_run_end:
        return run_outcome_words[((const struct event_run_end *) any)->outcome];
    default:
        return event->text;
    }
}

void result_list_events(struct result *result)
{
    const struct record *record = result->analysis->record;
    size_t most = 0;

    RECORD_EVENTS (record, event)
        most += event->kind != EVENT_clock;
    result->events.items = arena_array(result->arena, most, sizeof *result->events.items);
    RECORD_EVENTS (record, event) {
        const char *text = text_of(result, event);
        int64_t since_start_ns = event->t - record->start->head.t;

        if (since_start_ns > result->duration_ns)
            result->duration_ns = since_start_ns;
        if (text != NULL)
            result->events.items[result->events.count++] = (struct result_event){
                since_start_ns, event_types[event->kind].name, event->node, text};
    }
}
