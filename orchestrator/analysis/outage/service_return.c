/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/service_return.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/outage/primaries.h"
#include "orchestrator/analysis/outage/workload.h"

#define WINDOW_NS (SERVICE_WINDOW_MS * NS_PER_MS)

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
        periods_add(&disturbed, fault->f0_ns, end_of(fault));
        periods_add(&near, fault->f0_ns, end_of(fault) + NS_PER_SECOND);
    }
    for (const struct gap *gap = outage->gaps; gap < outage->gaps + outage->gap_count; gap++)
        if (gap->to > gap->from || (gap->end_ns - gap->begin_ns >= NS_PER_SECOND &&
                                    periods_within_ns(&near, gap->begin_ns, gap->end_ns) > 0))
            periods_add(&disturbed, gap->begin_ns, gap->end_ns);
    periods_add(&all, injections_first(faults)->f0_ns, outage->workload_until_ns);
    return periods_without(&all, &disturbed);
}

/* The last 10 s of a period may be the start of normal service, so they never count. */
static struct return_time time_in(const struct outage *outage, struct period period,
                                  struct normal_service limits, bool excused)
{
    const struct periods normal = brownout_normal(outage, period, limits, excused);
    int64_t at_ns = period.from_ns, longest_ns = 0;

    EACH (part, normal) {
        longest_ns = MAX(longest_ns, part->from_ns - at_ns);
        at_ns = part->until_ns;
    }
    return (struct return_time){.seen = normal.count > 0 &&
                                        at_ns + WINDOW_NS > outage->workload_until_ns,
                                .ns = MAX(longest_ns, period.until_ns - WINDOW_NS - at_ns)};
}

static struct return_time longest_time(const struct outage *outage, const struct periods *quiet,
                                       struct normal_service limits)
{
    struct return_time longest = {0};

    EACH (period, *quiet) {
        const struct return_time most = time_in(outage, *period, limits, false);
        int64_t least_ns = most.ns > 0 ? time_in(outage, *period, limits, true).ns : 0;

        longest = (struct return_time){most.seen, MAX(longest.ns, most.ns),
                                       MAX(longest.least_ns, least_ns)};
    }
    return longest;
}

static struct service_return measure(const struct record *record, const struct outage *outage,
                                     const struct injections *faults)
{
    struct service_return found = {.unknown = brownout_obstacle(record, outage, faults)};
    double asked = workload_rate(record);
    struct service baseline;

    if (found.unknown != NULL)
        return found;
    RECORD_EACH (record, load_reduced, reduced)
        if (reduced->yielded || reduced->stopped)
            return (struct service_return){.unknown = "Ordeal reduced its own load during the run"};
    const char *too_short = service_baseline(outage, injections_first(faults)->f0_ns, 0, &baseline);
    if (too_short != NULL && (asked <= 0 || record->topology->promise.service == NULL))
        return (struct service_return){.unknown = too_short};
    const struct periods quiet = quiet_periods(outage, faults);
    if (quiet.count == 0 || quiet.items[quiet.count - 1].until_ns < outage->workload_until_ns)
        return (struct service_return){.unknown = "the load ended before the fault did"};
    found.usual_rate = too_short != NULL || (asked > 0 && asked < baseline.rate.value)
                           ? asked
                           : baseline.rate.value;
    const struct normal_service limits =
        brownout_limits(record, found.usual_rate, service_usual_p99_ns(outage, &baseline));
    found.rate = longest_time(outage, &quiet, (struct normal_service){limits.rate, INT64_MAX});
    if (too_short != NULL && !found.rate.seen) /* the cluster may never have had that rate */
        return (struct service_return){.unknown = too_short};
    found.all = longest_time(outage, &quiet, limits);
    found.last = quiet.items[quiet.count - 1];
    found.end = service_measure(outage,
                                found.last.until_ns -
                                    MIN(WINDOW_NS, (found.last.until_ns - found.last.from_ns) / 2),
                                found.last.until_ns);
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
        analysis->arena, "%.0f s after the %s, the %s%s committed %.0f of %.0f writes/s (%.0f%%)",
        in_ms(found->last.until_ns - found->last.from_ns) / 1000, moved ? "failover" : "fault",
        moved ? "new primary " : "primary", moved ? last : "", found->end.rate.value,
        found->usual_rate, 100 * found->end.rate.value / found->usual_rate);
}

const struct service_return *service_return_of(struct analysis *analysis)
{
    if (analysis->service == NULL) {
        analysis->service = arena_alloc(analysis->arena, sizeof *analysis->service);
        *analysis->service = measure(analysis->record, outage_of(analysis), &analysis->faults);
        if (analysis->service->unknown == NULL)
            analysis->service->rate_text = rate_text(analysis, analysis->service);
    }
    return analysis->service;
}
