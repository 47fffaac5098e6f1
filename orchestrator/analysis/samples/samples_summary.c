/* SPDX-License-Identifier: MIT */
#include <string.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/samples/node_series.h"
#include "orchestrator/analysis/samples/samples.h"

/* 0 when the clock of the node is unknown. */
static int64_t length_of(const struct record *record, const char *node,
                         const struct stream_gap *gap)
{
    int64_t from_ns, to_ns, error_ns;

    if (record_client_ns(record, node, gap->from_ns, &from_ns, &error_ns, NULL) != STATUS_OK ||
        record_client_ns(record, node, gap->to_ns, &to_ns, &error_ns, NULL) != STATUS_OK)
        return 0;
    return to_ns - from_ns;
}

static const char *longest_gap_text(struct analysis *analysis, struct record_samples streams)
{
    const char *text = "";
    int64_t longest_ns = 0;

    EACH (stream, streams) {
        EACH (gap, stream->gaps) {
            int64_t ns = length_of(analysis->record, stream->node, gap);

            if (ns <= longest_ns)
                continue;
            longest_ns = ns;
            text = arena_printf(analysis->arena, ", the longest %.3f s on %s (%s: %s)",
                                (double) ns / NS_PER_SECOND, stream->node, stream->name, gap->why);
        }
    }
    return text;
}

/* Percent of a CPU core that the samplers of a node used; 0 when none has recorded it. */
static double cost_of(struct record_samples streams, const char *node)
{
    double percent = 0;

    EACH (stream, streams)
        if (strcmp(stream->node, node) == 0 && stream->cost_ns > 0)
            percent += 100.0 * 1000.0 * (double) stream->cost_us / (double) stream->cost_ns;
    return percent;
}

static const char *highest_cost_text(struct arena *arena, struct record_samples streams)
{
    const char *text = "";
    double highest = 0;

    EACH (stream, streams) {
        double percent = cost_of(streams, stream->node);

        if (percent <= highest)
            continue;
        highest = percent;
        text =
            arena_printf(arena, "; sampling took %.1f %% of a core on %s", percent, stream->node);
    }
    return text;
}

static const char *count_text(struct arena *arena, size_t count, const char *state)
{
    return count == 0 ? "" : arena_printf(arena, " (%zu %s)", count, state);
}

const char *samples_summary(struct analysis *analysis)
{
    struct record_samples streams = samples_cache_of(analysis)->streams;
    struct arena *arena = analysis->arena;
    size_t gaps = 0, unreadable = 0, cut_off = 0, thinned = 0;

    if (streams.count == 0)
        return NULL;
    EACH (stream, streams) {
        gaps += stream->gaps.count;
        unreadable += stream->problem != NULL;
        cut_off += stream->problem == NULL && stream->cut_off;
        thinned += stream->thinned;
    }
    return arena_printf(arena, "%zu file%s%s%s%s, %zu gap%s%s%s", streams.count,
                        streams.count == 1 ? "" : "s", count_text(arena, unreadable, "unreadable"),
                        count_text(arena, cut_off, "cut off"),
                        count_text(arena, thinned, "thinned"), gaps, gaps == 1 ? "" : "s",
                        longest_gap_text(analysis, streams), highest_cost_text(arena, streams));
}
