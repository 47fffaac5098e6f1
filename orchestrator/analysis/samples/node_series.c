/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/samples/node_series.h"

#include <math.h>
#include <string.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/samples/samples.h"

#define MIB (1024.0 * 1024)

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
                      [NVME_WEAR] = {"nvme_wear", "%"}};

struct charts {
    struct analysis *analysis;
    const struct time_grid *grid;
    const struct run_topology *topology;
    struct time_series **series; /* METRICS for each node; NULL until a value is known */
    struct sample_cursor at;     /* the current sample */
};

struct reading {
    struct opt_int count;
    int64_t at_ns;
};

/* Of a counter: its previous reading, and its last one before the current interval. */
struct counter {
    struct reading previous, base;
};

static struct time_series *series_of(struct charts *charts, const struct run_node *node,
                                     enum metric metric)
{
    size_t index = (size_t) (node - charts->topology->nodes.items) * METRICS + metric;
    struct time_grid unlisted = *charts->grid;

    unlisted.first = NULL;
    if (charts->series[index] == NULL)
        charts->series[index] =
            time_grid_append(&unlisted, metrics[metric].name, node->name, metrics[metric].unit);
    return charts->series[index];
}

/* Where intervals are shorter than the period, a sample lasts until the next one is overdue. */
static void set_value(const struct charts *charts, struct time_series *series, double value)
{
    const struct time_grid *grid = charts->grid;
    size_t first = time_grid_index(grid, charts->at.ns);
    size_t end = time_grid_index(grid, charts->at.ns + charts->at.stream->period_ns * 3 / 2);

    for (size_t i = first; i == first || i < end; i++)
        series->values[i] = value;
}

static void plot(struct charts *charts, const struct run_node *node, enum metric metric,
                 struct opt_int value, double unit)
{
    if (!value.known)
        return;
    struct time_series *series = series_of(charts, node, metric);
    set_value(charts, series, (double) value.value / unit);
    time_series_widen(series, time_grid_index(charts->grid, charts->at.ns),
                      (double) value.value / unit);
}

/* Per second; NAN after a gap in the samples, and when a restart has reset the counter. */
static double rate_since(const struct charts *charts, struct reading then, struct opt_int now)
{
    int64_t elapsed_ns = charts->at.ns - then.at_ns;

    if (!now.known || !then.count.known || now.value < then.count.value || elapsed_ns <= 0 ||
        elapsed_ns > charts->grid->step_ns + 3 * charts->at.stream->period_ns)
        return (double) NAN;
    return ((double) now.value - (double) then.count.value) * NS_PER_SECOND / (double) elapsed_ns;
}

/* The value is the mean of the interval, and the extremes are those between two samples. */
static void plot_rate(struct charts *charts, const struct run_node *node, enum metric metric,
                      struct opt_int now, double unit, struct counter *counter)
{
    size_t index = time_grid_index(charts->grid, charts->at.ns);

    if (index != time_grid_index(charts->grid, counter->previous.at_ns))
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
    const struct time_grid *grid = charts->grid;
    struct sample_range range = {.from_ns = grid->from_ns,
                                 .to_ns =
                                     grid->from_ns + (int64_t) grid->count * grid->step_ns - 1};

    charts->at = samples_in(samples_stream(charts->analysis, node->name, name), range);
}

static void plot_kernel(struct charts *charts, const struct run_node *node)
{
    struct counter memory = {0}, io = {0};

    for (open_stream(charts, node, "kernel"); samples_next(&charts->at);) {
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
        plot_pressure(charts, node, MEMORY_PRESSURE, psi == NULL ? NULL : psi->memory, &memory);
        plot_pressure(charts, node, IO_PRESSURE, psi == NULL ? NULL : psi->io, &io);
    }
}

static struct opt_int multixact_reads(const struct sample_slru *slru)
{
    const struct sample_cache *caches[] = {slru->old_member, slru->old_offset,
                                           slru->multixact_member, slru->multixact_offset};

    return sample_cache_reads(caches, sizeof caches / sizeof caches[0]);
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

static void plot_views(struct charts *charts, const struct run_node *node)
{
    struct counter reads = {0};

    for (open_stream(charts, node, "postgres"); samples_next(&charts->at);) {
        const struct sample_views *views = &charts->at.postgres->views;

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
    for (open_stream(charts, node, "nvme"); samples_next(&charts->at);) {
        struct opt_int temperature = {0}, errors = {0}, spare = {0}, wear = {0};

        EACH (drive, charts->at.nvme->drives) {
            keep_worse(&temperature, drive->temperature_k, true);
            keep_worse(&spare, drive->available_spare, false);
            keep_worse(&wear, drive->percentage_used, true);
            errors.known = errors.known || drive->media_errors.known;
            if (__builtin_add_overflow(errors.value, drive->media_errors.value, &errors.value))
                errors.value = INT64_MAX;
        }
        temperature.value -= ZERO_CELSIUS_K;
        plot(charts, node, NVME_TEMPERATURE, temperature, 1);
        plot(charts, node, NVME_MEDIA_ERRORS, errors, 1);
        plot(charts, node, NVME_SPARE, spare, 1);
        plot(charts, node, NVME_WEAR, wear, 1);
    }
}

void node_series(struct analysis *analysis, struct time_grid *grid)
{
    const struct run_topology *topology = analysis->record->topology;
    size_t count = topology->nodes.count * METRICS;
    struct charts charts = {.analysis = analysis,
                            .grid = grid,
                            .topology = topology,
                            .series = arena_array(analysis->arena, count, sizeof(void *))};
    struct time_series **end = &grid->first;

    EACH (node, topology->nodes) {
        plot_kernel(&charts, node);
        plot_views(&charts, node);
        plot_drives(&charts, node);
    }
    for (size_t i = 0; i < count; i++) {
        while (*end != NULL)
            end = &(*end)->next;
        *end = charts.series[i];
    }
}
