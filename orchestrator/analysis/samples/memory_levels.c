/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/samples/memory_levels.h"

#include "lib/data/json.h"
#include "orchestrator/analysis/series.h"

enum { PEAK_SAMPLES = 10 };

struct point {
    int64_t at_ns, bytes, connections;
    bool standby;
};

struct memory_levels {
    struct arena *arena;
    size_t count, room;
    struct point *points;
};

/* --- samples ---------------------------------------------------------------------------------- */

static int64_t processes_of(const json_t *sample, const char *class)
{
    const json_t *classes = json_object_get(sample, "pg");

    return json_integer_value(json_array_get(json_object_get(classes, class), 0));
}

/* Version 1 of control groups counts swap together with memory. */
static int64_t swapped_bytes(const json_t *group)
{
    int64_t with_swap = json_number(group, "with_swap", -1);

    return with_swap < 0 ? json_number(group, "swap", 0)
                         : with_swap - json_number(group, "current", with_swap);
}

/* A server that is down holds nothing, and says nothing about what it holds when it is up. */
static void take_sample(void *argument, int64_t client_ns, const json_t *sample)
{
    struct memory_levels *held = argument;
    const json_t *group = json_object_get(sample, "cgroup");
    int64_t anonymous = json_number(group, "anon", -1);

    if (anonymous < 0 || processes_of(sample, "postmaster") == 0)
        return;
    if (held->count == held->room) {
        size_t room = held->room == 0 ? 1024 : 2 * held->room;
        held->points =
            arena_grow(held->arena, held->points, held->count, room, sizeof *held->points);
        held->room = room;
    }
    held->points[held->count++] = (struct point){.at_ns = client_ns,
                                                 .bytes = anonymous + swapped_bytes(group),
                                                 .connections = processes_of(sample, "backend"),
                                                 .standby = processes_of(sample, "startup") > 0};
}

enum status memory_levels_load(struct arena *arena, const struct record *record,
                               const struct record_samples *samples, const char *node,
                               struct memory_levels **ret_held, struct error *err)
{
    const struct record_stream *stream = record_samples_find(samples, node, "kernel");
    struct memory_levels *held = arena_alloc(arena, sizeof *held);

    if (stream == NULL || stream->problem != NULL)
        return error_set(err, STATUS_NOT_FOUND, "%s",
                         stream == NULL ? "it was not sampled" : stream->problem);
    held->arena = arena;
    *ret_held = held;
    return record_samples_read(record, stream, take_sample, held, err);
}

/* --- levels ----------------------------------------------------------------------------------- */

/* Of samples with at least so many connections. */
static struct memory_level level_with(const struct memory_levels *held, int64_t from_ns,
                                      int64_t to_ns, int64_t least_connections)
{
    struct series bytes = {.arena = held->arena};
    struct memory_level level = {0};
    int64_t connections = 0;

    for (size_t i = 0; i < held->count; i++) {
        const struct point *point = &held->points[i];

        if (point->at_ns < from_ns || point->at_ns > to_ns ||
            point->connections < least_connections)
            continue;
        series_add(&bytes, point->bytes);
        connections += point->connections;
        level.standby = point->standby;
    }
    series_sort(&bytes);
    level.count = bytes.count;
    level.bytes = series_quantile(&bytes, 50);
    level.spread_bytes = series_quantile(&bytes, 90) - series_quantile(&bytes, 10);
    level.connections = bytes.count == 0 ? 0 : (double) connections / (double) bytes.count;
    return level;
}

struct memory_level memory_level_of(const struct memory_levels *held, int64_t from_ns,
                                    int64_t to_ns)
{
    return level_with(held, from_ns, to_ns, 0);
}

/* When half of the samples with at least so many connections are over. */
static int64_t middle_of(const struct memory_levels *held, int64_t from_ns, int64_t least)
{
    struct series instants = {.arena = held->arena};

    for (size_t i = 0; i < held->count; i++)
        if (held->points[i].at_ns > from_ns && held->points[i].connections >= least)
            series_add(&instants, held->points[i].at_ns);
    return series_quantile(&instants, 50);
}

struct memory_level memory_level_of_peak(const struct memory_levels *held, int64_t from_ns,
                                         double usual)
{
    struct series connections = {.arena = held->arena};

    for (size_t i = 0; i < held->count; i++)
        if (held->points[i].at_ns > from_ns)
            series_add(&connections, held->points[i].connections);
    if (connections.count < PEAK_SAMPLES)
        return (struct memory_level){0};
    series_sort(&connections);
    int64_t most = connections.values[connections.count - PEAK_SAMPLES];
    int64_t least = most - (int64_t) (((double) most - usual) / 10);
    return level_with(held, middle_of(held, from_ns, least), INT64_MAX, least);
}
