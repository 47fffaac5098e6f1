/* SPDX-License-Identifier: MIT */
/*
 * A game day that skipped a step, or waited for long, was not the scenario as it is written. A
 * check that may have failed for that reason is inconclusive. Lost data is never excused.
 */
#include "lib/base/clock.h"
#include "orchestrator/result/result_parts.h"

enum { SHORT_MS = 1000, LONG_WAIT_MS = 60000 };

static const char *find_skip(const struct result *result)
{
    RECORD_EACH (result->analysis->record, operator_decision, made)
        if (made->decision == DECISION_SKIP && made->step != NULL)
            return arena_printf(result->arena, "the operator skipped step %s", made->step);
    return NULL;
}

static bool is_between_steps(const struct record *record,
                             const struct event_operator_decision *made)
{
    const struct event *first = record->first[EVENT_step_start];

    return made->decision == DECISION_GO && first != NULL && first->seq < made->head.seq;
}

/* What ended it may have come only after the go; or it came too late to be a fault's effect. */
static bool belongs_to_wait(const struct result *result, const struct outage_span *outage,
                            int64_t from_ns, int64_t until_ns)
{
    const int64_t short_ns = SHORT_MS * NS_PER_MS;

    if (until_ns - from_ns < short_ns || outage->begin_ns > until_ns - short_ns)
        return false;
    return outage->end_ns > until_ns || (outage->end_ns - outage->begin_ns > short_ns &&
                                         outage->begin_ns > from_ns + result_aftermath_ns(result));
}

static const char *find_wait_in_outage(const struct result *result)
{
    const struct record *record = result->analysis->record;

    RECORD_EACH (record, operator_decision, made) {
        struct opt_int at = record_time(record, &made->head);

        if (!is_between_steps(record, made) || !at.known || made->waited_ms < 0 ||
            made->waited_ms > INT32_MAX)
            continue;
        EACH (outage, result->figures.availability.outages)
            if (belongs_to_wait(result, outage, at.value - made->waited_ms * NS_PER_MS, at.value))
                return "the game day waited for the operator while writes were unavailable";
    }
    return NULL;
}

static const char *find_long_wait(const struct result *result)
{
    const struct record *record = result->analysis->record;
    double waited_ms = 0;

    RECORD_EACH (record, operator_decision, made)
        waited_ms += (double) made->waited_ms;
    if (waited_ms < LONG_WAIT_MS)
        return NULL;
    return arena_printf(result->arena,
                        "the workload ran for %.0f s longer while the game day waited",
                        waited_ms / 1000);
}

const char *result_operator_excuse(const struct result *result, const struct result_check *slot)
{
    const char *excuse = slot->check->guards_data ? NULL : find_skip(result);

    if (excuse == NULL && slot->check->judges_outages)
        excuse = find_wait_in_outage(result);
    if (excuse == NULL && slot->result.of_growth)
        excuse = find_long_wait(result);
    return excuse;
}
