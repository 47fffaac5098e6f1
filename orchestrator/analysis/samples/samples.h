/* SPDX-License-Identifier: MIT */
/* The samples of a run, indexed once for all checks and charts. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_SAMPLES_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_SAMPLES_H

#include "orchestrator/analysis/analysis.h"
#include "orchestrator/analysis/time_series.h"
#include "orchestrator/record/record_samples.h"

struct samples_cache {
    struct record_samples streams;
    struct charts *charts;
    const struct sync_set *sync_set; /* NULL until it is needed */
};

/* Indexes the files, and begins their charts on `grid`. */
void samples_load(struct analysis *analysis, struct time_grid grid);
/* Loads them on the first call, with the grid over the period of the load. */
struct samples_cache *samples_cache_of(struct analysis *analysis);
/* NULL when there is no such stream. `node` NULL: of any node. */
struct record_stream *samples_stream(struct analysis *analysis, const char *node, const char *name);
/*
 * PostgreSQL's views on a node, for a check that counts only when the scenario names it. If the
 * scenario does not, a range of more than ten minutes is thinned out.
 */
struct sample_cursor samples_of_views(struct analysis *analysis, const char *check,
                                      const char *node, int64_t from_ns, int64_t to_ns);

/* Bytes in swap, of the whole node and of PostgreSQL's cgroup. */
struct opt_int sample_node_swap(const struct kernel_sample *sample);
/* With cgroup v1 this is the difference of two readings, and may be slightly negative. */
struct opt_int sample_cgroup_swap(const struct kernel_sample *sample);
/* Whether a class of PostgreSQL's processes, which may be NULL, has any. */
bool sample_class_runs(const struct sample_class *class);
/* The number of client backends; unknown when PostgreSQL is not running. */
struct opt_int sample_connections(const struct kernel_sample *sample);
/* A hash of the names of its databases: a sample has only the busiest ones. */
uint64_t sample_databases_hash(const struct sample_views *views);
/* The pages that these SLRU caches have read; unknown when all of them are NULL. */
struct opt_int sample_cache_reads(const struct sample_cache *const *caches, size_t count);

#endif
