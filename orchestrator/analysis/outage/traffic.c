/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/traffic.h"

#include <math.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "orchestrator/analysis/outage/outage.h"

static constexpr int64_t FINEST_NS = TIME_GRID_FINEST_MS * NS_PER_MS;

struct bucket {
    int64_t from_ns, to_ns;
};

/* Per second of load; unknown when the load ran for less than half of the finest interval. */
static double rate_in(struct bucket interval, struct bucket load, size_t count)
{
    int64_t from_ns = load.from_ns > interval.from_ns ? load.from_ns : interval.from_ns;
    int64_t to_ns = load.to_ns < interval.to_ns ? load.to_ns : interval.to_ns;

    if (2 * (to_ns - from_ns) < FINEST_NS)
        return (double) NAN;
    return (double) count * (double) NS_PER_SECOND / (double) (to_ns - from_ns);
}

static void collect_latencies(const struct outage *outage, struct bucket interval,
                              struct series *latencies)
{
    size_t end = outage_ack_index(outage, interval.to_ns);

    latencies->count = 0;
    for (size_t i = outage_ack_index(outage, interval.from_ns); i < end; i++)
        if (outage->acks[i].workload)
            series_add(latencies, outage->acks[i].done_ns - outage->acks[i].scheduled_ns);
}

static double commit_rate(const struct outage *outage, struct bucket interval)
{
    size_t end = outage_ack_index(outage, interval.to_ns), count = 0;

    for (size_t i = outage_ack_index(outage, interval.from_ns); i < end; i++)
        count += outage->acks[i].workload;
    return rate_in(interval, (struct bucket){outage->work_from_ns, outage->workload_until_ns},
                   count);
}

static double failure_rate(const struct outage *outage, struct bucket interval)
{
    return rate_in(interval, (struct bucket){outage->work_from_ns, outage->work_until_ns},
                   outage_failure_index(outage, interval.to_ns) -
                       outage_failure_index(outage, interval.from_ns));
}

static void set_rate(struct time_series *series, size_t index, const struct outage *outage,
                     struct bucket interval,
                     double (*rate)(const struct outage *outage, struct bucket interval))
{
    int64_t slice_ns = time_slice_ns(interval.to_ns - interval.from_ns);

    series->values[index] = rate(outage, interval);
    for (int64_t at_ns = interval.from_ns; at_ns < interval.to_ns; at_ns += slice_ns)
        time_series_widen(series, index, rate(outage, (struct bucket){at_ns, at_ns + slice_ns}));
}

static void spread_drops(const struct time_grid *grid, const struct dropped_starts *drops,
                         double *rates)
{
    int64_t to_ns = drops->to_ns + 1, at_ns = MAX(drops->from_ns, grid->from_ns);
    double rate = (double) drops->count * NS_PER_SECOND / (double) (to_ns - drops->from_ns);

    for (size_t i = time_grid_index(grid, at_ns); i < grid->count && at_ns < to_ns; i++) {
        int64_t end_ns = MIN(grid->from_ns + (int64_t) (i + 1) * grid->step_ns, to_ns);

        rates[i] += rate * (double) (end_ns - at_ns) / (double) grid->step_ns;
        at_ns = end_ns;
    }
}

static void add_dropped_starts(const struct outage *outage, struct time_grid *grid)
{
    double *rates = time_grid_add(grid, "dropped_starts", NULL, "1/s");

    for (size_t i = 0; i < grid->count; i++)
        rates[i] = 0;
    EACH (drops, outage->drops)
        spread_drops(grid, drops, rates);
}

void traffic_series(struct analysis *analysis, struct time_grid *grid)
{
    OWNED_ARENA struct arena *scratch = arena_new();
    const struct outage *outage = outage_of(analysis);
    struct time_series *commits = time_grid_append(grid, "commits", NULL, "1/s");
    double *p50 = time_grid_add(grid, "latency_p50", NULL, "ms");
    double *p99 = time_grid_add(grid, "latency_p99", NULL, "ms");
    struct time_series *failed = time_grid_append(grid, "failed_attempts", NULL, "1/s");
    double *slowest = time_grid_add(grid, "latency_max", NULL, "ms");
    struct series latencies = {.arena = scratch};

    for (size_t i = 0; outage->unreadable == NULL && i < grid->count; i++) {
        int64_t from_ns = grid->from_ns + (int64_t) i * grid->step_ns;
        struct bucket interval = {from_ns, from_ns + grid->step_ns};

        set_rate(commits, i, outage, interval, commit_rate);
        set_rate(failed, i, outage, interval, failure_rate);
        collect_latencies(outage, interval, &latencies);
        if (latencies.count == 0)
            continue;
        p50[i] = in_ms(series_select_quantile(&latencies, 50));
        p99[i] = in_ms(series_select_quantile(&latencies, 99));
        slowest[i] = in_ms(series_select_quantile(&latencies, 100));
    }
    if (outage->unreadable == NULL && outage->drops.count > 0)
        add_dropped_starts(outage, grid);
}
