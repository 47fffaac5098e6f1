/* SPDX-License-Identifier: MIT */
/* Each outage against its limit, and whether the load observed it well enough for a verdict. */
#include <inttypes.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/blind.h"
#include "orchestrator/analysis/outage/endpoint_cause.h"
#include "orchestrator/checks/failover.h"

/* How long the probe waits for a connection. A handshake on a busy host may take that long. */
#define HANDSHAKE_NS NS_PER_SECOND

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

bool failover_endpoint_failed(const struct failover *f, int64_t for_ns)
{
    return f->max_ns != 0 && for_ns > f->max_ns && f->outage->unreadable == NULL;
}

/* ": CAUSE" when the endpoint is to blame, else "". */
static const char *cause_text(const struct failover *f, const struct incident *incident)
{
    const char *cause = failover_endpoint_cause(f, incident);

    return cause == NULL ? "" : arena_printf(f->arena, ": %s", cause);
}

static bool breaks_continue(const struct failover *f, const struct incident *incident)
{
    return incident->fault != NULL && failover_length_ns(incident) > f->continue_max_ns &&
           step_expects(f->record, incident->fault->step).writes == WRITES_CONTINUE;
}

static void judge_continue(struct failover *f, const struct incident *incident)
{
    if (breaks_continue(f, incident))
        reasons_add(&f->wrong, "writes should continue, but stopped for %.0f ms%s",
                    in_ms(failover_length_ns(incident)), cause_text(f, incident));
}

static void judge_bound(struct failover *f, const struct incident *incident)
{
    int64_t value_ns = failover_judged_ns(f, incident);
    int64_t error_ns = failover_error_ns(incident);
    bool over = f->max_ns != 0 && value_ns - error_ns > f->max_ns;

    if (over && incident == f->longest && value_ns == failover_length_ns(incident))
        reasons_add(&f->wrong, "the outage exceeds the limit%s", cause_text(f, incident));
    else if (over)
        reasons_add(&f->wrong, "%.3f s \u00b1 %.3f s exceeds the limit%s", in_ms(value_ns) / 1000,
                    in_ms(error_ns) / 1000, cause_text(f, incident));
    else if (incident->gap.open)
        reasons_add(&f->doubtful, "writes did not resume in the remaining %.3f s of load%s",
                    in_ms(failover_length_ns(incident)) / 1000, cause_text(f, incident));
    else if (f->max_ns != 0 && value_ns + error_ns > f->max_ns)
        reasons_add(&f->doubtful, "too close to the limit to decide (\u00b1 %.3f s)",
                    in_ms(error_ns) / 1000);
}

/* A short gap beside the outage decides nothing, seen or not. */
static bool decides(const struct failover *f, const struct incident *incident)
{
    return incident == f->longest || incident->failover || breaks_continue(f, incident) ||
           (f->max_ns != 0 &&
            failover_judged_ns(f, incident) + failover_error_ns(incident) > f->max_ns);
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
        (!incident->failover && failover_length_ns(incident) <= f->blind_ns) ||
        is_last_hitch(f, incident))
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

/*
 * Service may have been back where nobody looked, which cuts an outage into pieces: the longest of
 * them is at least as long as all on average.
 */
static bool certainly_over(const struct failover *f, const struct incident *incident,
                           const struct blind *blind)
{
    int64_t seen_ns =
        failover_judged_ns(f, incident) - failover_error_ns(incident) - blind->total_ns;

    return f->max_ns != 0 && seen_ns / ((int64_t) blind->count + 1) > f->max_ns;
}

/* What happens to clients that had gone before says nothing about the fault. */
static void judge_workload_before(struct failover *f)
{
    const struct injected *first = injections_first(f->faults);
    int64_t window_ns = workload_window_ns(f->record);

    if (first == NULL || window_ns == 0 ||
        !workload_silent(f->outage, first->f0_ns - window_ns, first->f0_ns))
        return;
    reasons_add(&f->doubtful, "the workload committed nothing in the last %.1f s before the fault",
                in_ms(window_ns) / 1000);
}

/* Was anybody looking when it mattered? */
static void judge_sight(struct failover *f, const struct incident *incident)
{
    const struct gap *gap = &incident->gap;
    const unsigned roles =
        1U << LEDGER_WORKLOAD | 1U << LEDGER_ENDPOINT_OLD | 1U << LEDGER_ENDPOINT_NEW;
    struct blind blind = blind_find(f->record, roles, gap->begin_ns, gap->end_ns, f->blind_ns);
    int64_t tenth_ns = (gap->end_ns - gap->begin_ns) / 10;

    if (certainly_over(f, incident, &blind))
        return;
    if (blind.count > 0)
        reasons_add(&f->doubtful, "a load worker did not run for %.0f ms during the outage (%s)",
                    in_ms(blind.longest_ns), blind.path);
    if (gap->edge_ns > f->blind_ns && gap->edge_ns > tenth_ns && !gap->open)
        reasons_add(&f->doubtful,
                    "no probe data for %.0f ms at the start or end of the outage (%" PRIu64
                    " missed attempts)",
                    in_ms(gap->edge_ns), f->outage->missed);
}

void failover_judge_evidence(struct failover *f)
{
    judge_workload_before(f);
    for (size_t i = 0; i < f->incidents.count; i++)
        if (decides(f, &f->incidents.items[i]))
            judge_sight(f, &f->incidents.items[i]);
    if (f->outage->unreadable != NULL)
        reasons_add(&f->doubtful, "%s", f->outage->unreadable);
    if (f->outage->unplaced > 0)
        reasons_add(&f->doubtful, "%" PRIu64 " commits on an older timeline have no WAL position",
                    f->outage->unplaced);
}

/* --- new connections -------------------------------------------------------------------------- */

static const char *connections_text(const struct failover *f, const struct connection_gap *item)
{
    const char *endpoint = endpoint_address(f->record, f->arena);

    return arena_printf(f->arena,
                        "new connections%s%s were unavailable for %s%.3f s \u00b1 %.3f s "
                        "(established sessions for %.3f s)",
                        endpoint == NULL ? "" : " through the endpoint ",
                        endpoint == NULL ? "" : endpoint, item->gap.open ? "at least " : "",
                        in_ms(item->gap.end_ns - item->gap.begin_ns) / 1000,
                        in_ms(item->gap.resolution_ns) / 1000, in_ms(item->established_ns) / 1000);
}

/*
 * A gap between two acknowledgements is never shorter than the outage, so one within the limit
 * passes however it was observed. Returns whether it is within.
 */
static bool judge_connection_limit(struct failover *f, const struct connection_gap *item,
                                   int64_t value_ns, int64_t limit_ns, const char *limit)
{
    const struct gap *gap = &item->gap;

    if (value_ns <= limit_ns)
        return true;
    struct blind blind =
        blind_find(f->record, 1U << LEDGER_ENDPOINT_NEW, gap->begin_ns, gap->end_ns, f->blind_ns);
    int64_t seen_ns = value_ns - gap->resolution_ns - blind.total_ns;
    if (seen_ns / ((int64_t) blind.count + 1) > limit_ns)
        reasons_add(&f->wrong, "%s, %s", connections_text(f, item), limit);
    else
        reasons_add(&f->doubtful, "%s, possibly %s%s", connections_text(f, item), limit,
                    blind.count > 0 ? ": the probe was not running all the time" : "");
    return false;
}

static void judge_connections(struct failover *f, const struct connection_gap *item)
{
    const struct injected *fault = incidents_fault_of(f->record, f->faults, &item->gap);
    int64_t value_ns = stalls_outside_ns(&f->stalls, &item->gap);
    int64_t hitch_ns = f->continue_max_ns + (item->refused ? 0 : HANDSHAKE_NS);
    bool continues =
        fault != NULL && step_expects(f->record, fault->step).writes == WRITES_CONTINUE;

    if (f->max_ns != 0 && !judge_connection_limit(f, item, value_ns, f->max_ns, "over the limit"))
        return;
    if (continues && !judge_connection_limit(f, item, value_ns, hitch_ns,
                                             "longer than `writes: continue` allows"))
        return;
    if (item->gap.open && item->gap.end_ns - item->gap.begin_ns > hitch_ns)
        reasons_add(&f->doubtful, "%s, until the load ended", connections_text(f, item));
    else if (continues && value_ns > f->continue_max_ns)
        check_warning(f->result, "%s; none was refused, which points to slow handshakes",
                      connections_text(f, item));
}

/* --- all of them ------------------------------------------------------------------------------ */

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
    for (size_t i = 0; i < f->connections.count; i++)
        if (failover_requires(f, &f->connections.items[i]))
            judge_connections(f, &f->connections.items[i]);
    if (f->brownout_max_ns > 0 && f->faults->count > 0)
        brownout_judge(&f->brownout, f->brownout_max_ns, &f->wrong, &f->doubtful);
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
    reasons_add(failover_endpoint_failed(f, cause.ns) ? &f->wrong : &f->doubtful,
                "no write through the endpoint was acknowledged%s%s",
                cause.text == NULL ? "" : ": ", cause.text == NULL ? "" : cause.text);
}
