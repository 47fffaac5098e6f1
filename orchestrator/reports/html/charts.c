/* SPDX-License-Identifier: MIT */
/* The result's time series as the charts of the timeline. charts.js describes the JSON. */
#include <math.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/data/json.h"
#include "lib/data/late_starts.h"
#include "orchestrator/reports/html/sections.h"

enum {
    MOST_NUMBERS = 240 * 1000, /* of all charts together; beyond it, intervals are merged */
    MOST_LINES = 64,           /* of one chart */
    COLORS = 8
};

static const struct chart {
    const char *title, *unit;
    const char *series[3]; /* names; one that ends in a dot: all that begin so, with this unit */
    double notable;        /* it is folded away unless one of its lines changes by so much */
    bool logarithmic;
    bool floating;    /* its axis need not include 0 */
    bool of_stress;   /* it is never folded away in a run with a stress */
    bool omits_drops; /* it says so if the workload dropped starts */
} charts[] = {
    {"Throughput", "1/s", {"commits", "failed_attempts", "dropped_starts"}, .notable = 0},
    {"Commit latency",
     "ms",
     {"latency_p50", "latency_p99", "latency_max"},
     .logarithmic = true,
     .omits_drops = true},
    {"User loads", "1/s", {"load."}, .notable = 0},
    {"User loads, mean latency", "ms", {"load."}, .logarithmic = true},
    {"Connections", "", {"connections"}, .notable = 40, .of_stress = true},
    {"Logins", "1/s", {"logins"}, .notable = 100, .of_stress = true},
    {"CPU busy", "%", {"cpu_busy"}, .notable = 75, .of_stress = true},
    {"CPU pressure", "%", {"cpu_pressure"}, .notable = 75, .of_stress = true},
    {"Wait events", "sessions", {"wait."}, .notable = 20, .of_stress = true},
    {"Replication lag", "MiB", {"replication_lag"}, .notable = 0},
    {"Change stream delay", "ms", {"stream_delay"}, .notable = 0},
    {"Staleness of reads", "ms", {"staleness", "endpoint_staleness"}, .notable = 0},
    {"Memory of PostgreSQL's cgroup, with page cache and faults",
     "MiB",
     {"postgres_memory"},
     .notable = 0},
    {"Swap of PostgreSQL's cgroup, with faults", "MiB", {"postgres_swap"}, .notable = 4},
    {"Node swap", "MiB", {"swap_used"}, .notable = 16},
    {"Available memory", "MiB", {"memory_available"}, .notable = 512, .floating = true},
    {"Memory pressure", "%", {"memory_pressure"}, .notable = 5},
    {"I/O pressure", "%", {"io_pressure"}, .notable = 75},
    {"MultiXact age", "", {"multixact_age"}, .notable = 100},
    {"MultiXact cache misses", "1/s", {"multixact_reads"}, .notable = 10},
    {"Archive backlog", "segments", {"archive_backlog"}, .notable = 1},
    {"NVMe temperature", "°C", {"nvme_temperature"}, .notable = 3, .floating = true},
    {"NVMe media errors", "", {"nvme_media_errors"}, .notable = 1},
    {"NVMe available spare", "%", {"nvme_spare"}, .notable = 1},
    {"NVMe endurance used", "%", {"nvme_wear"}, .notable = 1},
};
enum { CHARTS = countof(charts) };

static const struct {
    const char *name, *label;
} labels[] = {{"commits", "commits"},    {"failed_attempts", "failed attempts"},
              {"stream_delay", "delay"}, {"endpoint_staleness", "read endpoint"},
              {"latency_p50", "p50"},    {"latency_p99", "p99"},
              {"latency_max", "max"},    {"dropped_starts", "dropped starts"}};

/* Of one or several intervals. */
struct extent {
    double low, mean, high;
};

/* --- which series a chart shows --------------------------------------------------------------- */

const char *html_series_label(const char *name)
{
    for (size_t i = 0; i < countof(labels); i++)
        if (strcmp(labels[i].name, name) == 0)
            return labels[i].label;
    for (size_t i = 0; i < CHARTS; i++)
        if (strcmp(charts[i].series[0], name) == 0)
            return charts[i].title;
    return name;
}

/* The length of "load." or "wait."; 0 for other series. */
static size_t prefix_of(const struct time_series *series)
{
    const char *dot = strchr(series->name, '.');

    return dot == NULL ? 0 : (size_t) (dot - series->name) + 1;
}

static bool shows(const struct result *result, const struct chart *chart,
                  const struct time_series *series)
{
    if (prefix_of(series) > 0)
        return strncmp(chart->series[0], series->name, prefix_of(series)) == 0 &&
               strcmp(chart->unit, series->unit) == 0;
    for (size_t i = 0; i < countof(chart->series); i++)
        if (chart->series[i] != NULL && strcmp(chart->series[i], series->name) == 0)
            return series->node == NULL || result_node_is_database(result, series->node);
    return false;
}

size_t html_node_color(const struct result *result, const char *name)
{
    size_t index = 0;

    EACH (node, result->run->topology.nodes) {
        if (strcmp(node->name, name) == 0)
            break;
        index += (node->roles & (1U << NODE_DATABASE)) != 0;
    }
    return index % COLORS;
}

/* --- numbers ---------------------------------------------------------------------------------- */

static struct extent extent_of(const struct time_series *series, size_t from, size_t to)
{
    struct extent extent = {NAN, 0, NAN};
    double known = 0;

    for (size_t i = from; i < to; i++) {
        extent.low = fmin(extent.low, fmin(series->values[i], series->lows[i]));
        extent.high = fmax(extent.high, fmax(series->values[i], series->highs[i]));
        extent.mean += isnan(series->values[i]) ? 0 : series->values[i];
        known += isnan(series->values[i]) ? 0 : 1;
    }
    extent.mean = known > 0 ? extent.mean / known : (extent.low + extent.high) / 2;
    return extent;
}

/* Three significant digits and at most three decimals, but every digit before the point. */
static json_t *number_json(double value)
{
    double size = fabs(value), scale = size >= 100 ? 1 : size >= 10 ? 10 : size >= 1 ? 100 : 1000;
    double rounded = round(value * scale) / scale;

    if (!(size < 1e15))
        return json_null();
    return rounded == floor(rounded) ? json_integer((json_int_t) rounded) : json_real(rounded);
}

static void set_numbers(json_t *line, const struct time_series *series, size_t count, size_t merged)
{
    json_t *lows = json_array(), *values = json_array(), *highs = json_array();

    for (size_t i = 0; i < count; i += merged) {
        struct extent extent = extent_of(series, i, i + merged < count ? i + merged : count);

        json_array_append_new(lows, number_json(extent.low));
        json_array_append_new(values, number_json(extent.mean));
        json_array_append_new(highs, number_json(extent.high));
    }
    if (!json_equal(lows, values))
        json_object_set(line, "lows", lows);
    if (!json_equal(highs, values))
        json_object_set(line, "highs", highs);
    json_object_set_new(line, "values", values);
    json_decref(lows);
    json_decref(highs);
}

/* --- charts ----------------------------------------------------------------------------------- */

static json_t *line_json(const struct result *result, const struct time_series *series,
                         size_t index, size_t merged)
{
    bool of_node = series->node != NULL && prefix_of(series) == 0;
    const char *label = prefix_of(series) > 0 ? series->name + prefix_of(series)
                        : of_node             ? series->node
                                              : html_series_label(series->name);
    json_t *line =
        json_pack("{s:o, s:I}", "label", json_lossy_string(label), "color",
                  (json_int_t) (of_node ? html_node_color(result, series->node) : index % COLORS));

    set_numbers(line, series, result->series.count, merged);
    return line;
}

static bool has_stress(const struct result *result)
{
    EACH (fault, result->faults)
        if (conditions_is_stress(fault))
            return true;
    return false;
}

static json_t *note_json(const struct result *result, const struct chart *chart)
{
    if (!chart->omits_drops || time_grid_find(&result->series, "dropped_starts", NULL) == NULL)
        return NULL;
    return json_sprintf("Starts that were over %g s late were dropped, and have no latency here. "
                        "Throughput shows them.",
                        SCHEDULE_LATE_MS / 1000.0);
}

static void add_chart(json_t *list, const struct result *result, const struct chart *chart,
                      size_t merged)
{
    json_t *lines = json_array();
    size_t count = 0, index = 0;
    bool notable = chart->of_stress && has_stress(result);

    for (const struct time_series *series = result->series.first; series != NULL;
         series = series->next) {
        if (!shows(result, chart, series))
            continue;
        struct extent all = extent_of(series, 0, result->series.count);
        index++; /* lines of nodes keep their colors, even if one has no values */
        if (isnan(all.high) || count++ >= MOST_LINES)
            continue;
        notable |= all.high - all.low >= chart->notable;
        json_array_append_new(lines, line_json(result, series, index - 1, merged));
    }
    if (count > 0)
        json_array_append_new(list, json_pack("{s:s, s:s, s:b, s:b, s:b, s:I, s:O, s:o*}", "title",
                                              chart->title, "unit", chart->unit, "logarithmic",
                                              chart->logarithmic, "floating", chart->floating,
                                              "notable", notable, "total", (json_int_t) count,
                                              "lines", lines, "note", note_json(result, chart)));
    json_decref(lines);
}

/* How many intervals of the result make one of the page. */
static size_t intervals_merged(const struct result *result)
{
    size_t lines = 0;

    for (const struct time_series *series = result->series.first; series != NULL;
         series = series->next)
        for (size_t i = 0; i < CHARTS; i++)
            lines += shows(result, &charts[i], series);
    return 3 * lines * result->series.count / MOST_NUMBERS + 1;
}

json_t *html_charts(const struct text *text)
{
    const struct result *result = text->result;
    size_t merged = intervals_merged(result);
    json_t *list = json_array();

    for (size_t i = 0; result->start_ns.known && i < CHARTS; i++)
        add_chart(list, result, &charts[i], merged);
    return json_pack("{s:f, s:f, s:o}", "from", html_seconds(text, result->series.from_ns), "step",
                     in_ms(result->series.step_ns) / 1000 * (double) merged, "list", list);
}
