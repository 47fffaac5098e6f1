/* SPDX-License-Identifier: MIT */
/*
 * A worker records outcomes as they arrive, so sorting one file's acknowledgements is little more
 * than a scan. The merge then takes the earliest of the files' next items, and returns the pages
 * that it has consumed to the kernel: the input shrinks as fast as the output grows.
 */
#include "orchestrator/analysis/outage/ack_merge.h"

#include <string.h>
#include <sys/mman.h>

enum { CHUNK_BYTES = 256 * 1024 }; /* a multiple of any page size */

static_assert(offsetof(struct ack, done_ns) == 0, "the sort key comes first");

struct source {
    struct ack *next, *end;
    char *unreleased; /* where the memory begins that is still held */
};

/* Releases only aligned chunks, since a page at either end may hold other data. */
static void release_consumed(struct source *source)
{
    size_t unaligned = -(uintptr_t) source->unreleased % CHUNK_BYTES;

    if ((size_t) ((char *) source->next - source->unreleased) < unaligned + CHUNK_BYTES)
        return;
    madvise(source->unreleased + unaligned, CHUNK_BYTES, MADV_DONTNEED);
    source->unreleased += unaligned + CHUNK_BYTES;
}

struct ack *ack_merge(struct ack *acks, const size_t *counts, size_t files, struct arena *arena)
{
    struct source *sources = arena_array(arena, files + 1, sizeof *sources);
    size_t total = 0, active = 0;

    for (size_t i = 0; i < files; total += counts[i++]) {
        struct ack *first = acks + total;

        series_sort_items(first, counts[i], sizeof *first);
        if (counts[i] > 0)
            sources[active++] = (struct source){first, first + counts[i], (char *) first};
    }
    struct ack *merged = arena_array(arena, total + 1, sizeof *merged);
    for (struct ack *to = merged; active > 0; to++) {
        size_t earliest = 0;

        for (size_t i = 1; i < active; i++)
            if (sources[i].next->done_ns < sources[earliest].next->done_ns)
                earliest = i;
        struct source *source = &sources[earliest];
        *to = *source->next++;
        release_consumed(source);
        if (source->next == source->end) {
            active--;
            memmove(source, source + 1, (active - earliest) * sizeof *source);
        }
    }
    return merged;
}
