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
        if (phase->head.seq < event->seq)
            found = phase->phase;
    return found;
}

/*
 * An interruption loses no data. It does cut an outage or a recovery short, and without an
 * orchestrator the built-in failover does not go on.
 */
static bool survives_interruption(const struct check *check, const struct record *record,
                                  const struct event *interruption)
{
    const struct event_run_interrupted *signal = EVENT_AS(interruption, run_interrupted);
    enum run_phase phase = phase_at(record, interruption);
    bool died = signal != NULL && signal->died;

    return phase == PHASE_CHECKS ||
           (phase == PHASE_RECOVERY && check->judges_expectations && !died);
}

static bool failure_stands(const struct check *check, const struct record *record)
{
    const struct event_run_end *end = RECORD_LAST(record, run_end);
    const struct event *interruption = first_interruption(record);

    if (check->guards_data || (end != NULL && end->outcome == OUTCOME_COMPLETED))
        return true;
    return interruption != NULL && survives_interruption(check, record, interruption);
}

enum verdict result_check_verdict(const struct result *result, const struct result_check *slot)
{
    bool cut_short = result->verdict == RUN_ABORTED && slot->check->judges_expectations;

    return cut_short && slot->result.verdict == VERDICT_FAIL ? VERDICT_INCONCLUSIVE
                                                             : slot->result.verdict;
}

/* A stop condition on anything but the writes says nothing of the cluster. */
static const char *find_failure(const struct result *result)
{
    const struct record *record = result->analysis->record;
    const struct event_stop_condition *stop = RECORD_FIRST(record, stop_condition);

    if (result->verdict == RUN_FAIL && result->deciding != NULL)
        return result->reason;
    EACH (slot, result->checks)
        if (slot->counts && slot->result.verdict == VERDICT_FAIL &&
            failure_stands(slot->check, record))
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

    result->ending = (struct result_ending){
        .recorded = record->complete,
        .unsupported = (end != NULL && end->unsupported) || lacks_step(result),
        .interrupted = !completed && first_interruption(record) != NULL,
        .failure = find_failure(result)};
}
