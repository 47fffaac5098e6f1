/* SPDX-License-Identifier: MIT */
/* Did a failover happen when, and only when, the scenario expects one? */
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/analysis/outage/endpoint_cause.h"
#include "orchestrator/checks/failover.h"

size_t failover_unplaced_faults(const struct failover *f)
{
    size_t count = 0;

    for (size_t i = 0; i < f->faults.count; i++)
        count += !f->faults.items[i].placed;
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
    return arena_printf(f->arena, "timeline still %u",
                        outage_timeline_at(&f->incidents.outage, INT64_MAX));
}

static bool is_refused_switchover(const struct injected *fault)
{
    return strcmp(fault->fault, "switchover") == 0 &&
           strcmp(effect_state_words[fault->effect->state], "absent") == 0;
}

static void judge_missing_failovers(struct failover *f)
{
    for (size_t i = 0; i < f->faults.count; i++) {
        const struct injected *fault = &f->faults.items[i];
        if (!fault->placed || !evidence_step_expects(f->record, fault->step, "failover", "yes"))
            continue;
        if (is_refused_switchover(fault))
            reasons_add(&f->unproven, "the switchover of step %s was refused: %s", fault->step,
                        fault->effect->text);
        else if (!incidents_followed(&f->incidents, fault))
            reasons_add(fault->effective ? &f->wrong : &f->unproven,
                        "the expected failover did not happen after %s%s (%s)", fault->step,
                        fault->effective ? "" : ", which was not seen to bite",
                        unchanged_text(f, fault));
    }
}

/* May a fault have begun before this failover, when it was placed behind it? */
static bool clocks_may_explain(const struct failover *f, const struct incident *incident)
{
    for (size_t i = 0; i < f->faults.count; i++) {
        const struct injected *fault = &f->faults.items[i];
        if (fault->f0_ns > incident->gap.end_ns &&
            fault->f0_ns - fault->error_ns <= incident->gap.end_ns)
            return true;
    }
    return false;
}

/* It was sent and never recorded as injected: it may have bitten all the same. */
static bool fault_of_unknown_effect(const struct failover *f)
{
    size_t index = 0;

    for (const json_t *event; (event = record_next(f->record, "fault.inject", &index)) != NULL;) {
        bool known = false;
        for (size_t i = 0; i < f->faults.count; i++)
            known = known || strcmp(f->faults.items[i].uid, json_text(event, "uid", "")) == 0;
        if (!known)
            return true;
    }
    return false;
}

static void judge_spontaneous(struct failover *f, const struct incident *incident)
{
    if (clocks_may_explain(f, incident))
        reasons_add(&f->doubtful,
                    "the clocks do not tell if a fault came before a failover (timeline %u to %u)",
                    incident->gap.from, incident->gap.to);
    else if (fault_of_unknown_effect(f))
        reasons_add(&f->doubtful,
                    "a fault was sent, what it did is not known, and a failover has no other cause "
                    "(timeline %u to %u)",
                    incident->gap.from, incident->gap.to);
    else
        reasons_add(&f->wrong, "a failover happened that no fault explains (timeline %u to %u)",
                    incident->gap.from, incident->gap.to);
}

/* The old primary answered until the load ended, so that clients of the endpoint saw no gap. */
static void judge_unused_primary(struct failover *f, const struct incident *incident)
{
    struct endpoint_cause cause = endpoint_cause_find(f->record, &f->incidents.primaries,
                                                      incident->fault->f0_ns, incident->gap.end_ns);

    if (cause.text == NULL)
        reasons_add(&f->doubtful, "no write was acknowledged on timeline %u", incident->gap.to);
    else
        reasons_add(f->max_ns != 0 && cause.ns > f->max_ns ? &f->wrong : &f->doubtful, "%s",
                    cause.text);
}

static void judge_unwanted_failover(struct failover *f, const struct incident *incident)
{
    if (incident->fault != NULL &&
        evidence_step_expects(f->record, incident->fault->step, "failover", "no"))
        reasons_add(&f->wrong, "a failover happened that should not (timeline %u to %u)",
                    incident->gap.from, incident->gap.to);
    else if (incident->fault == NULL || incident->again)
        judge_spontaneous(f, incident);
    else if (!incident->gap.ended && !incident->gap.open) /* one that is open has a length */
        judge_unused_primary(f, incident);
}

/* False when a timeline began that may or may not have been a failover. */
static bool primaries_known(struct failover *f)
{
    for (size_t i = 0; i < f->incidents.count; i++) {
        const struct incident *item = &f->incidents.items[i];
        if (item->gap.to <= item->gap.from || item->failover || item->restart)
            continue;
        reasons_add(&f->doubtful, "which node was the primary on timeline %u was not recorded",
                    item->old_primary == NULL ? item->gap.from : item->gap.to);
        return false;
    }
    return true;
}

void failover_judge_expected(struct failover *f)
{
    if (f->incidents.branches_unknown)
        reasons_add(&f->doubtful, "which timelines lead to the final primary was not recorded");
    if (f->incidents.old_timeline == 0 && f->faults.count > 0) {
        reasons_add(&f->doubtful, "nothing was acknowledged before the fault");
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
