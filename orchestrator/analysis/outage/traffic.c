/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/traffic.h"

#include <math.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "orchestrator/analysis/outage/outage.h"

struct interval {
    int64_t from_ns, to_ns;
};

/* Per second of load; unknown when the load ran for less than half of the interval. */
static double rate_in(struct interval interval, struct interval load, size_t count)
{
    int64_t from_ns = load.from_ns > interval.from_ns ? load.from_ns : interval.from_ns;
    int64_t to_ns = load.to_ns < interval.to_ns ? load.to_ns : interval.to_ns;

    if (2 * (to_ns - from_ns) < interval.to_ns - interval.from_ns)
        return (double) NAN;
    return (double) count * (double) NS_PER_SECOND / (double) (to_ns - from_ns);
}

static void collect_latencies(const struct outage *outage, struct interval interval,
                              struct series *latencies)
{
    size_t end = outage_ack_index(outage, interval.to_ns);

    latencies->count = 0;
    for (size_t i = outage_ack_index(outage, interval.from_ns); i < end; i++)
        if (outage->acks[i].workload)
            series_add(latencies, outage->acks[i].done_ns - outage->acks[i].scheduled_ns);
}

void traffic_series(struct analysis *analysis, struct time_grid *grid)
{
    OWNED_ARENA struct arena *scratch = arena_new();
    const struct outage *outage = outage_of(analysis);
    const struct interval load = {outage->work_from_ns, outage->work_until_ns};
    const struct interval workload = {outage->work_from_ns, outage->workload_until_ns};
    double *commits = time_grid_add(grid, "commits", NULL, "1/s");
    double *p50 = time_grid_add(grid, "latency_p50", NULL, "ms");
    double *p99 = time_grid_add(grid, "latency_p99", NULL, "ms");
    double *failed = time_grid_add(grid, "failed_attempts", NULL, "1/s");
    struct series latencies = {.arena = scratch};

    for (size_t i = 0; outage->unreadable == NULL && i < grid->count; i++) {
        int64_t from_ns = grid->from_ns + (int64_t) i * grid->step_ns;
        struct interval interval = {from_ns, from_ns + grid->step_ns};

        collect_latencies(outage, interval, &latencies);
        commits[i] = rate_in(interval, workload, latencies.count);
        failed[i] = rate_in(interval, load,
                            outage_failure_index(outage, interval.to_ns) -
                                outage_failure_index(outage, interval.from_ns));
        if (latencies.count == 0)
            continue;
        p50[i] = in_ms(series_select_quantile(&latencies, 50));
        p99[i] = in_ms(series_select_quantile(&latencies, 99));
    }
}
