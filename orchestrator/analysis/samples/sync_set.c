/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/samples/sync_set.h"

#include <string.h>

#include "orchestrator/analysis/samples/samples.h"

struct reading {
    struct sync_set *set;
    const struct record_stream *stream;
    struct sync_set_gap *open; /* the gap of the previous sample, or NULL */
    int64_t previous_ns;
    bool seen_primary;
};

static struct sync_set_gap *open_gap(struct sync_set *set, const char *node, int64_t from_ns)
{
    struct sync_set_gap gap = {.node = node, .from_ns = from_ns, .to_ns = INT64_MAX};

    set->gaps = arena_append(set->arena, set->gaps, set->count, sizeof gap, &gap);
    return &set->gaps[set->count++];
}

static void close_gap(struct reading *reading, int64_t next_ns)
{
    int64_t half_ns = reading->stream->period_ns / 2;
    int64_t earliest_ns = reading->previous_ns + half_ns;

    reading->open->to_ns = next_ns - half_ns > earliest_ns ? next_ns - half_ns : earliest_ns;
    reading->open = NULL;
}

static void take(struct reading *reading, int64_t client_ns, const struct sample_server *server)
{
    const struct record_stream *stream = reading->stream;
    const char *names = server->sync_set;
    bool primary = !server->recovery;

    if (names == NULL)
        return;
    reading->seen_primary |= primary;
    if (primary && names[0] == '\0') {
        if (reading->open == NULL)
            reading->open = open_gap(reading->set, stream->node, client_ns - stream->period_ns / 2);
        reading->open->sampled_ns += stream->period_ns;
    } else if (reading->open != NULL) {
        close_gap(reading, client_ns);
    }
    reading->previous_ns = client_ns;
}

static void read_stream(struct sync_set *set, struct record_stream *stream)
{
    struct sample_cursor at =
        samples_in(stream, (struct sample_range){.from_ns = INT64_MIN, .to_ns = INT64_MAX});
    struct reading reading = {.set = set, .stream = stream};
    size_t count = set->count;

    while (samples_next(&at))
        take(&reading, at.ns, &at.postgres->views.server);
    if (at.problem != NULL)
        set->count = count; /* an open gap would seem to last forever */
    else if (reading.seen_primary && !stream->cut_off && !stream->thinned)
        set->sampled[set->sampled_count++] = stream->node;
}

const struct sync_set *sync_set_of(struct analysis *analysis)
{
    struct samples_cache *cache = samples_cache_of(analysis);

    if (cache->sync_set != NULL)
        return cache->sync_set;
    struct sync_set *set = arena_alloc(analysis->arena, sizeof *set);
    set->arena = analysis->arena;
    set->sampled = arena_array(set->arena, cache->streams.count + 1, sizeof *set->sampled);
    EACH (stream, cache->streams)
        if (strcmp(stream->name, "postgres") == 0)
            read_stream(set, stream);
    cache->sync_set = set;
    return set;
}

bool sync_set_was_empty(const struct sync_set *set, const char *node, int64_t at_ns)
{
    for (size_t i = 0; i < set->count; i++)
        if (at_ns >= set->gaps[i].from_ns && at_ns <= set->gaps[i].to_ns &&
            strcmp(set->gaps[i].node, node) == 0)
            return true;
    return false;
}

int64_t sync_set_empty_ns(const struct sync_set *set, const char *node)
{
    int64_t total_ns = 0;

    for (size_t i = 0; i < set->count; i++)
        if (strcmp(set->gaps[i].node, node) == 0)
            total_ns += set->gaps[i].sampled_ns;
    return total_ns;
}

bool sync_set_was_sampled(const struct sync_set *set, const char *node)
{
    for (size_t i = 0; i < set->sampled_count; i++)
        if (strcmp(set->sampled[i], node) == 0)
            return true;
    return false;
}
