/* SPDX-License-Identifier: MIT */
/*
 * Each outage against its limit, and whether the evidence for that is complete.
 *
 * Under `writes: stall` and `may-stall` the limit counts from the end of the fault: its undo, the
 * last boot that the undo causes, or for a one-shot fault the first sign that one of its nodes is
 * back. Under `stall`, a commit fails the check if those nodes were still seen down after it, and
 * makes it inconclusive if it came more than 2.5 s before their return.
 *
 * A fault that is held until a failover, and gets none, ends when Ordeal gives up. Its outages then
 * count together, and one that lasted until the undo has no known length.
 *
 * After a failover or an outage, the workload clients that committed before must commit again
 * within the length of the outage plus 2 s. None is a failure; only some is inconclusive.
 *
 * Each end of a gap between new connections is uncertain by one period of their probe. The gap is
 * an outage if an attempt failed or timed out, and it outlasted that of established sessions by
 * more than one period.
 */
#include <inttypes.h>
#include <math.h>

#include "faults/fault.h"
#include "lib/base/clock.h"
#include "orchestrator/analysis/outage/endpoint_cause.h"
#include "orchestrator/base/words.h"
#include "orchestrator/checks/failover.h"

/* A failover counts from its fault: the old primary may have answered for long after that. */
const char *failover_endpoint_cause(const struct failover *f, const struct incident *incident)
{
    int64_t from_ns = incident->gap.begin_ns;

    if (incident->failover && incident->fault != NULL && incident->fault->f0_ns < from_ns)
        from_ns = incident->fault->f0_ns;
    struct endpoint_cause cause =
        endpoint_cause_find(f->record, &f->incidents.primaries, from_ns, incident->gap.end_ns);
    return cause.text;
}

static enum limit_outcome against_max(const struct failover *f, struct interval ns)
{
    return f->max_ns == 0 ? LIMIT_MET : interval_at_most(ns, (double) f->max_ns);
}

bool failover_endpoint_failed(const struct failover *f, int64_t for_ns, struct period within)
{
    int64_t stalled_ns = periods_within_ns(&f->outage->stalls, within.from_ns, within.until_ns);

    return against_max(f, interval_of_time(for_ns - stalled_ns, for_ns)) == LIMIT_EXCEEDED &&
           f->outage->unreadable == NULL;
}

static bool lasted_until_undo(const struct incident *incident)
{
    const struct injected *fault = incident->fault;
    const struct gap *gap = &incident->gap;

    return fault != NULL && !fault->reset && !incident->failover && !gap->open &&
           gap->begin_ns < fault->held_ns && gap->end_ns >= fault->held_ns;
}

/* A gap that began just before the undo says nothing about what the cluster would have done. */
static bool waited_for_undo(const struct injected *fault, const struct gap *gap)
{
    const struct fault *kind = fault_find(fault->fault);

    return kind != NULL && kind->holds &&
           lasted_until_undo(&(struct incident){.gap = *gap, .fault = fault}) &&
           fault->held_ns - gap->begin_ns >= NS_PER_SECOND;
}

/* The fault that is held until a failover need not be the one that stopped the writes. */
bool failover_until_undo(const struct failover *f, const struct gap *gap)
{
    const struct injected *cause = incidents_fault_of(f->record, f->faults, gap);

    EACH (item, f->incidents)
        if (item->failover && item->gap.begin_ns < gap->end_ns && item->gap.end_ns > gap->begin_ns)
            return false;
    EACH (fault, *f->faults)
        if (waited_for_undo(fault, gap) && (step_ends(f->record, fault->step)->awaits_failover ||
                                            (fault == cause && !stalls_touch(&f->stalls, gap))))
            return true;
    return false;
}

static bool outlasted_stress(const struct failover *f, const struct incident *incident)
{
    const struct run_step *step =
        lasted_until_undo(incident) ? step_named(f->record, incident->fault->step) : NULL;

    return step != NULL && step->hold_outage_ms.known;
}

/* The stress was to stay during an outage, but was undone in one before its time. */
static bool was_cut_short(const struct failover *f, const struct incident *incident)
{
    enum { STOPPED_MS = 3000 };
    const struct injected *fault = incident->fault;

    if (!outlasted_stress(f, incident))
        return false;
    double stopped_ms = in_ms(fault->held_ns - incident->gap.begin_ns);
    return stopped_ms >= STOPPED_MS &&
           stopped_ms + STOPPED_MS <
               (double) step_named(f->record, fault->step)->hold_outage_ms.value;
}

static bool hung_until_undo(const struct failover *f, const struct incident *incident)
{
    const struct injected *fault = incident->fault;

    if (!lasted_until_undo(incident))
        return false;
    const struct fault *kind = fault_find(fault->fault);
    return kind != NULL && step_ends(f->record, fault->step)->awaits_failover &&
           (fault_causes(kind, fault->params.json, NULL) & CAUSES_BLOCKED_WRITES) != 0;
}

/* The seconds for which the manager waits for a primary that is down, if the limit is shorter. */
static int64_t excessive_start_timeout(const struct failover *f, const struct incident *incident)
{
    const struct event_ha_settings *manager = RECORD_LAST(f->record, ha_settings);
    int64_t seconds =
        manager != NULL ? values_int(manager->values, "primary_start_timeout").value : 0;

    if (incident->fault == NULL || incident->failover || f->max_ns == 0 ||
        seconds < f->max_ns / NS_PER_SECOND)
        return 0;
    bool was_primary = false;
    RECORD_EACH (f->record, member, member) {
        bool is_target = strcmp(member->node, incident->fault->node) == 0;

        if (member->role == MEMBER_PRIMARY)
            was_primary = is_target;
        if (member->role == MEMBER_DOWN && is_target && was_primary)
            return seconds;
    }
    return 0;
}

/* ": CAUSE" when the endpoint is to blame, and the largest phase if it is known. */
static const char *cause_text(const struct failover *f, const struct incident *incident)
{
    const char *cause = failover_endpoint_cause(f, incident);
    const char *text = cause == NULL ? "" : arena_printf(f->arena, ": %s", cause);
    const struct outage_phases *phases = incident->phases;
    const struct event_ha_settings *manager = RECORD_LAST(f->record, ha_settings);

    if (hung_until_undo(f, incident))
        return arena_printf(
            f->arena,
            ": there was no failover, and only Ordeal's undo ended the outage%s "
            "(see \"Survive a hung drive\" in docs/certify.md)",
            manager != NULL && manager->watchdog_ms == 0 ? "; the HA manager has no watchdog" : "");
    if (excessive_start_timeout(f, incident) > 0)
        text = arena_printf(f->arena,
                            "%s; no standby is promoted while the primary may still start, which "
                            "is primary_start_timeout = %lld s",
                            text, (long long) excessive_start_timeout(f, incident));
    if (outlasted_stress(f, incident))
        text = arena_printf(f->arena, "%s; nothing was committed until Ordeal ended %s", text,
                            incident->fault->fault);
    if (phases == NULL || phases->largest == OUTAGE_UNATTRIBUTED)
        return text;
    text = arena_printf(f->arena, "%s; largest phase: %s", text, phases->largest_text);
    return phases->settings == NULL ? text
                                    : arena_printf(f->arena, "%s with %s", text, phases->settings);
}

/* "between A s and B s", and what a stall of the load has to do with that. */
static const char *undecided_text(const struct failover *f, const struct gap *gap,
                                  struct interval ns)
{
    int64_t stalled_ns = gap->stalled_ns > 0 ? gap->stalled_ns : gap->extra_ns;

    return arena_printf(f->arena, "%s%s", reasons_between(f->arena, ns),
                        reasons_busy_host(f->arena, stalled_ns));
}

/* Whatever a gap has lasted beyond its limit came after the failure was certain. */
static void note_excess(const struct failover *f, const struct gap *gap, struct interval ns,
                        int64_t limit_ns)
{
    if (limit_ns != 0 && interval_at_most(ns, (double) limit_ns) == LIMIT_EXCEEDED)
        check_failed_by(f->result, gap->end_ns - ((int64_t) ns.low - limit_ns));
}

static bool must_continue(const struct failover *f, const struct injected *fault)
{
    return fault != NULL && step_expects(f->record, fault->step).writes == WRITES_CONTINUE;
}

static enum limit_outcome against_continue(const struct failover *f,
                                           const struct incident *incident)
{
    if (!must_continue(f, incident->fault))
        return LIMIT_MET;
    return interval_at_most(outage_interval(f->outage, &incident->gap),
                            (double) f->continue_max_ns);
}

static void judge_continue(struct failover *f, const struct incident *incident)
{
    const struct gap *gap = &incident->gap;

    if (must_continue(f, incident->fault))
        note_excess(f, gap, outage_interval(f->outage, gap), f->continue_max_ns);
    if (against_continue(f, incident) == LIMIT_EXCEEDED)
        reasons_add(&f->wrong, "writes should continue, but stopped for %.0f ms%s",
                    in_ms(failover_length_ns(incident)), cause_text(f, incident));
    else if (against_continue(f, incident) == LIMIT_UNDECIDED)
        reasons_add(&f->doubtful, "writes should continue within %.0f ms, and stopped for %s",
                    in_ms(f->continue_max_ns),
                    undecided_text(f, gap, outage_interval(f->outage, gap)));
}

/* For a certificate, which holds the same time against the promise. */
static void note_judged(const struct failover *f, int64_t ns, struct interval range)
{
    struct promise_figure *worst = &f->result->figures->promises[PROMISED_FAILOVER];
    double least_ms = range.low / (double) NS_PER_MS;

    if (!worst->value.known || least_ms > worst->value.value - worst->resolution)
        *worst =
            (struct promise_figure){.value = KNOWN(in_ms(ns)), .resolution = in_ms(ns) - least_ms};
}

static void judge_bound(struct failover *f, const struct incident *incident)
{
    int64_t value_ns = failover_judged_ns(f, incident);
    struct interval range = failover_judged(f, incident);
    bool over = against_max(f, range) == LIMIT_EXCEEDED;

    note_judged(f, value_ns, range);
    note_excess(f, &incident->gap, range, f->max_ns);
    if (over && incident == f->longest && value_ns == failover_length_ns(incident))
        reasons_add(&f->wrong, "the outage exceeds the limit%s", cause_text(f, incident));
    else if (over && failover_until_undo(f, &incident->gap))
        reasons_add(&f->wrong, "an outage of %s exceeds the limit%s",
                    words_more_than(f->arena, in_ms(value_ns)), cause_text(f, incident));
    else if (over)
        reasons_add(&f->wrong, "%.3f s \u00b1 %.3f s exceeds the limit%s", in_ms(value_ns) / 1000,
                    interval_error(range, (double) value_ns) / NS_PER_SECOND,
                    cause_text(f, incident));
    else if (f->max_ns != 0 && was_cut_short(f, incident))
        reasons_add(&f->doubtful,
                    "commits had stopped when %s was undone; its node's policy must allow the sum "
                    "of `for` and `hold-outage`",
                    incident->fault->fault);
    else if (incident->gap.open)
        reasons_add(&f->doubtful, "writes did not resume in the remaining %.3f s of load%s",
                    in_ms(failover_length_ns(incident)) / 1000, cause_text(f, incident));
    else if (against_max(f, range) == LIMIT_UNDECIDED)
        reasons_add(&f->doubtful, "too close to the limit to decide: %s",
                    undecided_text(f, &incident->gap, range));
}

/* On a full volume, writes come and go, so that no single outage need reach the limit. */
static void judge_unanswered(struct failover *f, const struct injected *fault)
{
    const struct incident *last = NULL;
    double least_ns = 0;
    size_t count = 0;

    EACH (item, f->incidents) {
        if (!failover_is_outage(f, item) || item->gap.begin_ns >= fault->held_ns ||
            item->gap.end_ns <= fault->f0_ns || stalls_touch(&f->stalls, &item->gap))
            continue;
        const struct interval range = failover_judged(f, item);
        if (item->failover || against_max(f, range) != LIMIT_MET)
            return; /* judge_bound() has decided */
        least_ns += range.low;
        count++;
        last = item;
    }
    if (least_ns > (double) f->max_ns) {
        note_judged(f, (int64_t) least_ns, (struct interval){least_ns, least_ns});
        reasons_add(&f->wrong,
                    "%zu outages add up to more than %.0f s, and there was no failover until "
                    "Ordeal undid %s",
                    count, floor(least_ns / NS_PER_SECOND), fault->fault);
    } else if (last != NULL && waited_for_undo(fault, &last->gap)) {
        reasons_add(&f->doubtful,
                    "there was no failover, and Ordeal undid %s before the outage could reach the "
                    "limit",
                    fault->fault);
    }
}

/* A short gap beside the outage decides nothing. */
static bool decides(const struct failover *f, const struct incident *incident)
{
    return incident == f->longest || incident->failover ||
           against_continue(f, incident) != LIMIT_MET ||
           against_max(f, failover_judged(f, incident)) != LIMIT_MET;
}

/* What happens to clients that had gone before says nothing about the fault. */
static bool workload_had_gone(const struct failover *f)
{
    const struct injected *first = injections_first(f->faults);
    int64_t window_ns = workload_window_ns(f->record);

    return first != NULL && window_ns != 0 &&
           workload_silent(f->outage, first->f0_ns - window_ns, first->f0_ns);
}

/* Such a gap, in which the load was ended: the workload had nothing to do in it, or after it. */
static bool is_last_hitch(const struct failover *f, const struct incident *incident)
{
    return !decides(f, incident) && f->outage->workload_until_ns <= incident->gap.begin_ns &&
           f->outage->work_until_ns <= incident->gap.end_ns + f->blind_ns;
}

/* An outage is over when the workload is served too; what is no outage took nobody away. */
static void judge_workload(struct failover *f, const struct incident *incident)
{
    struct workload_return workload = workload_return(f->outage, &incident->gap);

    if (incident->fault == NULL || !incident->gap.ended || workload.back == workload.before ||
        (!incident->failover && failover_unexplained_ns(incident) <= f->blind_ns) ||
        is_last_hitch(f, incident) || workload_had_gone(f) || failover_flaps_after(f, incident))
        return;
    if (workload.back == 0 && workload.looked)
        reasons_add(&f->wrong,
                    "the probes can write again, but none of the %zu workload clients recovered",
                    workload.before);
    else if (workload.back == 0)
        reasons_add(&f->doubtful, "the load ended before any of the %zu workload clients recovered",
                    workload.before);
    else if (workload.looked)
        reasons_add(&f->doubtful, "%zu of %zu workload clients never recovered",
                    workload.before - workload.back, workload.before);
}

void failover_judge_evidence(struct failover *f)
{
    if (workload_had_gone(f))
        reasons_add(&f->doubtful,
                    "the workload committed nothing in the last %.1f s before the fault",
                    in_ms(workload_window_ns(f->record)) / 1000);
    if (f->outage->unreadable != NULL)
        reasons_add(&f->doubtful, "%s", f->outage->unreadable);
    if (f->outage->unplaced > 0)
        reasons_add(&f->doubtful, "%" PRIu64 " commits on an older timeline have no WAL position",
                    f->outage->unplaced);
}

/* --- new connections -------------------------------------------------------------------------- */

static const char *connections_name(const struct failover *f)
{
    const char *endpoint = endpoint_address(f->record, f->arena);

    return endpoint == NULL
               ? "new connections"
               : arena_printf(f->arena, "new connections through the endpoint %s", endpoint);
}

static const char *connections_text(const struct failover *f, const struct connection_gap *item)
{
    return arena_printf(f->arena, "%s were unavailable for %s (established sessions for %.3f s)",
                        connections_name(f), failover_length_text(f, &item->gap),
                        in_ms(item->established_ns) / 1000);
}

/* Returns whether it is within the limit. */
static bool judge_connection_limit(struct failover *f, const struct connection_gap *item,
                                   struct interval range, int64_t limit_ns, const char *limit)
{
    enum limit_outcome outcome = interval_at_most(range, (double) limit_ns);

    note_excess(f, &item->gap, range, limit_ns);
    if (outcome == LIMIT_EXCEEDED)
        reasons_add(&f->wrong, "%s, %s", connections_text(f, item), limit);
    else if (outcome == LIMIT_UNDECIDED)
        reasons_add(&f->doubtful, "the gap between %s is possibly %s: %s", connections_name(f),
                    limit, undecided_text(f, &item->gap, range));
    return outcome == LIMIT_MET;
}

/* A handshake on a busy host may take as long as the login timeout. */
static void judge_connections(struct failover *f, const struct connection_gap *item)
{
    const struct gap *gap = &item->gap;
    const struct injected *fault = incidents_fault_of(f->record, f->faults, gap);
    struct interval range = failover_outside_stalls(f, gap, fault);
    int64_t hitch_ns = f->continue_max_ns + (item->refused ? 0 : f->outage->login_timeout_ns);
    bool continues = must_continue(f, fault);

    const struct incident logins = {.gap = *gap, .fault = fault};
    const char *over =
        outlasted_stress(f, &logins)
            ? arena_printf(f->arena, "over the limit, until Ordeal ended %s", logins.fault->fault)
            : "over the limit";
    if (failover_requires(f, item)) {
        struct period rest =
            stalls_outside(&f->stalls, (struct period){gap->begin_ns, gap->end_ns});

        note_judged(f, rest.until_ns - rest.from_ns, range);
    }
    if (f->max_ns != 0 && !judge_connection_limit(f, item, range, f->max_ns, over))
        return;
    if (f->max_ns != 0 && item->own && was_cut_short(f, &logins))
        reasons_add(&f->doubtful,
                    "%s, until the stress was undone; holding it for longer needs a policy that "
                    "allows the sum of `for` and `hold-outage`",
                    connections_text(f, item));
    if (continues &&
        !judge_connection_limit(f, item, range, hitch_ns, "longer than `writes: continue` allows"))
        return;
    if (gap->open && gap->end_ns - gap->begin_ns - gap->begin_edge_ns > hitch_ns)
        reasons_add(&f->doubtful, "%s, until the load ended", connections_text(f, item));
    else if (continues && item->own && range.high > (double) f->continue_max_ns)
        check_warning(f->result, "%s; none was refused, which points to slow handshakes",
                      connections_text(f, item));
}

/* A gap that established sessions had as well need not be named twice. */
static bool repeats_a_reason(const struct failover *f, const struct connection_gap *item)
{
    return !item->own && f->wrong.count + f->doubtful.count > 0;
}

/* --- all of them ------------------------------------------------------------------------------ */

void failover_judge_ended(struct failover *f)
{
    EACH (item, f->incidents)
        if (item->gap.ended && !item->gap.open) {
            judge_continue(f, item);
            judge_bound(f, item);
        }
}

void failover_judge_limits(struct failover *f)
{
    EACH (stall, f->stalls) {
        if (stall->damage != NULL)
            reasons_add(&f->doubtful, "when a standby returned is unknown: %s", stall->damage);
        else if (stall->required)
            stall_judge(stall, f->outage, &f->wrong, &f->doubtful, &f->unproven);
    }
    for (size_t i = 0; i < f->incidents.count; i++) {
        judge_continue(f, &f->incidents.items[i]);
        judge_workload(f, &f->incidents.items[i]);
        judge_bound(f, &f->incidents.items[i]);
    }
    EACH (fault, *f->faults)
        if (f->max_ns != 0 && step_ends(f->record, fault->step)->awaits_failover &&
            !incidents_followed(&f->incidents, fault))
            judge_unanswered(f, fault);
    EACH (item, f->connections)
        if (failover_requires(f, item) && !repeats_a_reason(f, item))
            judge_connections(f, item);
    if (f->brownout_max_ns > 0 && f->faults->count > 0)
        failover_judge_brownout(f);
}

void failover_judge_no_writes(struct failover *f)
{
    int64_t first_ns = observations_first(&f->outage->missing, INT64_MIN, OUTAGE_ANY_NODE);
    struct endpoint_cause cause = {0};

    if (f->outage->unreadable != NULL)
        reasons_add(&f->doubtful, "%s", f->outage->unreadable);
    if (first_ns != INT64_MAX)
        cause = endpoint_cause_find(f->record, &f->incidents.primaries, first_ns,
                                    f->outage->work_until_ns);
    struct period tried = {first_ns, f->outage->work_until_ns};
    reasons_add(failover_endpoint_failed(f, cause.ns, tried) ? &f->wrong : &f->doubtful,
                "no write through the endpoint was acknowledged%s%s",
                cause.text == NULL ? "" : ": ", cause.text == NULL ? "" : cause.text);
}
