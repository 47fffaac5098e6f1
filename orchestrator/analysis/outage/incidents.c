/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/incidents.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"

/* A fault and the end of writes belong together within it. */
static constexpr int64_t SHORTLY_NS = NS_PER_SECOND;

static bool is_expected(const struct record *record, const struct injected *fault)
{
    return step_expects(record, fault->step).failover == FAILOVER_YES;
}

/* What nothing ended goes on. */
static int64_t end_of(const struct gap *gap)
{
    return gap->ended ? gap->end_ns : INT64_MAX;
}

/*
 * Of the faults since the failover before, the last one that began before writes stopped (or
 * shortly after: its interval is not a point), else the first one.
 */
static const struct injected *choose_of(const struct record *record,
                                        const struct injections *faults, const struct gap *gap,
                                        int64_t since_ns, bool expected_only)
{
    const struct injected *chosen = NULL;
    const struct injected *first = NULL;

    for (size_t i = 0; i < faults->count; i++) {
        const struct injected *fault = &faults->items[i];
        if (!fault->placed || fault->f0_ns <= since_ns || fault->f0_ns > end_of(gap) ||
            (expected_only && !is_expected(record, fault)))
            continue;
        if (first == NULL || fault->f0_ns < first->f0_ns)
            first = fault;
        if (fault->f0_ns <= gap->begin_ns + SHORTLY_NS &&
            (chosen == NULL || fault->f0_ns > chosen->f0_ns))
            chosen = fault;
    }
    return chosen == NULL ? first : chosen;
}

/* The fault that a gap counts from: of a failover one that was to bring it, if there is one. */
static const struct injected *choose_fault(const struct record *record,
                                           const struct injections *faults,
                                           const struct incident *incident, int64_t since_ns)
{
    const struct gap *gap = &incident->gap;
    const struct injected *chosen = NULL;

    if (incident->failover)
        chosen = choose_of(record, faults, gap, since_ns, true);
    return chosen != NULL ? chosen : choose_of(record, faults, gap, since_ns, false);
}

const struct injected *incidents_fault_of(const struct record *record,
                                          const struct injections *faults, const struct gap *gap)
{
    return choose_of(record, faults, gap, INT64_MIN, false);
}

/*
 * A new timeline is a failover when another node had it, or one in between; it is a restart in
 * place when the same node has it. With an unknown node it is neither.
 */
static void classify(const struct primaries *primaries, struct incident *incident)
{
    const struct gap *gap = &incident->gap;

    if (gap->to <= gap->from)
        return;
    incident->old_primary = primaries_owner(primaries, gap->from);
    incident->primary = primaries_owner(primaries, gap->to);
    if (incident->old_primary == NULL || incident->primary == NULL)
        return;
    EACH (owner, primaries->owners) {
        if (owner->timeline > gap->from && owner->timeline <= gap->to &&
            strcmp(owner->node, incident->old_primary) != 0)
            incident->failover = true;
    }
    incident->restart = !incident->failover;
}

/* A fault that came while writes stood still already may bring a failover of its own. */
static int64_t left_over_since(const struct incident *before)
{
    int64_t since_ns = before->gap.begin_ns;

    return before->fault != NULL && before->fault->f0_ns > since_ns ? before->fault->f0_ns
                                                                    : since_ns;
}

/* Until the last commit before a gap that is in the final history, the primary still worked. */
static int64_t last_served_ns(const struct outage *outage, const struct gap *gap, int64_t from_ns)
{
    for (size_t i = outage_ack_index(outage, gap->begin_ns + 1);
         i > 0 && outage->acks[i - 1].done_ns > from_ns; i--)
        if (outage->acks[i - 1].serves)
            return MAX(from_ns, outage->acks[i - 1].done_ns - gap->extra_ns);
    return from_ns;
}

/* A gap that ended before the onset is the work of the fault's preparation. */
static int64_t onset_ns(const struct outage *outage, const struct incident *incident)
{
    const struct injected *fault = incident->fault;

    if (fault->builds_up)
        return last_served_ns(outage, &incident->gap, fault->f0_ns);
    return fault->onset_ns < end_of(&incident->gap) ? fault->onset_ns : fault->f0_ns;
}

/* By when the fault had taken effect: it was seen to, or writes were seen to have stopped. */
static int64_t effect_ns(const struct incident *incident, int64_t stopped_ns)
{
    int64_t seen_ns = incident->fault->effect_ns;

    return MAX(incident->onset_ns, seen_ns == 0 ? stopped_ns : MIN(seen_ns, stopped_ns));
}

static void time_failover(const struct outage *outage, struct incident *incident)
{
    const struct gap *gap = &incident->gap;
    const struct ack *ack = outage_first(outage, gap->to, incident->fault->f0_ns);
    int64_t stopped_ns = periods_skip(gap->unobserved, gap->begin_ns);
    int64_t latest_ns = effect_ns(incident, stopped_ns);
    int64_t clocks_ns = incident->fault->error_ns + outage->clocks_ns;

    if (ack == NULL)
        return;
    /* if nothing in the gap was observed, the new primary may have served from its start */
    int64_t from_ns = stopped_ns < gap->end_ns ? MAX(latest_ns, stopped_ns) : latest_ns;
    int64_t least_ns =
        ack->done_ns - latest_ns - periods_within_ns(gap->unobserved, from_ns, ack->done_ns);
    least_ns -= periods_within_ns(&outage->stalls, latest_ns, from_ns);
    incident->time_ns = ack->done_ns - incident->onset_ns;
    least_ns = MIN(least_ns, incident->time_ns - outage->spacing_ns);
    incident->time = interval_of_time(least_ns - clocks_ns, incident->time_ns + clocks_ns);
}

static struct incident incident_of(const struct incidents *incidents, const struct record *record,
                                   const struct injections *faults, const struct gap *gap,
                                   const struct incident *before)
{
    int64_t since_ns = before == NULL ? INT64_MIN : before->gap.end_ns;
    struct incident incident = {.gap = *gap, .time_ns = -1};

    classify(&incidents->primaries, &incident);
    outage_measure(incidents->outage, &incident.gap);
    incident.fault = choose_fault(record, faults, &incident, since_ns);
    if (incident.fault == NULL && before != NULL)
        incident.fault = choose_fault(record, faults, &incident, left_over_since(before));
    if (incident.fault == NULL && before != NULL) {
        incident.again = incident.failover;
        incident.fault = choose_fault(record, faults, &incident, INT64_MIN);
    }
    if (incident.fault != NULL)
        incident.onset_ns = onset_ns(incidents->outage, &incident);
    if (incident.failover && incident.fault != NULL)
        time_failover(incidents->outage, &incident);
    return incident;
}

static bool is_same(const struct gap *one, const struct gap *other)
{
    return one->begin_ns == other->begin_ns && one->end_ns == other->end_ns;
}

static void find_items(struct incidents *incidents, const struct record *record,
                       const struct injections *faults, int64_t floor_ns, struct arena *arena)
{
    const struct outage *outage = incidents->outage;
    const struct incident *before = NULL; /* the last failover */

    incidents->items = arena_array(arena, outage->gap_count + 1, sizeof *incidents->items);
    for (size_t i = 0; i < outage->gap_count; i++) {
        const struct gap *gap = &outage->gaps[i];
        bool longest = is_same(gap, &outage->longest);
        int64_t most_ns = gap->end_ns - gap->begin_ns + gap->extra_ns + outage->clocks_ns;
        if (gap->to <= gap->from && most_ns < floor_ns && !longest)
            continue;
        struct incident *item = &incidents->items[incidents->count++];
        *item = incident_of(incidents, record, faults, gap, before);
        if (item->failover)
            before = item;
        if (longest && incidents->longest == NULL)
            incidents->longest = item;
    }
    if (incidents->longest == NULL && outage->count > 0) { /* so short that it is no outage */
        struct incident *item = &incidents->items[incidents->count++];
        *item = incident_of(incidents, record, faults, &outage->longest, NULL);
        incidents->longest = item;
    }
}

void incidents_find(struct incidents *incidents, struct analysis *analysis, int64_t floor_ns)
{
    const struct injected *first = injections_first(&analysis->faults);
    const struct history *history = &analysis->history;
    const struct outage *outage = outage_of(analysis);

    *incidents = (struct incidents){.outage = outage, .primaries = primaries_find(analysis)};
    if (outage->count > 0) {
        incidents->old_timeline =
            first == NULL ? outage->acks[0].timeline : outage_timeline_at(outage, first->f0_ns);
        incidents->timeline =
            history->known ? history->timeline : outage->acks[outage->count - 1].timeline;
    }
    find_items(incidents, analysis->record, &analysis->faults, floor_ns, analysis->arena);
}

/* Faults of one step, and those that came while writes stood still already, share a failover. */
bool incident_follows(const struct incident *item, const struct injected *fault)
{
    if (!item->failover)
        return false;
    if (item->fault != NULL && strcmp(item->fault->step, fault->step) == 0)
        return true;
    return fault->f0_ns >= item->gap.begin_ns - SHORTLY_NS && fault->f0_ns <= end_of(&item->gap);
}

bool incidents_followed(const struct incidents *incidents, const struct injected *fault)
{
    EACH (item, *incidents)
        if (incident_follows(item, fault))
            return true;
    return false;
}
