/* SPDX-License-Identifier: MIT */
/*
 * Fills the charts of the nodes, sample by sample, on the grid of the load. Kernel samples are nine
 * tenths of the bytes, and only the charts need them all, so they are plotted while their files are
 * indexed. The other streams are plotted at the end, from cursors whose samples the checks share.
 * In both cases a damaged sample ends the charts of its stream, and a damaged file has none.
 */
#include "orchestrator/analysis/samples/node_series.h"

#include <assert.h>
#include <math.h>
#include <stdckdint.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "orchestrator/analysis/samples/samples.h"
#include "orchestrator/analysis/samples/wait_series.h"

static constexpr double MIB = 1024.0 * 1024;

enum { ZERO_CELSIUS_K = 273 };

enum metric {
    MEMORY_AVAILABLE,
    SWAP_USED,
    POSTGRES_MEMORY,
    MEMORY_PRESSURE,
    IO_PRESSURE,
    CONNECTIONS,
    REPLICATION_LAG,
    MULTIXACT_AGE,
    ARCHIVE_BACKLOG,
    POSTGRES_SWAP,
    MULTIXACT_READS,
    NVME_TEMPERATURE,
    NVME_MEDIA_ERRORS,
    NVME_SPARE,
    NVME_WEAR,
    LOGINS,
    CPU_BUSY,
    CPU_PRESSURE,
    METRICS
};

static const struct {
    const char *name, *unit;
} metrics[METRICS] = {[MEMORY_AVAILABLE] = {"memory_available", "MiB"},
                      [SWAP_USED] = {"swap_used", "MiB"},
                      [POSTGRES_MEMORY] = {"postgres_memory", "MiB"},
                      [MEMORY_PRESSURE] = {"memory_pressure", "%"},
                      [IO_PRESSURE] = {"io_pressure", "%"},
                      [CONNECTIONS] = {"connections", "connections"},
                      [REPLICATION_LAG] = {"replication_lag", "MiB"},
                      [MULTIXACT_AGE] = {"multixact_age", "MultiXacts"},
                      [ARCHIVE_BACKLOG] = {"archive_backlog", "segments"},
                      [POSTGRES_SWAP] = {"postgres_swap", "MiB"},
                      [MULTIXACT_READS] = {"multixact_reads", "1/s"},
                      [NVME_TEMPERATURE] = {"nvme_temperature", "°C"},
                      [NVME_MEDIA_ERRORS] = {"nvme_media_errors", "errors"},
                      [NVME_SPARE] = {"nvme_spare", "%"},
                      [NVME_WEAR] = {"nvme_wear", "%"},
                      [LOGINS] = {"logins", "1/s"},
                      [CPU_BUSY] = {"cpu_busy", "%"},
                      [CPU_PRESSURE] = {"cpu_pressure", "%"}};

struct reading {
    struct opt_int count;
    int64_t at_ns;
};

/* Of a counter: its previous reading, and its last one before the current interval. */
struct counter {
    struct reading previous, base;
};

/* The file that is being indexed. */
struct visit {
    const struct record_stream *stream;
    const struct run_node *node; /* NULL: its samples are not plotted, or no longer */
    struct counter memory, io, cpu;
};

struct charts {
    struct analysis *analysis;
    struct time_grid grid;
    const struct run_topology *topology;
    struct time_series **series; /* METRICS for each node; NULL until a value is known */
    struct sample_cursor at;     /* the current sample */
    size_t first, end;           /* the intervals that it covers */
    struct visit visit;
};

static struct time_series *series_of(struct charts *charts, const struct run_node *node,
                                     enum metric metric)
{
    size_t index = (size_t) (node - charts->topology->nodes.items) * METRICS + metric;

    if (charts->series[index] == NULL) {
        struct time_grid unlisted = charts->grid;

        charts->series[index] =
            time_grid_append(&unlisted, metrics[metric].name, node->name, metrics[metric].unit);
    }
    return charts->series[index];
}

/*
 * False if the current sample is outside the grid. Where intervals are shorter than the period, a
 * sample lasts until the next one is overdue.
 */
static bool find_intervals(struct charts *charts)
{
    const struct time_grid *grid = &charts->grid;

    charts->first = time_grid_index(grid, charts->at.ns);
    charts->end = time_grid_index(grid, charts->at.ns + charts->at.stream->period_ns * 3 / 2);
    return charts->first < grid->count;
}

static void set_value(const struct charts *charts, struct time_series *series, double value)
{
    assert(charts->first < charts->grid.count);
    for (size_t i = charts->first; i == charts->first || i < charts->end; i++)
        series->values[i] = value;
}

static void plot(struct charts *charts, const struct run_node *node, enum metric metric,
                 struct opt_int value, double unit)
{
    if (!value.known)
        return;
    struct time_series *series = series_of(charts, node, metric);
    set_value(charts, series, (double) value.value / unit);
    time_series_widen(series, charts->first, (double) value.value / unit);
}

/* Per second; NAN after a gap in the samples, and when a restart has reset the counter. */
static double rate_since(const struct charts *charts, struct reading then, struct opt_int now)
{
    int64_t elapsed_ns = charts->at.ns - then.at_ns;

    if (!now.known || !then.count.known || now.value < then.count.value || elapsed_ns <= 0 ||
        elapsed_ns > charts->grid.step_ns + 3 * charts->at.stream->period_ns)
        return (double) NAN;
    return ((double) now.value - (double) then.count.value) * NS_PER_SECOND / (double) elapsed_ns;
}

/* The value is the mean of the interval, and the extremes are those between two samples. */
static void plot_rate(struct charts *charts, const struct run_node *node, enum metric metric,
                      struct opt_int now, double unit, struct counter *counter)
{
    size_t index = charts->first;

    if (index != time_grid_index(&charts->grid, counter->previous.at_ns))
        counter->base = counter->previous;
    double mean = rate_since(charts, counter->base, now) / unit;
    double latest = rate_since(charts, counter->previous, now) / unit;
    if (!isnan(mean))
        set_value(charts, series_of(charts, node, metric), mean);
    if (!isnan(latest))
        time_series_widen(series_of(charts, node, metric), index, latest);
    counter->previous = (struct reading){now, charts->at.ns};
}

static void plot_pressure(struct charts *charts, const struct run_node *node, enum metric metric,
                          const struct sample_pressure *now, struct counter *counter)
{
    struct opt_int stalled_us = {now == NULL ? 0 : now->some_us, now != NULL};

    plot_rate(charts, node, metric, stalled_us, 1e6 / 100, counter);
}

static void open_stream(struct charts *charts, const struct run_node *node, const char *name)
{
    const struct time_grid *grid = &charts->grid;
    struct sample_range range = {.from_ns = grid->from_ns,
                                 .to_ns =
                                     grid->from_ns + (int64_t) grid->count * grid->step_ns - 1};

    charts->at = samples_in(samples_stream(charts->analysis, node->name, name), range);
}

static bool next_sample(struct charts *charts)
{
    return samples_next(&charts->at) && find_intervals(charts);
}

static void plot_kernel(struct charts *charts, const struct run_node *node)
{
    const struct kernel_sample *sample = charts->at.kernel;
    const struct sample_psi *psi = sample->psi;
    struct opt_int swap = sample_cgroup_swap(sample);

    if (sample->mem != NULL)
        plot(charts, node, MEMORY_AVAILABLE, sample->mem->available, 1024);
    if (sample->cgroup != NULL)
        plot(charts, node, POSTGRES_MEMORY, sample->cgroup->current, MIB);
    swap.value = swap.value < 0 ? 0 : swap.value;
    plot(charts, node, POSTGRES_SWAP, swap, MIB);
    plot(charts, node, SWAP_USED, sample_node_swap(sample), MIB);
    plot(charts, node, CONNECTIONS, sample_connections(sample), 1);
    plot_pressure(charts, node, MEMORY_PRESSURE, psi == NULL ? NULL : psi->memory,
                  &charts->visit.memory);
    plot_pressure(charts, node, IO_PRESSURE, psi == NULL ? NULL : psi->io, &charts->visit.io);
    plot_pressure(charts, node, CPU_PRESSURE, psi == NULL ? NULL : psi->cpu, &charts->visit.cpu);
    plot(charts, node, CPU_BUSY, sample->cpu_busy, 1);
}

static void visit_sample(void *argument, struct record_stream *stream, int64_t ns)
{
    struct charts *charts = argument;
    struct visit *visit = &charts->visit;

    if (visit->stream != stream) {
        *visit = (struct visit){.stream = stream};
        EACH (node, charts->topology->nodes)
            if (strcmp(node->name, stream->node) == 0 && strcmp(stream->name, "kernel") == 0)
                visit->node = node;
    }
    charts->at.stream = stream;
    charts->at.ns = ns;
    if (visit->node == NULL || !find_intervals(charts))
        return;
    charts->at.sample = samples_visited(stream);
    if (charts->at.sample != NULL)
        plot_kernel(charts, visit->node);
    else
        visit->node = NULL;
}

static struct opt_int multixact_reads(const struct sample_slru *slru)
{
    const struct sample_cache *caches[] = {slru->old_member, slru->old_offset,
                                           slru->multixact_member, slru->multixact_offset};

    return sample_cache_reads(caches, countof(caches));
}

static void plot_lag(struct charts *charts, uint64_t lsn, const struct sample_standby *standby)
{
    if (standby->name == NULL || !standby->replay_lsn.known)
        return;
    uint64_t lag = lsn > standby->replay_lsn.value ? lsn - standby->replay_lsn.value : 0;
    EACH (node, charts->topology->nodes) {
        const char *name = node->application_name != NULL ? node->application_name : node->name;

        if (strcmp(name, standby->name) == 0)
            plot(charts, node, REPLICATION_LAG, (struct opt_int){(int64_t) lag, true}, MIB);
    }
}

/* Two samples can be compared only if they have the same databases. */
static void plot_logins(struct charts *charts, const struct run_node *node, struct counter *counter,
                        uint64_t *databases)
{
    const struct sample_views *views = &charts->at.postgres->views;
    uint64_t hash = sample_databases_hash(views);
    struct opt_int sum = {0};

    EACH (database, views->databases)
        sum.known =
            database->sessions.known && !ckd_add(&sum.value, sum.value, database->sessions.value);
    if (hash != *databases)
        *counter = (struct counter){0};
    *databases = hash;
    plot_rate(charts, node, LOGINS, sum, 1, counter);
}

static void plot_views(struct charts *charts, const struct run_node *node,
                       struct wait_series *waits)
{
    struct counter reads = {0}, logins = {0};
    uint64_t databases = 0;

    for (open_stream(charts, node, "postgres"); next_sample(charts);) {
        const struct sample_views *views = &charts->at.postgres->views;

        plot_logins(charts, node, &logins, &databases);
        wait_series_add(waits, views, charts->first, charts->end);
        if (views->horizon != NULL)
            plot(charts, node, MULTIXACT_AGE, views->horizon->multixacts, 1);
        if (views->slru != NULL)
            plot_rate(charts, node, MULTIXACT_READS, multixact_reads(views->slru), 1, &reads);
        if (views->archiver != NULL)
            plot(charts, node, ARCHIVE_BACKLOG, views->archiver->waiting, 1);
        if (views->server.recovery || !views->server.lsn.known)
            continue;
        EACH (standby, views->standbys)
            plot_lag(charts, views->server.lsn.value, standby);
    }
}

static void keep_worse(struct opt_int *worst, struct opt_int value, bool higher_is_worse)
{
    if (value.known && (!worst->known || (value.value > worst->value) == higher_is_worse))
        *worst = value;
}

static void plot_drives(struct charts *charts, const struct run_node *node)
{
    for (open_stream(charts, node, "nvme"); next_sample(charts);) {
        struct opt_int temperature = {0}, errors = {0}, spare = {0}, wear = {0};

        EACH (drive, charts->at.nvme->drives) {
            keep_worse(&temperature, drive->temperature_k, true);
            keep_worse(&spare, drive->available_spare, false);
            keep_worse(&wear, drive->percentage_used, true);
            errors.known = errors.known || drive->media_errors.known;
            if (ckd_add(&errors.value, errors.value, drive->media_errors.value))
                errors.value = INT64_MAX;
        }
        temperature.value -= ZERO_CELSIUS_K;
        plot(charts, node, NVME_TEMPERATURE, temperature, 1);
        plot(charts, node, NVME_MEDIA_ERRORS, errors, 1);
        plot(charts, node, NVME_SPARE, spare, 1);
        plot(charts, node, NVME_WEAR, wear, 1);
    }
}

struct sample_visitor node_series_visitor(struct analysis *analysis, struct time_grid grid,
                                          struct charts **ret_charts)
{
    const struct run_topology *topology = analysis->record->topology;
    struct charts *charts = *ret_charts = arena_alloc(analysis->arena, sizeof *charts);

    assert(grid.first == NULL);
    *charts = (struct charts){
        .analysis = analysis,
        .grid = grid,
        .topology = topology,
        .series = arena_array(analysis->arena, topology->nodes.count * METRICS, sizeof(void *))};
    return (struct sample_visitor){visit_sample, charts};
}

void node_series(struct analysis *analysis, struct time_grid *grid)
{
    struct charts *charts = samples_cache_of(analysis)->charts;
    const struct run_topology *topology = charts->topology;
    struct time_series **end = &grid->first;
    OWNED_ARENA struct arena *scratch = arena_new();
    struct wait_series *waits = wait_series_new(scratch, charts->grid.count);

    assert(grid->from_ns == charts->grid.from_ns && grid->step_ns == charts->grid.step_ns &&
           grid->count <= charts->grid.count);
    for (size_t i = 0; i < topology->nodes.count; i++) {
        const struct record_stream *kernel =
            samples_stream(analysis, topology->nodes.items[i].name, "kernel");

        if (kernel != NULL && kernel->damaged)
            memset(&charts->series[i * METRICS], 0, METRICS * sizeof(void *));
    }
    EACH (node, topology->nodes) {
        plot_views(charts, node, waits);
        plot_drives(charts, node);
    }
    for (size_t i = 0; i < topology->nodes.count * METRICS; i++) {
        while (*end != NULL)
            end = &(*end)->next;
        *end = charts->series[i];
        charts->series[i] = NULL; /* it now belongs to the grid */
    }
    wait_series_finish(waits, grid);
}
