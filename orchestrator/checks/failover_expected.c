/* SPDX-License-Identifier: MIT */
/*
 * Did a failover happen when, and only when, the scenario expects one?
 *
 * Faults of one step, or within one outage, share a failover. One without a fault since the
 * previous failover always fails the check. A new timeline on the same node is a restart in place,
 * which neither satisfies `failover: yes` nor violates `failover: no`. A switchover counts like a
 * one-shot fault, and a refused one never passes.
 */
#include <string.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/logs/crash_cause.h"
#include "orchestrator/analysis/outage/endpoint_cause.h"
#include "orchestrator/checks/failover.h"

size_t failover_unplaced_faults(const struct failover *f)
{
    size_t count = 0;

    for (size_t i = 0; i < f->faults->count; i++)
        count += !f->faults->items[i].placed;
    return count;
}

static const char *unchanged_text(const struct failover *f, const struct injected *fault)
{
    for (size_t i = 0; i < f->incidents.count; i++) {
        const struct incident *item = &f->incidents.items[i];
        if (item->restart && item->gap.end_ns > fault->f0_ns)
            return arena_printf(f->arena, "%s restarted in place, timeline %u to %u", item->primary,
                                item->gap.from, item->gap.to);
    }
    return arena_printf(f->arena, "%s still %u", f->history->word,
                        f->outage->acks[f->outage->count - 1].timeline);
}

static bool is_refused_switchover(const struct injected *fault)
{
    return fault->switchover && fault->effect->state == STATE_ABSENT;
}

/* Without the final history, only ledgers that cover the time allowed show that none happened. */
static bool failover_ruled_out(const struct failover *f, const struct injected *fault)
{
    if (f->history->known)
        return true;
    return f->outage->unreadable == NULL &&
           (RECORD_LAST(f->record, load_end) != NULL ||
            (f->max_ns != 0 && f->outage->work_until_ns > fault->f0_ns + f->max_ns));
}

static void judge_missing_failover(struct failover *f, const struct injected *fault)
{
    if (!failover_ruled_out(f, fault))
        reasons_add(&f->unproven, "the record is incomplete, and shows no failover after %s",
                    fault->step);
    else if (fault->reset)
        reasons_add(&f->unproven,
                    "the watchdog's reset ended %s, and %s was back before a standby was promoted",
                    fault->step, fault->node);
    else if (fault->action && !f->history->by_server &&
             f->history->timeline == f->incidents.old_timeline)
        reasons_add(&f->unproven, "no standby was promoted after %s", fault->fault);
    else if (fault->action)
        reasons_add(&f->unproven, "no other server accepted writes after %s", fault->fault);
    else
        reasons_add(fault->effective ? &f->wrong : &f->unproven,
                    "the expected failover did not happen after %s%s (%s)", fault->step,
                    fault->effective ? "" : ", which was not seen to take effect",
                    unchanged_text(f, fault));
}

/* A failover by disk may keep address and timeline; one between members changes the address. */
static void judge_restart(struct failover *f, const struct injected *fault)
{
    bool moved = false, unpromoted = false;

    EACH (item, f->incidents) {
        if (!incident_follows(item, fault))
            continue;
        struct server_change change = history_change(f->record, item->gap.from, item->gap.to);
        if (change.kind == SERVER_PROMOTED || change.kind == SERVER_OTHER_CLUSTER ||
            (change.moves_disk && !change.same_address))
            return;
        moved |= !change.same_address;
        unpromoted |=
            change.had_standbys && history_is_restart(f->record, item->gap.from, item->gap.to);
    }
    if (unpromoted)
        reasons_add(&f->unproven,
                    "no standby was promoted after step %s: the primary only restarted (if this "
                    "service fails over by moving its disk, give --moves-disk)",
                    fault->step);
    else if (!moved && f->record->topology->connection->members.count > 1)
        reasons_add(&f->unproven, "the primary only restarted after step %s", fault->step);
    else
        check_warning(f->result, "step %s may only have restarted the server", fault->step);
}

/* A fault that is held until the failover, beside others, is there to force one. */
static bool needs_failover(const struct failover *f, const struct injected *fault)
{
    enum expect_failover expected = step_expects(f->record, fault->step).failover;

    return expected == FAILOVER_YES ||
           (expected == FAILOVER_ANY && fault->reset && f->faults->count > 1 &&
            f->failover == NULL && step_ends(f->record, fault->step)->awaits_failover);
}

static void judge_missing_failovers(struct failover *f)
{
    for (size_t i = 0; i < f->faults->count; i++) {
        const struct injected *fault = &f->faults->items[i];
        if (!fault->placed || !needs_failover(f, fault))
            continue;
        if (fault->unfounded && !incidents_followed(&f->incidents, fault))
            reasons_add(&f->wrong,
                        "the switchover of step %s was refused although its candidate was healthy "
                        "and synchronous: %s",
                        fault->step, fault->effect->text);
        else if (is_refused_switchover(fault))
            reasons_add(&f->unproven, "the switchover of step %s was refused: %s", fault->step,
                        fault->effect->text);
        else if (!incidents_followed(&f->incidents, fault))
            judge_missing_failover(f, fault);
        else if (f->history->by_server)
            judge_restart(f, fault);
    }
}

/* May a fault have begun before this failover, when it was placed behind it? */
static bool clocks_may_explain(const struct failover *f, const struct incident *incident)
{
    for (size_t i = 0; i < f->faults->count; i++) {
        const struct injected *fault = &f->faults->items[i];
        if (fault->f0_ns > incident->gap.end_ns &&
            fault->f0_ns - fault->error_ns <= incident->gap.end_ns)
            return true;
    }
    return false;
}

/* It was sent and never recorded as injected: it may have taken effect all the same. */
/* Was a fault requested by then whose outcome is unknown? */
static bool has_unknown_fault_by(const struct failover *f, int64_t ns)
{
    RECORD_EACH (f->record, fault_inject, sent) {
        struct opt_int at = record_time(f->record, &sent->head);
        bool known = false;

        EACH (fault, *f->faults)
            known = known || strcmp(fault->uid, sent->uid) == 0;
        if (!known && (!at.known || at.value - NS_PER_SECOND <= ns))
            return true;
    }
    return false;
}

bool failover_has_fault_of_unknown_effect(const struct failover *f)
{
    return has_unknown_fault_by(f, INT64_MAX);
}

static void judge_spontaneous(struct failover *f, const struct incident *incident)
{
    if (f->history->by_server) /* Ordeal does not have this server to itself */
        return;
    if (clocks_may_explain(f, incident))
        reasons_add(&f->doubtful,
                    "the clocks are too imprecise to tell whether a fault preceded the "
                    "failover (timeline %u to %u)",
                    incident->gap.from, incident->gap.to);
    else if (has_unknown_fault_by(f, incident->gap.end_ns))
        reasons_add(&f->doubtful,
                    "a fault with an unknown outcome may have caused the failover "
                    "(timeline %u to %u)",
                    incident->gap.from, incident->gap.to);
    else
        reasons_add(&f->wrong, "a failover happened that no fault explains (timeline %u to %u)",
                    incident->gap.from, incident->gap.to);
}

/* The old primary answered until the load ended, so that clients of the endpoint saw no gap. */
static void judge_unused_primary(struct failover *f, const struct incident *incident)
{
    struct period since = {incident->fault->f0_ns, incident->gap.end_ns};
    struct endpoint_cause cause =
        endpoint_cause_find(f->record, &f->incidents.primaries, since.from_ns, since.until_ns);

    if (cause.text == NULL)
        reasons_add(&f->doubtful, "no write was acknowledged on %s %u", f->history->word,
                    incident->gap.to);
    else
        reasons_add(failover_endpoint_failed(f, cause.ns, since) ? &f->wrong : &f->doubtful, "%s",
                    cause.text);
}

static void judge_unwanted_failover(struct failover *f, const struct incident *incident)
{
    size_t before = f->wrong.count;

    if (incident->fault != NULL &&
        step_expects(f->record, incident->fault->step).failover == FAILOVER_NO)
        reasons_add(&f->wrong, "an unexpected %s happened (%s %u to %u)",
                    history_is_restart(f->record, incident->gap.from, incident->gap.to)
                        ? "restart"
                        : "failover",
                    f->history->word, incident->gap.from, incident->gap.to);
    else if (incident->fault == NULL || incident->again)
        judge_spontaneous(f, incident);
    else if (!incident->gap.ended && !incident->gap.open) /* one that is open has a length */
        judge_unused_primary(f, incident);
    if (f->wrong.count > before)
        check_failed_by(f->result, incident->gap.end_ns);
}

/* False when a timeline began that may or may not have been a failover. */
static bool primaries_known(struct failover *f)
{
    for (size_t i = 0; i < f->incidents.count; i++) {
        const struct incident *item = &f->incidents.items[i];
        if (item->gap.to <= item->gap.from || item->failover || item->restart)
            continue;
        reasons_add(&f->doubtful, "the primary of %s %u was not recorded", f->history->word,
                    item->old_primary == NULL ? item->gap.from : item->gap.to);
        return false;
    }
    return true;
}

void failover_judge_expected(struct failover *f)
{
    if (f->outage->branches_unknown)
        reasons_add(&f->doubtful, "the timeline history of the final primary was not recorded");
    if (f->incidents.old_timeline == 0 && f->faults->count > 0) {
        reasons_add(&f->doubtful, "no write was acknowledged before the fault");
        return;
    }
    if (primaries_known(f))
        judge_missing_failovers(f);
    if (failover_unplaced_faults(f) > 0) /* any failover may be that of such a fault */
        return;
    for (size_t i = 0; i < f->incidents.count; i++)
        if (f->incidents.items[i].failover)
            judge_unwanted_failover(f, &f->incidents.items[i]);
}

static bool forbids_restarts(const struct record *record)
{
    EACH (step, record->scenario->method)
        if (step->expect.restart == RESTART_NO)
            return true;
    return false;
}

/* If all its processes are killed at once, none reports a crash; only its start time changes. */
static void judge_silent_restart(struct failover *f)
{
    const struct event_member *first = NULL;
    int64_t until_ns = INT64_MAX;

    EACH (fault, *f->faults)
        if (step_expects(f->record, fault->step).restart != RESTART_NO && fault->f0_ns < until_ns)
            until_ns = fault->f0_ns;
    RECORD_EACH (f->record, member, member) {
        if (member->role != MEMBER_PRIMARY || member->started == NULL ||
            record_time(f->record, &member->head).value >= until_ns ||
            has_unknown_fault_by(f, record_time(f->record, &member->head).value))
            continue;
        if (first == NULL ||
            record_time(f->record, &member->head).value < injections_first(f->faults)->f0_ns)
            first = member;
        if (strcmp(member->node, first->node) == 0 &&
            strcmp(member->started, first->started) != 0) {
            reasons_add(&f->wrong, "the primary %s restarted under %s", member->node,
                        injections_first(f->faults)->fault);
            check_failed_by(f->result, record_time(f->record, &member->head).value);
            return;
        }
    }
}

void failover_judge_crashes(struct failover *f, struct analysis *analysis)
{
    if (!forbids_restarts(f->record) || failover_unplaced_faults(f) > 0)
        return;
    const struct crashes crashes = crashes_find(analysis);
    if (crashes.count == 0 && f->faults->count > 0 && !f->history->by_server)
        judge_silent_restart(f);
    EACH (crash, crashes) {
        const struct injected *fault = crash_cause(analysis, crash);

        if (fault == NULL || step_expects(f->record, fault->step).restart != RESTART_NO)
            continue;
        bool certain = !has_unknown_fault_by(f, crash->at_ns);
        reasons_add(certain ? &f->wrong : &f->doubtful, "the primary crashed under %s: %s",
                    fault->fault, crash->text);
        if (certain)
            check_failed_by(f->result, crash->at_ns);
    }
}
