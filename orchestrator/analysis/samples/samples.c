/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/samples/samples.h"

#include <string.h>

#include "orchestrator/analysis/periods.h"
#include "orchestrator/analysis/samples/node_series.h"

enum { VIEWS_OF_UNNAMED_CHECK = 600 };

void samples_load(struct analysis *analysis, struct time_grid grid)
{
    struct samples_cache *cache = analysis->samples = arena_alloc(analysis->arena, sizeof *cache);

    cache->streams = record_samples_load(analysis->arena, analysis->record,
                                         node_series_visitor(analysis, grid, &cache->charts));
}

struct samples_cache *samples_cache_of(struct analysis *analysis)
{
    if (analysis->samples == NULL) {
        struct period load = {0}; /* a run without a load has no charts */

        period_of_load(analysis->record, &load);
        samples_load(analysis, time_grid_over(analysis->arena, load.from_ns, load.until_ns));
    }
    return analysis->samples;
}

struct record_stream *samples_stream(struct analysis *analysis, const char *node, const char *name)
{
    struct record_samples streams = samples_cache_of(analysis)->streams;

    EACH (stream, streams)
        if ((node == NULL || strcmp(stream->node, node) == 0) && strcmp(stream->name, name) == 0)
            return stream;
    return NULL;
}

struct sample_cursor samples_of_views(struct analysis *analysis, const char *check,
                                      const char *node, int64_t from_ns, int64_t to_ns)
{
    bool named = values_has(analysis->record->scenario->checks, check);
    struct sample_range range = {
        .from_ns = from_ns, .to_ns = to_ns, .most = named ? 0 : VIEWS_OF_UNNAMED_CHECK};

    return samples_in(samples_stream(analysis, node, "postgres"), range);
}

struct opt_int sample_node_swap(const struct kernel_sample *sample)
{
    const struct sample_mem *mem = sample->mem;

    if (mem == NULL || !mem->swap_total.known || !mem->swap_free.known)
        return (struct opt_int){0};
    return (struct opt_int){(mem->swap_total.value - mem->swap_free.value) * 1024, true};
}

struct opt_int sample_cgroup_swap(const struct kernel_sample *sample)
{
    const struct sample_cgroup *cgroup = sample->cgroup;

    if (cgroup == NULL)
        return (struct opt_int){0};
    if (cgroup->with_swap.known && cgroup->current.known)
        return (struct opt_int){cgroup->with_swap.value - cgroup->current.value, true};
    return cgroup->swap;
}

bool sample_class_runs(const struct sample_class *class)
{
    return class != NULL && class->processes > 0;
}

struct opt_int sample_connections(const struct kernel_sample *sample)
{
    const struct sample_classes *pg = sample->pg;

    if (pg == NULL || !sample_class_runs(pg->postmaster))
        return (struct opt_int){0};
    return (struct opt_int){pg->backend == NULL ? 0 : pg->backend->processes, true};
}

uint64_t sample_databases_hash(const struct sample_views *views)
{
    uint64_t hash = 0;

    EACH (database, views->databases)
        for (const char *letter = database->name; *letter != '\0'; letter++)
            hash = hash * 31 + (unsigned char) *letter;
    return hash;
}

struct opt_int sample_cache_reads(const struct sample_cache *const *caches, size_t count)
{
    struct opt_int reads = {0};

    for (size_t i = 0; i < count; i++)
        if (caches[i] != NULL)
            reads = (struct opt_int){reads.value + caches[i]->blks_read, true};
    return reads;
}
