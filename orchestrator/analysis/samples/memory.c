/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/samples/memory.h"

#include <stdio.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"

enum { BASELINE_MS = 60000, BASELINE_LEAST_MS = 1000, WINDOW_MOST_MS = 2 * MEMORY_WINDOW_MS };
#define MIB (1024.0 * 1024)
#define MORE_SWAP_IN MIB /* bytes a second */
#define MORE_STALLED 0.05

enum counter { SWAP_IN /* bytes */, STALLED /* us */, LEFT /* bytes, now */, COUNTERS };

struct sample {
    int64_t at_ns;                                 /* client node's clock */
    int64_t of_group[COUNTERS], of_node[COUNTERS]; /* -1: not there */
};

struct samples {
    struct arena *arena;
    size_t count, room;
    struct sample *items;
};

struct reading {
    const struct record *record;
    const char *node;
    int64_t fault_ns, began_ns;
    int64_t page_bytes;
    struct samples before, after;
    bool by_group[COUNTERS]; /* which of the two counts */
};

/* --- reading ---------------------------------------------------------------------------------- */

static void add_sample(struct samples *samples, const struct sample *sample)
{
    if (samples->count == samples->room) {
        size_t room = samples->room == 0 ? 128 : 2 * samples->room;
        samples->items =
            arena_grow(samples->arena, samples->items, samples->room, room, sizeof *samples->items);
        samples->room = room;
    }
    samples->items[samples->count++] = *sample;
}

static int64_t times(int64_t value, int64_t factor)
{
    return value < 0 ? -1 : value * factor;
}

static int64_t some_of(const json_t *pressure)
{
    const json_t *some = json_array_get(pressure, 0);

    return json_is_integer(some) ? json_integer_value(some) : -1;
}

static int64_t left_of_group(const json_t *group)
{
    int64_t both = json_number(group, "with_swap", -1);
    int64_t memory = json_number(group, "current", -1);

    if (both >= 0 && memory >= 0) /* read one after the other */
        return both > memory ? both - memory : 0;
    return json_number(group, "swap", -1);
}

static struct sample sample_of(const json_t *json, int64_t at_ns, int64_t page_bytes)
{
    const json_t *group = json_object_get(json, "cgroup");
    const json_t *memory = json_object_get(json, "mem");
    int64_t total = json_number(memory, "swap_total", -1);
    int64_t free = json_number(memory, "swap_free", -1);

    return (struct sample){
        .at_ns = at_ns,
        .of_group = {times(json_number(group, "refault_anon", -1), page_bytes),
                     some_of(json_object_get(group, "pressure")), left_of_group(group)},
        .of_node = {times(json_number(json_object_get(json, "vm"), "pswpin", -1), page_bytes),
                    some_of(json_object_get(json_object_get(json, "psi"), "memory")),
                    total < 0 || free < 0 ? -1 : (total - free) * 1024}};
}

/* What lies between the faults and the recovery is not looked at. */
static void take_sample(void *argument, int64_t at_ns, const json_t *json)
{
    struct reading *reading = argument;
    bool before = at_ns < reading->fault_ns && at_ns >= reading->fault_ns - BASELINE_MS * NS_PER_MS;

    if (!before && at_ns < reading->began_ns)
        return;
    struct sample sample = sample_of(json, at_ns, reading->page_bytes);
    add_sample(before ? &reading->before : &reading->after, &sample);
}

static enum status read_samples(struct reading *reading, const struct record_samples *samples,
                                struct error *err)
{
    const struct record_stream *stream = record_samples_find(samples, reading->node, "kernel");

    if (stream == NULL || stream->problem != NULL)
        return error_set(err, STATUS_NOT_FOUND, "%s",
                         stream == NULL ? "there are no samples of it" : stream->problem);
    reading->page_bytes = stream->page_bytes;
    return record_samples_read(reading->record, stream, take_sample, reading, err);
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
    const struct sample *after = &reading->after.items[reading->after.count - 1];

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
static bool find_back(const struct reading *reading, struct memory *memory)
{
    const struct samples *after = &reading->after;
    const int64_t most_ns = WINDOW_MOST_MS * NS_PER_MS;
    int64_t seen_ns = reading->began_ns;
    bool any = false, blind = after->items[0].at_ns - seen_ns > most_ns;

    for (size_t i = 0, end = 0; i < after->count && !memory->back; i++) {
        const struct sample *begin = &after->items[i];
        while (end < after->count &&
               after->items[end].at_ns - begin->at_ns < MEMORY_WINDOW_MS * NS_PER_MS)
            end++;
        if (end == after->count)
            break;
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
    const struct samples *before = &reading->before, *after = &reading->after;

    if (before->count == 0 || before->items[before->count - 1].at_ns - before->items[0].at_ns <
                                  BASELINE_LEAST_MS * NS_PER_MS)
        return "its samples do not show a second before the first fault";
    if (after->count == 0)
        return "there are no samples of it from the recovery";
    choose_counters(reading);
    memory->before = baseline_of(reading);
    memory->watched_ns = after->items[after->count - 1].at_ns - reading->began_ns;
    memory->left_bytes = value_of(reading, &after->items[after->count - 1], LEFT);
    if (memory->before.swap_in < 0 && memory->before.stalled < 0)
        return "its kernel counts neither swap-in nor memory pressure";
    return find_back(reading, memory) ? NULL : "its samples do not show 2 s of the recovery";
}

struct memory memory_judge(const struct record *record, const struct record_samples *samples,
                           const char *node, int64_t fault_ns, int64_t began_ns,
                           struct arena *arena)
{
    struct reading reading = {.record = record,
                              .node = node,
                              .fault_ns = fault_ns,
                              .began_ns = began_ns,
                              .before.arena = arena,
                              .after.arena = arena};
    struct memory memory = {.node = node, .left_bytes = -1};
    struct error error = {0};

    if (read_samples(&reading, samples, &error) != STATUS_OK)
        memory.unknown = arena_strdup(arena, error.message);
    else
        memory.unknown = find_unknown(&reading, &memory);
    return memory;
}

/* --- telling ---------------------------------------------------------------------------------- */

const char *memory_text(const struct memory *memory, struct arena *arena)
{
    const struct memory_rates *now = &memory->now, *before = &memory->before;
    const char *swap_in = "";
    const char *stalled = "";

    if (before->swap_in >= 0)
        swap_in = arena_printf(arena, "swap-in %.1f MiB/s (before the faults %.1f)",
                               now->swap_in / MIB, before->swap_in / MIB);
    if (before->stalled >= 0)
        stalled = arena_printf(arena, "%swaiting for memory %.0f %% of the time (%.0f %%)",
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
