/* SPDX-License-Identifier: MIT */
/*
 * One scan of the acknowledgements of a period collects the workload's times and latencies. The
 * error of the rate is the standard error over parts of 250 ms, and that of the p99 comes from
 * neighboring ranks. The baseline may be most of a run and several checks need it, so it is
 * computed once.
 */
#include "orchestrator/analysis/outage/service.h"

#include <assert.h>
#include <math.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"

enum { PART_MS = 250 }; /* the rate's error is that of the mean of such parts */

/* --- estimates -------------------------------------------------------------------------------- */

static size_t part_of(int64_t since_ns, int64_t part_ns, size_t parts)
{
    size_t part = (size_t) (since_ns / part_ns);

    return part < parts ? part : parts - 1;
}

/*
 * Of the parts' rates from their mean. `instants` ascend. The empty parts are only counted, because
 * a wrong timestamp can make them billions.
 */
static double squared_deviations(const struct series *instants, int64_t from_ns, int64_t to_ns,
                                 size_t parts)
{
    int64_t part_ns = (to_ns - from_ns) / (int64_t) parts;
    double seconds = (double) (to_ns - from_ns) / NS_PER_SECOND, squares = 0;
    double rate = (double) instants->count / seconds;
    size_t empty = parts;

    for (size_t first = 0, end = 0; first < instants->count; first = end, empty--) {
        size_t part = part_of(instants->values[first] - from_ns, part_ns, parts);
        while (end < instants->count &&
               part_of(instants->values[end] - from_ns, part_ns, parts) == part)
            end++;
        double off = (double) (end - first) * (double) parts / seconds - rate;
        squares += off * off;
    }
    return squares + (double) empty * rate * rate;
}

/* The error is measured from the parts, since no load is even, least of all a closed loop. */
static struct estimate rate_of(const struct series *instants, int64_t from_ns, int64_t to_ns)
{
    size_t parts = (size_t) ((to_ns - from_ns) / (PART_MS * NS_PER_MS));
    double seconds = (double) (to_ns - from_ns) / NS_PER_SECOND;
    double rate = (double) instants->count / seconds;

    if (parts < 2)
        return (struct estimate){rate, 0, 2 * rate};
    double squares = squared_deviations(instants, from_ns, to_ns, parts);
    double error = sqrt(squares / (double) (parts - 1) / (double) parts);
    return (struct estimate){rate, rate > error ? rate - error : 0, rate + error};
}

/* The number of writes above the p99 varies by its square root, and so does the rank of the p99. */
static struct estimate p99_of(struct series *latencies)
{
    size_t slower = latencies->count / 100;
    size_t chance = (size_t) ceil(sqrt((double) slower));
    size_t last = latencies->count - 1;
    struct estimate p99;

    assert(latencies->count >= SERVICE_LEAST);
    p99.value = (double) series_select_quantile(latencies, 99);
    p99.low = (double) series_select(latencies, last - slower - chance);
    p99.high = (double) series_select(latencies, slower > chance ? last - slower + chance : last);
    return p99;
}

/* The cluster might have served a stalled worker at once, and as well as in the remaining time. */
static void allow_for_stalls(struct service *service, size_t outside_stalls,
                             struct series *undelayed)
{
    int64_t running_ns = service->to_ns - service->from_ns - service->stalled_ns;
    /* without any time outside stalls, no rate can be excluded */
    double rate = running_ns > 0 ? (double) outside_stalls * NS_PER_SECOND / (double) running_ns
                                 : (double) NS_PER_SECOND;

    service->rate.high += MAX(rate - service->rate.value, 0);
    if (service->count < SERVICE_LEAST)
        return;
    service->p99_ns.low = p99_of(undelayed).low;
}

/* --- some time -------------------------------------------------------------------------------- */

/*
 * A write that was scheduled in the period and answered after it counts among the latencies, or a
 * stall at its end would not show. The baseline leaves such writes out, since the fault delayed
 * them, and includes commits that a later failover lost.
 */
static struct service measure(const struct outage *outage, int64_t from_ns, int64_t to_ns,
                              bool baseline)
{
    struct service service = {.from_ns = from_ns, .to_ns = to_ns};
    OWNED_ARENA struct arena *scratch = arena_new();
    struct series instants = {.arena = scratch}, latencies = {.arena = scratch};
    struct series undelayed = {.arena = scratch};
    size_t end = outage_ack_index(outage, to_ns + outage->slowest_ns), outside_stalls = 0;

    if (to_ns <= from_ns)
        return service;
    for (size_t i = outage_ack_index(outage, from_ns); i < end; i++) {
        const struct ack *ack = &outage->acks[i];
        int64_t counts_at_ns = baseline ? ack->done_ns : ack->scheduled_ns;
        if (!ack->workload || counts_at_ns >= to_ns || (!baseline && !ack->serves))
            continue;
        /* the burst after a stall is no unevenness of the cluster */
        int64_t at_ns = ack->delayed ? ack->scheduled_ns : ack->done_ns;
        if (at_ns >= from_ns && at_ns < to_ns) {
            series_add(&instants, at_ns);
            outside_stalls += periods_skip(&outage->workload_stalls, at_ns) == at_ns;
        }
        series_add(&latencies, ack->done_ns - ack->scheduled_ns);
        series_add(&undelayed, outage_least_latency_ns(outage, ack));
    }
    service.count = latencies.count;
    series_sort(&instants);
    service.rate = rate_of(&instants, from_ns, to_ns);
    service.p50_ns = series_select_quantile(&latencies, 50);
    if (service.count >= SERVICE_LEAST)
        service.p99_ns = p99_of(&latencies);
    service.stalled_ns = periods_within_ns(&outage->workload_stalls, from_ns, to_ns);
    allow_for_stalls(&service, outside_stalls, &undelayed);
    return service;
}

struct service service_measure(const struct outage *outage, int64_t from_ns, int64_t to_ns)
{
    return measure(outage, from_ns, to_ns, false);
}

/* --- the baseline ----------------------------------------------------------------------------- */

static int64_t first_write_ns(const struct outage *outage, int64_t fallback_ns)
{
    for (size_t i = 0; i < outage->count; i++)
        if (outage->acks[i].workload)
            return outage->acks[i].done_ns;
    return fallback_ns;
}

int64_t service_usual_p99_ns(const struct outage *outage, const struct service *baseline)
{
    enum { MOST_SECONDS = 60 };
    OWNED_ARENA struct arena *scratch = arena_new();
    struct series seconds = {.arena = scratch};
    int64_t first_ns = MAX(baseline->from_ns, baseline->to_ns - MOST_SECONDS * NS_PER_SECOND);

    /* The first of them may overlap the next, so that no stall is left out. */
    for (int64_t to_ns = baseline->to_ns; to_ns > first_ns; to_ns -= NS_PER_SECOND) {
        int64_t from_ns = MAX(to_ns - NS_PER_SECOND, first_ns);
        const struct service second =
            measure(outage, from_ns, MIN(from_ns + NS_PER_SECOND, baseline->to_ns), true);

        if (second.count >= SERVICE_LEAST)
            series_add(&seconds, (int64_t) second.p99_ns.value);
    }
    int64_t whole_ns = (int64_t) baseline->p99_ns.value;
    size_t rarer = seconds.count / (SERVICE_WINDOW_MS / 1000 + 1); /* than once in a window */
    return seconds.count == 0 ? whole_ns : series_select(&seconds, seconds.count - 1 - rarer);
}

const char *service_baseline(const struct outage *outage, int64_t fault_ns, double asked,
                             struct service *ret_service)
{
    int64_t from_ns = first_write_ns(outage, fault_ns) + SERVICE_WARM_UP_MS * NS_PER_MS;
    int64_t length_ns = fault_ns - from_ns;

    if (outage->baseline->from_ns != from_ns || outage->baseline->to_ns != fault_ns)
        *outage->baseline = measure(outage, from_ns, fault_ns, true);
    struct service service = *outage->baseline;
    *ret_service = service;
    if (length_ns < SERVICE_BASELINE_LEAST_MS * NS_PER_MS || service.count < SERVICE_LEAST)
        return arena_printf(outage->arena,
                            "the baseline is too short (%zu writes in %.1f s after the first "
                            "second, %d in %d s needed)",
                            service.count, length_ns < 0 ? 0.0 : in_ms(length_ns) / 1000,
                            SERVICE_LEAST, SERVICE_BASELINE_LEAST_MS / 1000);
    if (service.rate.value * 100 < asked * SERVICE_GOODPUT_PERCENT)
        return arena_printf(outage->arena,
                            "the baseline reached only %.0f of the %.0f writes/s requested",
                            service.rate.value, asked);
    return NULL;
}
