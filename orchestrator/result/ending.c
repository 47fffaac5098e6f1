/* SPDX-License-Identifier: MIT */
/* How a run ended, and which of its failures do not come from an early end. */
#include <string.h>

#include "orchestrator/result/result_parts.h"

static const struct event *first_interruption(const struct record *record)
{
    const struct event_run_interrupted *signal = RECORD_FIRST(record, run_interrupted);
    const struct event_node_halted *halt = RECORD_FIRST(record, node_halted);

    if (halt != NULL && (signal == NULL || halt->head.seq < signal->head.seq))
        return &halt->head;
    return signal != NULL ? &signal->head : NULL;
}

static enum run_phase phase_at(const struct record *record, const struct event *event)
{
    enum run_phase found = PHASE_PREFLIGHT;

    RECORD_EACH (record, phase, phase)
        if (phase->head.seq <= event->seq)
            found = phase->phase;
    return found;
}

/*
 * The last event up to which an aborted run went as planned. `ordeal recover` records a death long
 * after it. An error has no event, but the recovery follows it at once.
 */
static const struct event *last_as_planned(const struct record *record)
{
    const struct event *last = NULL;

    RECORD_EVENTS (record, event) {
        if (event->kind == EVENT_run_interrupted && EVENT_AS(event, run_interrupted)->died)
            break;
        if (event->kind == EVENT_phase && EVENT_AS(event, phase)->phase >= PHASE_RECOVERY &&
            first_interruption(record) == NULL)
            break;
        last = event;
        if (event == first_interruption(record) || event->kind == EVENT_stop_condition)
            break;
    }
    return last;
}

/* The cluster had recovered and the load had ended, so that only evidence was still to fetch. */
static bool had_settled(const struct record *record, const struct event *by)
{
    const struct event_recovered *recovered = RECORD_LAST(record, recovered);
    const struct event_load_end *load = RECORD_LAST(record, load_end);

    return recovered != NULL && recovered->head.seq <= by->seq && load != NULL &&
           load->head.seq <= by->seq;
}

/*
 * An early end loses no data, and explains no failure that was certain before it. It does cut an
 * outage or a recovery short, and without an orchestrator the built-in failover does not go on.
 */
static bool failure_stands(const struct result_check *slot, const struct record *record)
{
    const struct event_run_end *end = RECORD_LAST(record, run_end);

    if (slot->check->guards_data || (end != NULL && end->outcome == OUTCOME_COMPLETED))
        return true;
    const struct event *last = last_as_planned(record);
    if (last == NULL)
        return false;
    enum run_phase phase = phase_at(record, last);
    struct opt_int until = record_time(record, last);
    if (phase == PHASE_CHECKS || (phase == PHASE_RECOVERY && had_settled(record, last)))
        return true;
    if (phase == PHASE_RECOVERY && slot->check->judges_expectations &&
        last == first_interruption(record))
        return true;
    return slot->result.failed_ns != 0 && until.known && slot->result.failed_ns <= until.value;
}

enum verdict result_check_verdict(const struct result *result, const struct result_check *slot)
{
    return result->verdict == RUN_ABORTED && slot->check->judges_expectations && slot->cut_short
               ? VERDICT_INCONCLUSIVE
               : slot->result.verdict;
}

/* A stop condition on anything but the writes says nothing of the cluster. */
static const char *find_failure(const struct result *result)
{
    const struct event_stop_condition *stop =
        RECORD_FIRST(result->analysis->record, stop_condition);

    if (result->verdict == RUN_FAIL && result->deciding != NULL)
        return result->reason;
    EACH (slot, result->checks)
        if (slot->counts && slot->result.verdict == VERDICT_FAIL && !slot->cut_short)
            return arena_printf(result->arena, "%s: %s", slot->check->name, slot->result.text);
    return stop != NULL && strncmp(stop->probe, "writes.", strlen("writes.")) == 0 ? stop->text
                                                                                   : NULL;
}

static bool lacks_step(const struct result *result)
{
    const struct record *record = result->analysis->record;

    RECORD_EACH (record, step_skipped, step)
        if (!step->optional || result->faults.count == 0)
            return result->verdict == RUN_INCONCLUSIVE;
    return false;
}

void result_find_ending(struct result *result)
{
    const struct record *record = result->analysis->record;
    const struct event_run_end *end = RECORD_LAST(record, run_end);
    bool completed = end != NULL && end->outcome == OUTCOME_COMPLETED;

    EACH (slot, result->checks)
        slot->cut_short = slot->result.verdict == VERDICT_FAIL && !failure_stands(slot, record);
    result->ending = (struct result_ending){
        .recorded = record->complete,
        .unsupported = (end != NULL && end->unsupported) || lacks_step(result),
        .interrupted = !completed && first_interruption(record) != NULL,
        .failure = find_failure(result)};
}
