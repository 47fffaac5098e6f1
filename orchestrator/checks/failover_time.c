/* SPDX-License-Identifier: MIT */
/*
 * How long writes were unavailable, and how long a failover took, with the error of both.
 *
 * All instants are on the client node's clock. Each time is an interval (interval.h).
 *
 * An outage lasted at most as long as its gap, or longer if the acknowledgement before it was read
 * late. It lasted at least as long as the gap without the stalls of the load and without the
 * uncertainty of its two ends (outage_edges.c). It ended between the last failed attempt and the
 * start of the first successful write; that interval is the error of its end.
 *
 * A gap is called an outage if writes never resumed, or if it has a failover. Otherwise it must
 * exceed three probe intervals without the stalls, and reach `blind-after` or contain a failed
 * attempt or a new timeline.
 *
 * A failover counts from the onset of the last fault that began between the previous failover and
 * the end of writes; a step that expects a failover takes precedence. A fault that builds up, such
 * as memory pressure, counts from the former primary's last commit in the final history.
 */
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/units.h"
#include "orchestrator/analysis/outage/first_attempts.h"
#include "orchestrator/base/words.h"
#include "orchestrator/checks/failover.h"

/* --- what is asked ---------------------------------------------------------------------------- */

/*
 * Runs recorded without the event `limits` are older than the parameter `new-connections`, and
 * could not say that a fault uses up the connection slots on purpose.
 */
static bool exhausted_on_purpose(const struct failover *f, const struct gap *gap)
{
    const struct injected *fault = incidents_fault_of(f->record, f->faults, gap);

    return RECORD_LAST(f->record, limits) == NULL && fault != NULL &&
           (strcmp(fault->fault, "postgres.connections") == 0 ||
            strcmp(fault->fault, "postgres.connect-storm") == 0);
}

bool failover_requires(const struct failover *f, const struct connection_gap *item)
{
    return f->connections_required && !exhausted_on_purpose(f, &item->gap);
}

/* --- measuring -------------------------------------------------------------------------------- */

int64_t failover_length_ns(const struct incident *incident)
{
    return incident->gap.end_ns - incident->gap.begin_ns;
}

int64_t failover_error_ns(const struct incident *incident)
{
    return (int64_t) interval_error(incident->time, (double) incident->time_ns);
}

int64_t failover_unexplained_ns(const struct incident *incident)
{
    return failover_length_ns(incident) - incident->gap.stalled_ns;
}

/* A fault that is held until the failover covers all of it, and so cannot excuse any of it. */
static bool ended_its_fault(const struct failover *f, const struct incident *incident)
{
    return incident->failover && incident->fault != NULL &&
           step_ends(f->record, incident->fault->step)->awaits_failover;
}

static bool may_stall(const struct failover *f, const struct incident *incident)
{
    return stalls_touch(&f->stalls, &incident->gap) && !ended_its_fault(f, incident);
}

int64_t failover_judged_ns(const struct failover *f, const struct incident *incident)
{
    int64_t length_ns = failover_length_ns(incident);
    struct period part =
        stalls_outside(&f->stalls, (struct period){incident->gap.begin_ns, incident->gap.end_ns});

    if (may_stall(f, incident))
        return part.until_ns - part.from_ns;
    return incident->time_ns > length_ns ? incident->time_ns : length_ns;
}

/* The periods in which writes may stall begin and end on the clock of the fault's node. */
struct interval failover_outside_stalls(const struct failover *f, const struct gap *gap,
                                        const struct injected *fault)
{
    struct period least = stalls_outside(&f->stalls, (struct period){gap->begin_ns, gap->end_ns});
    struct period most =
        stalls_outside(&f->stalls, (struct period){gap->begin_ns - gap->extra_ns, gap->end_ns});
    int64_t clocks_ns = f->outage->clocks_ns;

    if (fault != NULL && stalls_touch(&f->stalls, gap))
        clocks_ns += fault->error_ns;
    return interval_of_time(outage_observed_ns(gap, least) - clocks_ns,
                            most.until_ns - most.from_ns + clocks_ns);
}

struct interval failover_judged(const struct failover *f, const struct incident *incident)
{
    if (may_stall(f, incident))
        return failover_outside_stalls(f, &incident->gap, incident->fault);
    return interval_max(outage_interval(f->outage, &incident->gap), incident->time);
}

/* New connections may be rejected while established sessions are served as usual. */
static bool attempts_failed(const struct outage *outage, const struct gap *gap)
{
    size_t end = outage_failure_index(outage, gap->end_ns + 1);

    for (size_t i = outage_failure_index(outage, gap->begin_ns); i < end; i++)
        if (!outage->failures.items[i].new_connection)
            return true;
    return false;
}

static bool is_below_resolution(const struct failover *f, const struct incident *incident)
{
    return !incident->gap.open && failover_length_ns(incident) <= 3 * f->outage->spacing_ns;
}

bool failover_is_outage(const struct failover *f, const struct incident *incident)
{
    const struct gap *gap = &incident->gap;

    if (incident->failover) /* every session had to connect again, however short the gap */
        return true;
    if (!gap->open && failover_unexplained_ns(incident) <= 3 * f->outage->spacing_ns)
        return false;
    return failover_unexplained_ns(incident) >= f->floor_ns || gap->open || gap->to > gap->from ||
           attempts_failed(f->outage, gap);
}

const struct gap *failover_headline(const struct failover *f)
{
    return f->longest_connections == NULL ? &f->longest->gap : &f->longest_connections->gap;
}

static void measure_connections(struct failover *f)
{
    const struct injected *first = injections_first(f->faults);
    const struct event_recovered *recovered = RECORD_FIRST(f->record, recovered);
    struct opt_int at =
        recovered != NULL ? record_time(f->record, &recovered->head) : (struct opt_int){0};
    int64_t longest_ns = failover_length_ns(f->longest);

    f->connections = new_connections_find(f->outage, first == NULL ? INT64_MIN : first->f0_ns,
                                          at.known ? at.value : INT64_MAX, f->floor_ns);
    if (!f->connections.probed)
        check_unjudged(f->result, "new connections: no probe opened any");
    for (size_t i = 0; i < f->connections.count; i++) {
        const struct connection_gap *item = &f->connections.items[i];
        if (!item->own || item->gap.end_ns - item->gap.begin_ns <= longest_ns ||
            !failover_requires(f, item))
            continue;
        longest_ns = item->gap.end_ns - item->gap.begin_ns;
        f->longest_connections = item;
    }
}

/* A stall of the load may have left a longer gap than any outage. */
static const struct incident *find_longest(const struct failover *f)
{
    const struct injected *first = injections_first(f->faults);
    const struct incident *longest = NULL;

    EACH (item, f->incidents)
        if (failover_is_outage(f, item) && (first == NULL || item->gap.end_ns > first->f0_ns) &&
            (longest == NULL || failover_length_ns(item) > failover_length_ns(longest)))
            longest = item;
    return longest != NULL ? longest : f->incidents.longest;
}

static void measure(struct failover *f, struct analysis *analysis)
{
    f->stalls = stalls_find(analysis);
    f->elections = elections_find(analysis);
    incidents_find(&f->incidents, analysis, f->floor_ns);
    f->longest = find_longest(f);
    if (f->longest == NULL)
        return;
    measure_connections(f);
    if (injections_first(f->faults) != NULL)
        f->brownout = brownout_of(analysis);
    f->below_resolution = is_below_resolution(f, f->longest);
    f->interrupted = f->longest_connections != NULL;
    EACH (item, f->incidents) {
        f->interrupted = f->interrupted || failover_is_outage(f, item);
        if (failover_is_outage(f, item) && !f->history->by_server)
            item->phases = outage_phases_of(analysis, &f->incidents.primaries,
                                            &f->elections.without_leader, &item->gap);
        if (history_is_restart(f->record, item->gap.from, item->gap.to))
            continue;
        if (item->failover && (f->failover == NULL || item->time_ns > f->failover->time_ns))
            f->failover = item;
    }
}

bool failover_timed(const struct failover *f)
{
    return f->failover != NULL && f->failover->time_ns >= 0;
}

const struct incident *failover_reported(const struct failover *f)
{
    return failover_timed(f) ? f->failover : f->longest;
}

/* --- judging ---------------------------------------------------------------------------------- */

/* The load must go on after every fault, or nobody saw what that one did. */
static bool workload_stopped(const struct failover *f)
{
    for (size_t i = 0; i < f->faults->count; i++)
        if (f->faults->items[i].placed && f->outage->work_until_ns < f->faults->items[i].f0_ns)
            return true;
    return false;
}

/* Could what is missing from the record make an outage seem longer, or less excused, than it was?
 */
static bool lacks_evidence(const struct failover *f)
{
    return f->outage->unreadable != NULL || f->outage->unplaced > 0 ||
           f->outage->branches_unknown || f->incidents.old_timeline == 0 ||
           failover_unplaced_faults(f) > 0 || failover_has_fault_of_unknown_effect(f);
}

/* Writes have returned only if they keep succeeding. */
static void judge_first_attempts(struct failover *f, struct analysis *analysis)
{
    const struct first_attempts *found = first_attempts_find(analysis, !f->connections_required);

    if (found == NULL)
        return;
    f->result->figures->attempts = found;
    check_detail(f->result, "first_attempts", first_attempts_json(found, f->record));
    if (found->old_agent)
        check_unjudged(f->result, "sessions that hang, and a pooler's stale connections: the "
                                  "client nodes need agents newer than 1.0");
    EACH (share, found->last) {
        if (!share->fails)
            continue;
        const char *when = arena_printf(f->arena, "still failed in the last %.0f s",
                                        in_ms(share->until_ns - share->from_ns) / 1000);
        reasons_add(&f->wrong, "%s", failed_share_text(share, when, f->arena));
        f->result->always_counts = true;
    }
}

static void judge_all(struct failover *f)
{
    if (f->record->faults_unknown) {
        reasons_add(&f->doubtful, "the journal does not show which faults were injected");
        return;
    }
    if (f->longest == NULL) {
        failover_judge_no_writes(f);
        return;
    }
    if (f->faults->count > 0 && injections_first(f->faults) == NULL) {
        reasons_add(&f->doubtful, "no fault has a known time on the client's clock");
        return;
    }
    if (failover_unplaced_faults(f) > 0)
        reasons_add(&f->doubtful, "%zu of %zu faults have no known time on the client's clock",
                    failover_unplaced_faults(f), f->faults->count);
    failover_judge_expected(f);
    if (workload_stopped(f)) {
        reasons_add(&f->doubtful, "the load ended before the fault");
        if (!lacks_evidence(f))
            failover_judge_ended(f);
        return;
    }
    failover_judge_evidence(f);
    if (f->doubtful.count > 0 && lacks_evidence(f))
        return;
    failover_judge_limits(f);
}

/* --- the sentence ----------------------------------------------------------------------------- */

static const char *failover_text(const struct failover *f)
{
    const struct incident *failover = f->failover;
    size_t count = 0;

    for (size_t i = 0; i < f->incidents.count; i++)
        count += f->incidents.items[i].time_ns >= 0;
    if (!failover_timed(f))
        return "";
    return arena_printf(f->arena, ", %s %.3f s \u00b1 %.3f s (%s %u to %u)",
                        count > 1 ? arena_printf(f->arena, "slowest of %zu failovers", count)
                                  : "failover",
                        in_ms(failover->time_ns) / 1000, in_ms(failover_error_ns(failover)) / 1000,
                        f->history->word, failover->gap.from, failover->gap.to);
}

static const char *restart_text(const struct failover *f)
{
    for (size_t i = 0; i < f->incidents.count; i++) {
        const struct incident *item = &f->incidents.items[i];
        if (item->restart)
            return arena_printf(f->arena, ", %s restarted in place (timeline %u to %u)",
                                item->primary, item->gap.from, item->gap.to);
    }
    return "";
}

const char *failover_length_text(const struct failover *f, const struct gap *gap)
{
    double ms = in_ms(gap->end_ns - gap->begin_ns);

    if (failover_until_undo(f, gap))
        return words_until_undo(f->arena, ms);
    return arena_printf(f->arena, "%s%.3f s \u00b1 %.3f s", gap->open ? "at least " : "", ms / 1000,
                        in_ms(gap->resolution_ns) / 1000);
}

static const char *outage_text(const struct failover *f)
{
    const struct gap *gap = failover_headline(f);
    double gap_ms = in_ms(gap->end_ns - gap->begin_ns);

    if (!f->interrupted && f->wrong.count == 0 && f->doubtful.count == 0)
        return arena_printf(f->arena, "no outage (longest gap between commits %.1f ms%s)", gap_ms,
                            gap->stalled_ns > 0 ? ", while the load stalled" : "");
    if (!f->interrupted)
        return arena_printf(f->arena, "longest gap between commits %.1f ms", gap_ms);
    if (f->longest_connections == NULL)
        return arena_printf(f->arena, "write outage %s", failover_length_text(f, gap));
    return arena_printf(f->arena,
                        "write outage %s%s for new connections, %.3f s for established sessions",
                        failover_length_text(f, gap), failover_until_undo(f, gap) ? "," : "",
                        in_ms(failover_length_ns(f->longest)) / 1000);
}

/* Where writes may stall for a time, only the rest of an outage is held against the limit. */
static const char *judged_text(const struct failover *f)
{
    const struct gap *gap = failover_headline(f);
    struct period rest = stalls_outside(&f->stalls, (struct period){gap->begin_ns, gap->end_ns});

    if (f->max_ns == 0 || !f->interrupted || !stalls_touch(&f->stalls, gap) ||
        ended_its_fault(f, f->longest))
        return "";
    return arena_printf(f->arena, ", %.3f s outside the expected stall",
                        in_ms(rest.until_ns - rest.from_ns) / 1000);
}

static const char *sentence(const struct failover *f)
{
    char limit[32];

    if (f->longest == NULL)
        return "nothing to measure";
    const char *text = arena_printf(f->arena, "%s%s%s%s", outage_text(f), failover_text(f),
                                    restart_text(f), judged_text(f));
    if (f->max_ns > 0)
        text = arena_printf(f->arena, "%s, limit %s", text,
                            units_duration_text(f->max_ns / NS_PER_MS, limit, sizeof limit));
    if (f->brownout_max_ns > 0 && f->brownout.time.state == SERVICE_BACK)
        text =
            arena_printf(f->arena, "%s, brownout %s, limit %s", text, failover_brownout_text(f),
                         units_duration_text(f->brownout_max_ns / NS_PER_MS, limit, sizeof limit));
    return text;
}

static void conclude(struct failover *f)
{
    for (size_t i = 0; i < f->unproven.count && i < REASONS_KEPT; i++)
        reasons_add(&f->doubtful, "%s", f->unproven.texts[i]);
    f->result->follows =
        f->longest != NULL && f->longest->gap.open && RECORD_FIRST(f->record, member_error) != NULL;
    if (f->wrong.count > 0)
        check_conclude(f->result, VERDICT_FAIL, "%s; %s", reasons_text(&f->wrong), sentence(f));
    else if (f->doubtful.count > 0)
        check_conclude(f->result, VERDICT_INCONCLUSIVE, "%s; %s", reasons_text(&f->doubtful),
                       sentence(f));
    else
        check_conclude(f->result, VERDICT_PASS, "%s", sentence(f));
}

static void read_params(struct failover *f, struct values params)
{
    struct opt_int max = values_int(params, "max");
    struct opt_int brownout_max = values_int(params, "brownout-max");

    f->max_ns = (max.known ? max.value : f->record->topology->promise.failover_ms) * NS_PER_MS;
    f->continue_max_ns = values_int(params, "continue-max").value * NS_PER_MS;
    /* With one client connected, a distant server's commits are a whole transaction apart. */
    f->blind_ns =
        MAX(values_int(params, "blind-after").value * NS_PER_MS, 2 * f->outage->latency_ns);
    f->brownout_max_ns = brownout_max.known ? brownout_max.value * NS_PER_MS : 0;
    f->connections_required = strcmp(values_text(params, "new-connections"), "required") == 0;
    f->floor_ns = f->blind_ns < f->continue_max_ns ? f->blind_ns : f->continue_max_ns;
    if (f->max_ns != 0 && f->max_ns < f->floor_ns)
        f->floor_ns = f->max_ns;
}

static enum status evaluate(struct analysis *analysis, struct values params,
                            struct check_result *result, struct error *)
{
    struct failover *f = arena_alloc(analysis->arena, sizeof *f);

    *f = (struct failover){.record = analysis->record,
                           .arena = analysis->arena,
                           .result = result,
                           .faults = &analysis->faults,
                           .history = &analysis->history,
                           .outage = outage_of(analysis),
                           .wrong.arena = analysis->arena,
                           .doubtful.arena = analysis->arena,
                           .unproven.arena = analysis->arena};
    read_params(f, params);
    measure(f, analysis);
    result->unit = "ms";
    result->evidence = "ledger/";
    if (f->max_ns > 0)
        result->bound = json_integer(f->max_ns / NS_PER_MS);
    else
        check_unjudged(result, "the length of the outage: the topology promises no limit");
    if (f->longest != NULL) {
        failover_set_figures(f);
        failover_describe(f);
        failover_describe_repeats(f);
    }
    failover_judge_crashes(f, analysis);
    judge_first_attempts(f, analysis);
    judge_all(f);
    conclude(f);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "max",
     .type = PARAM_DURATION,
     .minimum = 1,
     .maximum = INT64_C(86400000),
     .help = "limit for a write outage or failover; by default the topology's promise"},
    {.name = "continue-max",
     .type = PARAM_DURATION,
     .fallback = "1s",
     .minimum = 1,
     .maximum = INT64_C(3600000),
     .help = "limit for a gap between commits when a step expects writes to continue"},
    {.name = "new-connections",
     .type = PARAM_CHOICE,
     .choices = "required|reported",
     .fallback = "required",
     .help = "whether failing new connections count as an outage, or are only reported"},
    {.name = "brownout-max",
     .type = PARAM_DURATION,
     .minimum = 1,
     .maximum = INT64_C(86400000),
     .help = "limit for the brownout, in which commits are fewer or slower than in the baseline"},
    {.name = "blind-after",
     .type = PARAM_DURATION,
     .fallback = "300ms",
     .minimum = 1,
     .maximum = 60000,
     .help = "length from which a gap between commits is called an outage"},
    {.name = NULL},
};

const struct check check_failover_time = {
    .name = "failover-time",
    .summary = "writes resume within the limit, and a failover happens only when expected",
    .method = "The workload and probes write through the endpoint. The value is the longest gap "
              "between two acknowledgments after the first fault.",
    .details =
        "The outage is that of established sessions or of new connections, whichever is longer. "
        "The failover time runs from the fault to the first write on the new primary; for a fault "
        "that builds up, from the former primary's last commit. A fault that is held until a "
        "failover may get none. Its outages then count together, and one that only the undo has "
        "ended does not pass. Writes must also keep succeeding: the check fails in any scenario if "
        "5% of the first attempts, and at least three, fail in the last 10 s. The brownout is all "
        "poor service after the first fault in which writes succeed, by 90% of the baseline's rate "
        "and twice its p99. That includes the time of an active fault. Use `new-connections: "
        "reported` if a scenario exhausts max_connections on purpose; failed logins then prolong "
        "no stress either.",
    .advice = "The reason names the largest phase of the outage, and the setting behind it. If a "
              "node accepted direct writes meanwhile, look at the proxy's health checks.",
    .negative_control = "tests/calibration/test_calibration_writes.c: failover never comes",
    .params = params,
    .of_faults = true,
    .judges_expectations = true,
    .judges_outages = true,
    .limitation = "Delays that an application's own pool adds are not seen, nor are outages "
                  "between two attempts. Ordeal's clients replace a connection that has not "
                  "answered for 2 to 10 s; a client without timeouts may wait much longer.",
    .example = "max=30s",
    .evaluate = evaluate,
};
