/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/samples/memory_levels.h"

#include "lib/base/owned.h"
#include "orchestrator/analysis/samples/samples.h"
#include "orchestrator/analysis/series.h"

enum { PEAK_SAMPLES = 10, MOST_SAMPLES = 3000 };

struct point {
    int64_t at_ns, bytes;
    int64_t unknown_bytes; /* so much more may be in swap */
    int32_t connections;
    bool standby;
};

struct points {
    struct arena *arena;
    size_t count;
    struct point *items;
};

/* --- samples ---------------------------------------------------------------------------------- */

/* A server that is down says nothing about its memory when it is up. */
static void take_sample(struct points *points, int64_t at_ns, const struct kernel_sample *sample)
{
    struct opt_int connections = sample_connections(sample);
    struct opt_int swapped = sample_cgroup_swap(sample), of_node = sample_node_swap(sample);

    if (sample->cgroup == NULL || !sample->cgroup->anon.known || !connections.known ||
        (!swapped.known && !of_node.known))
        return;
    points->items[points->count++] = (struct point){
        .at_ns = at_ns,
        .bytes = sample->cgroup->anon.value + (swapped.known ? swapped.value : 0),
        .unknown_bytes = swapped.known ? 0 : of_node.value,
        .connections = (int32_t) connections.value,
        .standby = sample->pg->startup != NULL && sample->pg->startup->processes > 0};
}

static struct points read_points(struct arena *arena, struct record_stream *stream,
                                 struct sample_range range, struct memory_levels *levels)
{
    struct sample_cursor at = samples_in(stream, range);
    struct points points = {.arena = arena,
                            .items = arena_array(arena, at.end - at.first, sizeof(struct point))};

    while (samples_next(&at))
        take_sample(&points, at.ns, at.kernel);
    if (levels->problem == NULL) {
        levels->problem = at.problem;
        levels->damaged = at.damaged;
    }
    return points;
}

/* --- levels ----------------------------------------------------------------------------------- */

/* Of the samples from a time on that have at least so many connections. */
static struct memory_level level_of(struct points points, int64_t from_ns, int64_t least)
{
    struct series bytes = {.arena = points.arena};
    struct memory_level level = {0};
    int64_t connections = 0, unknown_bytes = 0;

    EACH (point, points) {
        if (point->at_ns < from_ns || point->connections < least)
            continue;
        series_add(&bytes, point->bytes);
        connections += point->connections;
        unknown_bytes = point->unknown_bytes > unknown_bytes ? point->unknown_bytes : unknown_bytes;
        level.standby = point->standby;
    }
    series_sort(&bytes);
    level.count = bytes.count;
    level.bytes = series_quantile(&bytes, 50);
    level.spread_bytes = series_quantile(&bytes, 90) - series_quantile(&bytes, 10) + unknown_bytes;
    level.connections = bytes.count == 0 ? 0 : (double) connections / (double) bytes.count;
    return level;
}

/* When half of the samples with at least so many connections are over. */
static int64_t middle_of(struct points points, int64_t least)
{
    struct series times = {.arena = points.arena};

    EACH (point, points)
        if (point->connections >= least)
            series_add(&times, point->at_ns);
    return series_quantile(&times, 50);
}

static struct memory_level peak_of(struct points points, double usual)
{
    struct series connections = {.arena = points.arena};

    EACH (point, points)
        series_add(&connections, point->connections);
    if (connections.count < PEAK_SAMPLES)
        return (struct memory_level){0};
    series_sort(&connections);
    int64_t most = connections.values[connections.count - PEAK_SAMPLES];
    int64_t least = most - (int64_t) (((double) most - usual) / 10);
    return level_of(points, middle_of(points, least), least);
}

struct memory_levels memory_levels_find(struct analysis *analysis, const char *node,
                                        const struct windows *windows, bool exact_peak)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct record_stream *stream = samples_stream(analysis, node, "kernel");
    const struct sample_range before = {windows->before_from_ns, windows->before_to_ns,
                                        .most = MOST_SAMPLES};
    const struct sample_range after = {windows->after_from_ns, windows->after_to_ns,
                                       .most = MOST_SAMPLES};
    const struct sample_range later = {windows->before_to_ns + 1, INT64_MAX,
                                       .most = exact_peak ? 0 : MOST_SAMPLES};
    struct memory_levels levels = {0};

    levels.before = level_of(read_points(arena, stream, before, &levels), INT64_MIN, 0);
    levels.after = level_of(read_points(arena, stream, after, &levels), INT64_MIN, 0);
    levels.peak = peak_of(read_points(arena, stream, later, &levels), levels.before.connections);
    return levels;
}
