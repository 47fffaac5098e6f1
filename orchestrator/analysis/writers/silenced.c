/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/writers/silenced.h"

#include <string.h>
#include <sys/param.h>

#include "faults/fault.h"

/* The earliest time of an event; INT64_MIN when that is unknown. */
static int64_t earliest_ns(const struct record *record, const struct event *event)
{
    int64_t at_ns, error_ns;

    if (record_client_ns(record, NULL, event->t, &at_ns, &error_ns, NULL) != STATUS_OK)
        return INT64_MIN;
    return at_ns - error_ns;
}

/* A later step on a node may start its server, and so may the recovery. */
static int64_t left_alone_until_ns(const struct record *record, const char *node, int64_t from_ns)
{
    RECORD_EVENTS (record, event) {
        bool may_start =
            event->kind == EVENT_phase || (event->kind == EVENT_step_start &&
                                           texts_has(EVENT_AS(event, step_start)->targets, node));
        if (may_start && record_time(record, event).value > from_ns)
            return earliest_ns(record, event);
    }
    return INT64_MAX;
}

/* --- faults ----------------------------------------------------------------------------------- */

static bool switches_off(const struct injected *injected)
{
    const struct fault *fault = fault_find(injected->fault);

    return fault != NULL && fault->executor == EXECUTE_POWER;
}

/* Frozen processes were killed at an unknown time, and a new server may have followed them. */
static bool was_over(const struct record *record, const struct injected *fault)
{
    RECORD_EACH (record, fault_observed, seen)
        if (strcmp(seen->uid, fault->uid) == 0 && values_is_true(seen->effect.numbers, "over"))
            return true;
    return fault->reset;
}

static void add_fault(struct periods *silent, const struct record *record,
                      const struct injected *fault)
{
    bool seen_at_once = fault->first_effect->state == STATE_ACTIVE;
    int64_t from_ns = switches_off(fault) ? fault->f1_ns + fault->error_ns : fault->silenced_ns;

    if (!fault->placed || !fault->holds || !fault->effective || !seen_at_once || from_ns == 0 ||
        was_over(record, fault))
        return;
    int64_t alone_ns = left_alone_until_ns(record, fault->node, from_ns);
    periods_add(silent, from_ns, MIN(alone_ns, fault->held_ns - fault->error_ns));
}

/* --- fencing ---------------------------------------------------------------------------------- */

/* In the recovery, a node is switched on again without an event. */
static bool is_in_method(const struct record *record, const struct event *event)
{
    bool in_method = false;

    RECORD_EACH (record, phase, phase)
        if (phase->head.seq < event->seq)
            in_method = phase->phase == PHASE_METHOD;
    return in_method;
}

/* The undo of a fault that switched the node off switches it on, fenced or not. */
static void add_fence(struct periods *silent, const struct analysis *analysis,
                      const struct event_ha_fence *fence)
{
    int64_t from_ns, error_ns;

    if (record_client_ns(analysis->record, NULL, fence->head.t, &from_ns, &error_ns, NULL) !=
        STATUS_OK)
        return;
    int64_t until_ns = left_alone_until_ns(analysis->record, fence->node, from_ns);
    EACH (fault, analysis->faults)
        if (switches_off(fault) && strcmp(fault->node, fence->node) == 0 &&
            (fault->undone_ns == 0 || fault->undone_ns > from_ns))
            until_ns = MIN(until_ns, fault->held_ns);
    periods_add(silent, from_ns + error_ns, until_ns);
}

/* After any other kind of fencing the node runs on, and its service manager may start a server. */
static bool is_fenced_by_power(const struct event_ha_fence *fence, const char *node)
{
    return fence->fenced && strcmp(fence->path, "power") == 0 && fence->node != NULL &&
           strcmp(fence->node, node) == 0;
}

struct periods silenced_periods(const struct analysis *analysis, const char *node)
{
    struct periods silent = {.arena = analysis->arena};

    EACH (fault, analysis->faults)
        if (strcmp(fault->node, node) == 0)
            add_fault(&silent, analysis->record, fault);
    RECORD_EACH (analysis->record, ha_fence, fence)
        if (is_fenced_by_power(fence, node) && is_in_method(analysis->record, &fence->head))
            add_fence(&silent, analysis, fence);
    return silent;
}
