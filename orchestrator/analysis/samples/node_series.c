/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/samples/node_series.h"

#include <string.h>

#include "orchestrator/analysis/samples/samples.h"

#define MIB (1024.0 * 1024)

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
                      [ARCHIVE_BACKLOG] = {"archive_backlog", "segments"}};

struct charts {
    struct analysis *analysis;
    const struct time_grid *grid;
    const struct run_topology *topology;
    double **values;         /* METRICS for each node; NULL until a value is known */
    struct sample_cursor at; /* the current sample */
};

/* The previous reading of a counter of stalled time. */
struct stall_counter {
    struct opt_int us;
    int64_t at_ns;
};

static double *values_of(struct charts *charts, const struct run_node *node, enum metric metric)
{
    size_t index = (size_t) (node - charts->topology->nodes.items) * METRICS + metric;
    struct time_grid unlisted = *charts->grid;

    unlisted.first = NULL;
    if (charts->values[index] == NULL)
        charts->values[index] = time_grid_add(&unlisted, NULL, NULL, NULL);
    return charts->values[index];
}

/* Where intervals are shorter than the period, a sample lasts until the next one is overdue. */
static void plot(struct charts *charts, const struct run_node *node, enum metric metric,
                 struct opt_int value, double unit)
{
    const struct time_grid *grid = charts->grid;
    size_t first = time_grid_index(grid, charts->at.ns);
    size_t end = time_grid_index(grid, charts->at.ns + charts->at.stream->period_ns * 3 / 2);

    for (size_t i = first; value.known && i < grid->count && (i == first || i < end); i++)
        values_of(charts, node, metric)[i] = (double) value.value / unit;
}

/* Unknown after a gap in the samples, and when a reboot has reset the counter. */
static void plot_pressure(struct charts *charts, const struct run_node *node, enum metric metric,
                          const struct sample_pressure *now, struct stall_counter *last)
{
    int64_t elapsed_ns = charts->at.ns - last->at_ns;
    int64_t longest_ns = charts->grid->step_ns + 3 * charts->at.stream->period_ns;

    if (now != NULL && last->us.known && now->some_us >= last->us.value && elapsed_ns > 0 &&
        elapsed_ns <= longest_ns)
        plot(charts, node, metric, (struct opt_int){now->some_us - last->us.value, true},
             (double) elapsed_ns / 1000 / 100);
    *last = (struct stall_counter){{now == NULL ? 0 : now->some_us, now != NULL}, charts->at.ns};
}

static void open_stream(struct charts *charts, const struct run_node *node, const char *name)
{
    const struct time_grid *grid = charts->grid;
    struct sample_range range = {.from_ns = grid->from_ns,
                                 .to_ns = grid->from_ns + (int64_t) grid->count * grid->step_ns - 1,
                                 .step_ns = grid->step_ns};

    charts->at = samples_in(samples_stream(charts->analysis, node->name, name), range);
}

static void plot_kernel(struct charts *charts, const struct run_node *node)
{
    struct stall_counter memory = {0}, io = {0};

    for (open_stream(charts, node, "kernel"); samples_next(&charts->at);) {
        const struct kernel_sample *sample = charts->at.kernel;
        const struct sample_psi *psi = sample->psi;

        if (sample->mem != NULL)
            plot(charts, node, MEMORY_AVAILABLE, sample->mem->available, 1024);
        if (sample->cgroup != NULL)
            plot(charts, node, POSTGRES_MEMORY, sample->cgroup->current, MIB);
        plot(charts, node, SWAP_USED, sample_node_swap(sample), MIB);
        plot(charts, node, CONNECTIONS, sample_connections(sample), 1);
        plot_pressure(charts, node, MEMORY_PRESSURE, psi == NULL ? NULL : psi->memory, &memory);
        plot_pressure(charts, node, IO_PRESSURE, psi == NULL ? NULL : psi->io, &io);
    }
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
    for (open_stream(charts, node, "postgres"); samples_next(&charts->at);) {
        const struct sample_views *views = &charts->at.postgres->views;

        if (views->horizon != NULL)
            plot(charts, node, MULTIXACT_AGE, views->horizon->multixacts, 1);
        if (views->archiver != NULL)
            plot(charts, node, ARCHIVE_BACKLOG, views->archiver->waiting, 1);
        if (views->server.recovery || !views->server.lsn.known)
            continue;
        EACH (standby, views->standbys)
            plot_lag(charts, views->server.lsn.value, standby);
    }
}

void node_series(struct analysis *analysis, struct time_grid *grid)
{
    const struct run_topology *topology = analysis->record->topology;
    size_t count = topology->nodes.count * METRICS;
    struct charts charts = {.analysis = analysis,
                            .grid = grid,
                            .topology = topology,
                            .values = arena_array(analysis->arena, count, sizeof(double *))};

    EACH (node, topology->nodes) {
        plot_kernel(&charts, node);
        plot_views(&charts, node);
    }
    for (size_t i = 0; i < count; i++)
        if (charts.values[i] != NULL)
            memcpy(time_grid_add(grid, metrics[i % METRICS].name,
                                 topology->nodes.items[i / METRICS].name,
                                 metrics[i % METRICS].unit),
                   charts.values[i], grid->count * sizeof(double));
}
