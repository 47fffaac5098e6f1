/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/service_return.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/outage/primaries.h"
#include "orchestrator/analysis/outage/workload.h"

enum { SLOWER = 2, NOTICEABLE_MS = 25 }; /* than the baseline's p99 */
enum { LAST_MS = 3000 };

#define NOT_RESUMED "writes did not resume"

static int64_t undisturbed_until_ns(const struct outage *outage)
{
    const struct injected *first = injections_first(outage->faults);

    return first != NULL ? first->f0_ns : outage->workload_until_ns;
}

/* Each 50 ms take memory. A running worker writes a beat in each, so more mean a wrong timestamp.
 */
static bool has_impossible_length(const struct record *record, const struct outage *outage)
{
    enum { BEAT_MS = 50, BEATS_A_DAY = 24 * 3600 * 1000 / BEAT_MS };

    return outage->count > 0 &&
           (outage->workload_until_ns -
            MIN(outage->acks[0].done_ns, undisturbed_until_ns(outage))) /
                   (BEAT_MS * NS_PER_MS) >
               (int64_t) record->ledger_counts.kinds[LEDGER_BEAT] + BEATS_A_DAY;
}

static const char *obstacle(const struct record *record, const struct outage *outage)
{
    if (outage->unreadable != NULL)
        return outage->unreadable;
    EACH (fault, *outage->faults)
        if (!fault->placed)
            return "the time of a fault on the client's clock is unknown";
    return has_impossible_length(record, outage)
               ? "the timestamps of the ledgers span more time than the load ran"
               : NULL;
}

/* The cluster serves without a node that is still booting. */
static int64_t end_of(const struct injected *fault)
{
    if (!fault->holds)
        return MAX(fault->f1_ns, fault->f0_ns + 1);
    if (fault->undone_ns == 0)
        return INT64_MAX - NS_PER_SECOND;
    return fault->powers_off ? fault->held_ns : fault->undone_ns;
}

/* A later gap without a failover is poor service, and does not start the time anew. */
static struct periods quiet_periods(const struct outage *outage, const struct injections *faults)
{
    struct periods all = {.arena = outage->arena}, near = all, disturbed = all;

    EACH (fault, *faults) {
        periods_add(&disturbed, injected_since_ns(fault), end_of(fault));
        periods_add(&near, fault->f0_ns, end_of(fault) + NS_PER_SECOND);
    }
    for (const struct gap *gap = outage->gaps; gap < outage->gaps + outage->gap_count; gap++)
        if (gap->to > gap->from || (gap->end_ns - gap->begin_ns >= NS_PER_SECOND &&
                                    periods_within_ns(&near, gap->begin_ns, gap->end_ns) > 0))
            periods_add(&disturbed, gap->begin_ns, gap->end_ns);
    periods_add(&all, injections_first(faults)->f0_ns, outage->workload_until_ns);
    return periods_without(&all, &disturbed);
}

/* The p99 that counts as normal unless one is promised. */
static int64_t service_p99_limit_ns(int64_t usual_ns)
{
    return MAX(SLOWER * usual_ns, usual_ns + NOTICEABLE_MS * NS_PER_MS);
}

static struct service at_end_of(const struct outage *outage, struct period period)
{
    return service_measure(outage, MAX(period.from_ns, period.until_ns - LAST_MS * NS_PER_MS),
                           period.until_ns);
}

/* From when the stated load ran too. */
static void measure_before(const struct record *record, const struct outage *outage,
                           const struct service *baseline, struct service_return *found)
{
    const struct event_baseline *event = RECORD_FIRST(record, baseline);
    struct periods all = {.arena = outage->arena};

    found->before =
        (struct period){MAX(baseline->from_ns, event != NULL ? event->from : 0), baseline->to_ns};
    if (found->before.until_ns > outage->workload_until_ns || outage->count == 0)
        return;
    periods_add(&all, found->before.from_ns, found->before.until_ns);
    found->rate_before = poor_time_of(outage, &all, found->before,
                                      (struct service_limits){.rate = found->limits.rate});
    found->p99_before = poor_time_of(outage, &all, found->before,
                                     (struct service_limits){.p99_ns = found->limits.p99_ns});
    found->start = *baseline;
}

/* Returns why the service after the faults is unknown, or NULL. */
static const char *measure_after(const struct outage *outage, const char *too_short,
                                 struct service_return *found)
{
    if (outage->longest.open)
        return NOT_RESUMED;
    const struct periods quiet = quiet_periods(outage, outage->faults);
    if (quiet.count == 0 || quiet.items[quiet.count - 1].until_ns < outage->workload_until_ns)
        return "the load ended before the fault did";
    const struct period last = quiet.items[quiet.count - 1];
    const struct poor_time rate =
        poor_time_of(outage, &quiet, last, (struct service_limits){.rate = found->limits.rate});
    if (too_short != NULL && rate.state != SERVICE_BACK) /* it may never have had that rate */
        return too_short;
    found->last = last;
    found->rate = rate;
    found->p99 =
        poor_time_of(outage, &quiet, last, (struct service_limits){.p99_ns = found->limits.p99_ns});
    found->both = poor_time_of(outage, &quiet, last, found->limits);
    found->end = at_end_of(outage, last);
    return NULL;
}

static struct service_return measure(const struct record *record, const struct outage *outage)
{
    const struct run_service_promise *promise = record->topology->promise.service;
    struct service_return found = {.unknown = obstacle(record, outage)};
    double asked = workload_rate(record);
    struct service baseline;

    if (found.unknown != NULL)
        return found;
    RECORD_EACH (record, load_reduced, reduced)
        if (reduced->yielded || reduced->stopped)
            return (struct service_return){.unknown = "Ordeal reduced its own load during the run"};
    const char *too_short = service_baseline(outage, undisturbed_until_ns(outage), 0, &baseline);
    if (too_short != NULL && (asked <= 0 || promise == NULL))
        return (struct service_return){.unknown = outage->longest.open ? NOT_RESUMED : too_short};
    found.usual_rate = too_short != NULL || (asked > 0 && asked < baseline.rate.value)
                           ? asked
                           : baseline.rate.value;
    const struct opt_int promised = promise != NULL ? promise->p99_ms : (struct opt_int){0};
    found.limits = (struct service_limits){
        .rate = found.usual_rate *
                (promise != NULL ? promise->rate_percent : SERVICE_GOODPUT_PERCENT) / 100,
        .p99_ns = promised.known ? promised.value * NS_PER_MS
                                 : service_p99_limit_ns(service_usual_p99_ns(outage, &baseline))};
    if (promise != NULL)
        measure_before(record, outage, &baseline, &found);
    if (outage->faults->count > 0)
        found.unknown = measure_after(outage, too_short, &found);
    return found;
}

static const char *rate_text(struct analysis *analysis, const struct service_return *found)
{
    const struct primaries primaries = primaries_find(analysis);
    const char *first =
        primaries_owner(&primaries, outage_timeline_at(primaries.outage,
                                                       injections_first(&analysis->faults)->f0_ns));
    const char *last =
        primaries_owner(&primaries, outage_timeline_at(primaries.outage, found->last.until_ns));
    bool moved = first != NULL && last != NULL && strcmp(first, last) != 0;

    return arena_printf(
        analysis->arena, "%.0f s after the %s, the %s%s committed %.0f of %.0f writes/s (%.0f%%)%s",
        in_ms(found->last.until_ns - found->last.from_ns) / 1000, moved ? "failover" : "fault",
        moved ? "new primary " : "primary", moved ? last : "", found->end.rate.value,
        found->usual_rate, 100 * found->end.rate.value / found->usual_rate,
        found->rate.state == SERVICE_NOT_BACK && found->end.rate.value >= found->limits.rate
            ? SERVICE_UNSTEADY
            : "");
}

const struct service_return *service_return_of(struct analysis *analysis)
{
    if (analysis->service == NULL) {
        analysis->service = arena_alloc(analysis->arena, sizeof *analysis->service);
        *analysis->service = measure(analysis->record, outage_of(analysis));
        if (analysis->service->unknown == NULL && analysis->faults.count > 0)
            analysis->service->rate_text = rate_text(analysis, analysis->service);
    }
    return analysis->service;
}

struct brownout brownout_of(struct analysis *analysis)
{
    enum { GAP_MS = 50 };
    const struct outage *outage = outage_of(analysis);
    double asked = workload_rate(analysis->record);
    struct brownout found = {.unknown = asked <= 0 ? "the workload has no fixed rate"
                                        : outage->longest.open
                                            ? NOT_RESUMED
                                            : obstacle(analysis->record, outage)};
    struct period watched = {injections_first(&analysis->faults)->f0_ns, outage->workload_until_ns};
    struct periods all = {.arena = analysis->arena}, gaps = all;

    if (found.unknown == NULL)
        found.unknown = service_baseline(outage, watched.from_ns, asked, &found.baseline);
    if (found.unknown != NULL)
        return found;
    periods_add(&all, watched.from_ns, watched.until_ns);
    for (const struct gap *gap = outage->gaps; gap < outage->gaps + outage->gap_count; gap++)
        if (gap->end_ns - gap->begin_ns >= GAP_MS * NS_PER_MS)
            periods_add(&gaps, gap->begin_ns, gap->end_ns);
    bool undone = true;
    EACH (fault, analysis->faults) {
        watched.from_ns = MAX(watched.from_ns, fault->f0_ns);
        undone = undone && end_of(fault) < watched.until_ns;
    }
    gaps = periods_without(&gaps, &outage->workload_stalls); /* these may hide poor service */
    const struct periods answered = periods_without(&all, &gaps);
    found.time = poor_time_of(
        outage, &answered, watched,
        (struct service_limits){found.baseline.rate.value * SERVICE_GOODPUT_PERCENT / 100,
                                SLOWER * (int64_t) found.baseline.p99_ns.value, false});
    if (!undone)
        found.time.state = SERVICE_NOT_JUDGED;
    return found;
}
