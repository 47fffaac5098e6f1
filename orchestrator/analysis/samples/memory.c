/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/samples/memory.h"

#include <stdcountof.h>

#include "lib/base/clock.h"
#include "lib/data/list.h"
#include "orchestrator/analysis/samples/samples.h"

enum { BASELINE_MS = 60000, BASELINE_LEAST_MS = 1000, WINDOW_MOST_MS = 2 * MEMORY_WINDOW_MS };
static constexpr double MIB = 1024.0 * 1024;
static constexpr double MORE_SWAP_IN = MIB; /* bytes a second */
static constexpr double MORE_STALLED = 0.05;

enum counter { SWAP_IN /* bytes */, STALLED /* us */, LEFT /* bytes, now */, COUNTERS };

struct sample {
    int64_t at_ns;                                 /* client node's clock */
    int64_t of_group[COUNTERS], of_node[COUNTERS]; /* -1: not there */
};

struct samples {
    struct arena *arena;
    struct sample_cursor cursor; /* they are read as far as they are needed */
    size_t count;
    struct sample *items;
};

struct reading {
    int64_t began_ns;
    struct samples before, after;
    struct samples ends;     /* the first and the last of `after` */
    bool by_group[COUNTERS]; /* which of the two counts */
};

/* --- reading ---------------------------------------------------------------------------------- */

static int64_t bytes_of(struct opt_int pages, struct opt_int page_bytes)
{
    return pages.known && page_bytes.known ? pages.value * page_bytes.value : -1;
}

static int64_t some_of(const struct sample_pressure *pressure)
{
    return pressure == NULL ? -1 : pressure->some_us;
}

static int64_t left_of(struct opt_int swapped)
{
    if (!swapped.known)
        return -1;
    return swapped.value > 0 ? swapped.value : 0;
}

static struct sample sample_of(const struct sample_cursor *at)
{
    const struct kernel_sample *kernel = at->kernel;
    const struct sample_cgroup *group = kernel->cgroup;
    struct opt_int page_bytes = at->stream->page_bytes;

    return (struct sample){
        .at_ns = at->ns,
        .of_group = {group == NULL ? -1 : bytes_of(group->refault_anon, page_bytes),
                     group == NULL ? -1 : some_of(group->pressure),
                     left_of(sample_cgroup_swap(kernel))},
        .of_node = {kernel->vm == NULL ? -1 : bytes_of(kernel->vm->pswpin, page_bytes),
                    kernel->psi == NULL ? -1 : some_of(kernel->psi->memory),
                    left_of(sample_node_swap(kernel))}};
}

/* Reads up to the sample with that index; false when there are fewer. */
static bool read_up_to(struct samples *samples, size_t index)
{
    while (samples->count <= index && samples_next(&samples->cursor))
        *LIST_ADD(samples->arena, *samples) = sample_of(&samples->cursor);
    return index < samples->count;
}

/* --- rates ------------------------------------------------------------------------------------ */

static int64_t value_of(const struct reading *reading, const struct sample *sample,
                        enum counter counter)
{
    return reading->by_group[counter] ? sample->of_group[counter] : sample->of_node[counter];
}

/* The group's where the kernel counts for groups, both before the faults and after them. */
static void choose_counters(struct reading *reading)
{
    const struct sample *before = &reading->before.items[reading->before.count - 1];
    const struct sample *after = &reading->ends.items[reading->ends.count - 1];

    for (enum counter counter = SWAP_IN; counter < COUNTERS; counter++)
        reading->by_group[counter] =
            before->of_group[counter] >= 0 && after->of_group[counter] >= 0;
}

/* A second; negative when one of them lacks it, or the counter began anew. */
static double rate_of(const struct reading *reading, const struct sample *begin,
                      const struct sample *end, enum counter counter)
{
    int64_t first = value_of(reading, begin, counter);
    int64_t last = value_of(reading, end, counter);

    if (first < 0 || end->at_ns <= begin->at_ns)
        return -1;
    return (double) (last - first) * NS_PER_SECOND / (double) (end->at_ns - begin->at_ns);
}

static struct memory_rates rates_of(const struct reading *reading, const struct sample *begin,
                                    const struct sample *end)
{
    double stalled_us = rate_of(reading, begin, end, STALLED);

    return (struct memory_rates){.swap_in = rate_of(reading, begin, end, SWAP_IN),
                                 .stalled = stalled_us < 0 ? -1 : stalled_us / 1000000};
}

/* The sampler finds the server's group a little after its own begin. */
static struct memory_rates baseline_of(const struct reading *reading)
{
    const struct samples *before = &reading->before;
    size_t first = 0;

    while (first + 1 < before->count && (value_of(reading, &before->items[first], SWAP_IN) < 0 ||
                                         value_of(reading, &before->items[first], STALLED) < 0))
        first++;
    if (first + 1 == before->count) /* one of the two is never counted */
        first = 0;
    return rates_of(reading, &before->items[first], &before->items[before->count - 1]);
}

/* --- back ------------------------------------------------------------------------------------- */

/* Was everything counted in this window that was counted before the faults? */
static bool is_seen(const struct memory_rates *before, const struct memory_rates *now)
{
    return (before->swap_in < 0 || now->swap_in >= 0) && (before->stalled < 0 || now->stalled >= 0);
}

static bool is_calm(const struct memory_rates *before, const struct memory_rates *now)
{
    return (before->swap_in < 0 || now->swap_in <= before->swap_in + MORE_SWAP_IN) &&
           (before->stalled < 0 || now->stalled <= before->stalled + MORE_STALLED);
}

/*
 * Each window begins at a sample; false when there is none. One that spans a gap of the samples
 * would hide what happened before or behind it.
 */
static bool find_back(struct reading *reading, struct memory *memory)
{
    struct samples *after = &reading->after;
    const int64_t most_ns = WINDOW_MOST_MS * NS_PER_MS;
    int64_t seen_ns = reading->began_ns;
    bool any = false, blind = reading->ends.items[0].at_ns - seen_ns > most_ns;

    for (size_t i = 0, end = 0; !memory->back && read_up_to(after, i); i++) {
        while (read_up_to(after, end) &&
               after->items[end].at_ns - after->items[i].at_ns < MEMORY_WINDOW_MS * NS_PER_MS)
            end++;
        if (end == after->count)
            break;
        const struct sample *begin = &after->items[i];
        blind = blind || after->items[end].at_ns - begin->at_ns > most_ns;
        if (after->items[end].at_ns - begin->at_ns > most_ns)
            continue;
        struct memory_rates now = rates_of(reading, begin, &after->items[end]);
        if (!is_seen(&memory->before, &now))
            continue;
        memory->now = now;
        memory->back = is_calm(&memory->before, &now);
        if (memory->back && (any || blind)) /* else nobody saw it otherwise */
            memory->back_ns = begin->at_ns - reading->began_ns;
        if (memory->back && blind)
            memory->unseen_ns = begin->at_ns - seen_ns;
        any = true;
        blind = false;
        seen_ns = begin->at_ns;
    }
    return any;
}

static const char *find_unknown(struct reading *reading, struct memory *memory)
{
    struct samples *before = &reading->before, *ends = &reading->ends;

    read_up_to(before, SIZE_MAX);
    read_up_to(ends, SIZE_MAX);
    if (before->count == 0 || before->items[before->count - 1].at_ns - before->items[0].at_ns <
                                  BASELINE_LEAST_MS * NS_PER_MS)
        return "the samples cover less than 1 s before the first fault";
    if (ends->count == 0)
        return "no samples were taken during the recovery";
    choose_counters(reading);
    memory->before = baseline_of(reading);
    memory->watched_ns = ends->items[ends->count - 1].at_ns - reading->began_ns;
    memory->left_bytes = value_of(reading, &ends->items[ends->count - 1], LEFT);
    if (memory->before.swap_in < 0 && memory->before.stalled < 0)
        return "the kernel reports neither swap-in nor memory pressure";
    return find_back(reading, memory) ? NULL : "the samples cover less than 2 s of the recovery";
}

/* The samples between the first fault and the recovery are not read. */
struct memory memory_find(struct analysis *analysis, const char *node, int64_t fault_ns,
                          int64_t began_ns)
{
    struct record_stream *stream = samples_stream(analysis, node, "kernel");
    const struct sample_range before = {.from_ns = fault_ns - BASELINE_MS * NS_PER_MS,
                                        .to_ns = fault_ns - 1};
    const struct sample_range after = {.from_ns = began_ns, .to_ns = INT64_MAX};
    const struct sample_range ends = {.from_ns = began_ns, .to_ns = INT64_MAX, .most = 1};
    struct reading reading = {
        .began_ns = began_ns,
        .before = {.arena = analysis->arena, .cursor = samples_in(stream, before)},
        .after = {.arena = analysis->arena, .cursor = samples_in(stream, after)},
        .ends = {.arena = analysis->arena, .cursor = samples_in(stream, ends)}};
    const struct sample_cursor *cursors[] = {&reading.before.cursor, &reading.after.cursor,
                                             &reading.ends.cursor};
    struct memory memory = {.node = node, .left_bytes = -1};

    memory.unknown = find_unknown(&reading, &memory);
    for (size_t i = 0; i < countof(cursors); i++)
        if (cursors[i]->problem != NULL)
            return (struct memory){.node = node,
                                   .unknown = cursors[i]->problem,
                                   .damaged = cursors[i]->damaged,
                                   .left_bytes = -1};
    return memory;
}

/* --- telling ---------------------------------------------------------------------------------- */

const char *memory_text(const struct memory *memory, struct arena *arena)
{
    const struct memory_rates *now = &memory->now, *before = &memory->before;
    const char *swap_in = "";
    const char *stalled = "";

    if (before->swap_in >= 0)
        swap_in = arena_printf(arena, "swap-in %.1f MiB/s (%.1f before the faults)",
                               now->swap_in / MIB, before->swap_in / MIB);
    if (before->stalled >= 0)
        stalled = arena_printf(arena, "%smemory pressure %.0f %% (%.0f %% before the faults)",
                               before->swap_in >= 0 ? ", " : "", now->stalled * 100,
                               before->stalled * 100);
    return arena_printf(arena, "%s%s", swap_in, stalled);
}

static json_t *number_or_null(double value, double unit)
{
    return value < 0 ? json_null() : json_real(value / unit);
}

json_t *memory_json(const struct memory *memory)
{
    bool known = memory->unknown == NULL;
    const struct memory_rates none = {-1, -1};
    const struct memory_rates *now = known ? &memory->now : &none;
    const struct memory_rates *before = known ? &memory->before : &none;

    return json_pack("{s:s, s:s?, s:b, s:o, s:o, s:o, s:o, s:o, s:o}", "node", memory->node,
                     "unjudged", memory->unknown, "back", memory->back, "back_ms",
                     memory->back ? json_integer(memory->back_ns / NS_PER_MS) : json_null(),
                     "swap_in_mib_s", number_or_null(now->swap_in, MIB), "swap_in_before_mib_s",
                     number_or_null(before->swap_in, MIB), "stalled_percent",
                     number_or_null(now->stalled, 0.01), "stalled_before_percent",
                     number_or_null(before->stalled, 0.01), "left_in_swap_bytes",
                     memory->left_bytes < 0 ? json_null() : json_integer(memory->left_bytes));
}
