/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/injections.h"

#include <string.h>
#include <sys/param.h>

#include "faults/fault.h"

/* --- times ------------------------------------------------------------------------------------ */

static bool convert(const struct record *record, const char *clock, int64_t ns, int64_t *ret_ns,
                    int64_t *ret_error_ns)
{
    return record_client_ns(record, clock, ns, ret_ns, ret_error_ns, NULL) == STATUS_OK;
}

static void place(const struct record *record, struct injected *fault, const char *clock,
                  int64_t f0_ns, int64_t f1_ns)
{
    int64_t error_ns;

    fault->placed = convert(record, clock, f0_ns, &fault->f0_ns, &fault->error_ns) &&
                    convert(record, clock, f1_ns, &fault->f1_ns, &error_ns);
    fault->onset_ns = fault->f0_ns;
}

/* The first sign of a fault that builds up is not yet the effect that it will have. */
static void place_effect(const struct event_fault_injected *event, struct injected *fault)
{
    const struct fault *kind = fault_find(event->fault);
    bool seen = event->f1_ns.known;

    fault->builds_up = kind != NULL && (fault_builds_up(kind) || kind->latent);
    fault->powers_off = kind != NULL && kind->executor == EXECUTE_POWER;
    if (event->onset_ns.known && (!seen || event->onset_ns.value <= event->f1_ns.value))
        fault->onset_ns += MAX(event->onset_ns.value - event->f0_ns, 0);
    fault->effect_ns = seen && !fault->builds_up ? fault->f1_ns : 0;
    if (fault->silenced_ns != 0 && (fault->effect_ns == 0 || fault->silenced_ns < fault->effect_ns))
        fault->effect_ns = fault->silenced_ns;
}

/* On a busy host a fault is gone some time before its undo is confirmed. */
static void find_undo(const struct record *record, struct injected *fault)
{
    const struct fault *kind = fault_find(fault->fault);
    int64_t asked_ns, error_ns;

    if (kind != NULL && kind->undone_last) /* that undo only tidies up, and ends no effect */
        return;
    RECORD_EACH (record, fault_undone, undone)
        if (strcmp(undone->uid, fault->uid) == 0)
            fault->undo = undone;
    if (fault->undo == NULL ||
        !convert(record, fault->undo->clock, fault->undo->undone_ns, &fault->undone_ns, &error_ns))
        return;
    fault->held_ns = fault->undone_ns;
    RECORD_EACH (record, fault_undo, request)
        if (strcmp(request->uid, fault->uid) == 0 &&
            convert(record, NULL, request->head.t, &asked_ns, &error_ns) &&
            asked_ns - error_ns < fault->held_ns)
            fault->held_ns = asked_ns - error_ns;
}

/* --- effects ---------------------------------------------------------------------------------- */

/* Once all that a fault acted on has ended, the last known effect counts. */
static const struct run_effect *last_effect(const struct record *record,
                                            const struct injected *fault)
{
    const struct run_effect *effect = fault->first_effect, *known = effect;

    RECORD_EACH (record, fault_observed, seen) {
        if (strcmp(seen->uid, fault->uid) != 0)
            continue;
        bool over =
            seen->effect.state == STATE_ABSENT && values_is_true(seen->effect.numbers, "over");
        effect = over ? known : &seen->effect;
        if (effect->state != STATE_UNKNOWN)
            known = effect;
    }
    return effect;
}

static void set_effect(struct injected *fault, const struct run_effect *effect)
{
    fault->effect = effect;
    fault->effective = effect->state == STATE_ACTIVE && fault->dissent == NULL;
}

static void read_fault(const struct record *record, const struct event_fault_injected *event,
                       struct injected *fault)
{
    int64_t error_ns;

    *fault = (struct injected){.uid = event->uid,
                               .step = event->step,
                               .fault = event->fault,
                               .node = event->node,
                               .params = event->params,
                               .holds = event->holds,
                               .hold_ms = event->hold_ms,
                               .first_effect = &event->effect,
                               .witness_count = event->witness.count,
                               .witnesses = event->witness.items};
    EACH (witness, event->witness)
        if (witness->state == STATE_ABSENT && fault->dissent == NULL)
            fault->dissent = witness;
    set_effect(fault, last_effect(record, fault));
    place(record, fault, event->clock, event->f0_ns,
          event->f1_ns.known ? event->f1_ns.value : event->f0_ns);
    RECORD_EACH (record, copy_kept, kept) /* the cluster lost that member when it was stopped */
        if (strcmp(kept->uid, fault->uid) == 0)
            place(record, fault, kept->node, kept->f0_ns, kept->f1_ns);
    if (event->silenced_ns.known &&
        convert(record, event->clock, event->silenced_ns.value, &fault->silenced_ns, &error_ns))
        fault->silenced_ns += error_ns;
    place_effect(event, fault);
    find_undo(record, fault);
    RECORD_EACH (record, fault_heartbeats, heartbeats)
        if (strcmp(heartbeats->uid, fault->uid) == 0)
            fault->heartbeats = heartbeats;
}

static void read_switchover(const struct record *record, const struct event_switchover *event,
                            struct injected *fault)
{
    *fault = (struct injected){.uid = event->uid,
                               .step = event->step,
                               .fault = event->fault,
                               .node = event->node,
                               .switchover = true,
                               .unfounded = event->unfounded,
                               .first_effect = &event->effect};
    set_effect(fault, &event->effect);
    place(record, fault, event->clock, event->f0_ns, event->f1_ns);
}

/* A cloud's API may take any time before it acts, so a failover counts from the last commit. */
static void read_action(const struct record *record, const struct event_action *event,
                        struct injected *fault)
{
    *fault = (struct injected){.uid = event->uid,
                               .step = event->step,
                               .fault = event->fault,
                               .node = event->node,
                               .action = true,
                               .builds_up = true,
                               .first_effect = &event->effect};
    set_effect(fault, &event->effect);
    place(record, fault, event->clock, event->f0_ns, event->f1_ns);
}

/* --- watchdog resets -------------------------------------------------------------------------- */

/* The start of the last fault on a node before an instant; INT64_MIN without one. */
static int64_t last_fault_ns(const struct injections *faults, const char *node, int64_t at_ns)
{
    int64_t last_ns = INT64_MIN;

    for (size_t i = 0; i < faults->count; i++) {
        const struct injected *fault = &faults->items[i];
        if (fault->placed && strcmp(fault->node, node) == 0 && fault->f0_ns <= at_ns &&
            fault->f0_ns > last_ns)
            last_ns = fault->f0_ns;
    }
    return last_ns;
}

/* A fault that was active when it was injected needs no later observation if a reset ended it. */
static void end_by_reset(struct injected *fault, int64_t reset_ns)
{
    fault->reset = true;
    if (fault->held_ns > reset_ns)
        fault->held_ns = reset_ns;
    if (fault->first_effect->state == STATE_ACTIVE)
        set_effect(fault, fault->first_effect);
}

/*
 * A reset may be noticed only after the undo, so it belongs to the faults that were active on the
 * node when the last one before it began.
 */
static void find_resets(const struct record *record, struct injections *faults)
{
    RECORD_EACH (record, ha_fence, fence) {
        struct opt_int at = record_time(record, &fence->head);

        if (strcmp(fence->path, "watchdog") != 0 || !fence->fenced || fence->node == NULL ||
            !at.known)
            continue;
        int64_t last_ns = last_fault_ns(faults, fence->node, at.value);
        EACH (fault, *faults)
            if (fault->holds && fault->placed && strcmp(fault->node, fence->node) == 0 &&
                fault->f0_ns <= at.value && (fault->undone_ns == 0 || fault->undone_ns > last_ns))
                end_by_reset(fault, at.value);
    }
}

static void find_flaps(const struct record *record, struct injections *faults)
{
    EACH (step, record->scenario->method) {
        int64_t since_ns = 0;

        for (size_t i = 0; step->flap != NULL && i < faults->count; i++) {
            struct injected *fault = &faults->items[i];

            if (fault->placed && strcmp(fault->step, step->name) == 0)
                fault->flaps_since_ns = since_ns = since_ns != 0 ? since_ns : fault->f0_ns;
        }
    }
}

int64_t injected_since_ns(const struct injected *fault)
{
    return fault->flaps_since_ns != 0 ? fault->flaps_since_ns : fault->f0_ns;
}

/* --- all of them ------------------------------------------------------------------------------ */

struct injections injections_find(const struct record *record, struct arena *arena)
{
    struct injections faults = {0};
    size_t count = 0;

    RECORD_EVENTS (record, event)
        count += event->kind == EVENT_fault_injected || event->kind == EVENT_switchover ||
                 event->kind == EVENT_action;
    faults.items = arena_array(arena, count + 1, sizeof *faults.items);
    RECORD_EVENTS (record, event) {
        if (event->kind == EVENT_fault_injected)
            read_fault(record, EVENT_AS(event, fault_injected), &faults.items[faults.count++]);
        else if (event->kind == EVENT_action)
            read_action(record, EVENT_AS(event, action), &faults.items[faults.count++]);
        else if (event->kind == EVENT_switchover)
            read_switchover(record, EVENT_AS(event, switchover), &faults.items[faults.count++]);
    }
    find_resets(record, &faults);
    find_flaps(record, &faults);
    return faults;
}

const struct injected *injections_first(const struct injections *faults)
{
    const struct injected *first = NULL;

    for (size_t i = 0; i < faults->count; i++) {
        const struct injected *fault = &faults->items[i];
        if (fault->placed && (first == NULL || fault->f0_ns < first->f0_ns))
            first = fault;
    }
    return first;
}
