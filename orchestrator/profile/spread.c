/* SPDX-License-Identifier: MIT */
#include "orchestrator/profile/spread.h"

#include <stdlib.h>
#include <string.h>

#include "orchestrator/profile/measures.h"

static int by_value(const void *left, const void *right)
{
    double a = *(const double *) left, b = *(const double *) right;

    return (a > b) - (a < b);
}

void spread_sort(double *values, size_t count)
{
    qsort(values, count, sizeof *values, by_value);
}

double spread_percentile(const double *sorted, size_t count, double part)
{
    size_t index = 0;

    while (index + 1 < count && (double) (index + 1) < part * (double) count)
        index++;
    return sorted[index];
}

/* One figure over the runs that have it. */
struct range {
    const char *name, *unit;
    size_t runs;
    double min, median, p95, max;
};

struct spread {
    struct range failover, resolution;
    struct {
        size_t count;
        struct range *items;
    } measures;               /* of steps, named "STEP.NAME" */
    size_t predicted, inside; /* runs with a predicted window, and those within it */
};

static struct range range_of(const char *name, const char *unit, double *values, size_t count)
{
    if (count == 0)
        return (struct range){.name = name};
    spread_sort(values, count);
    return (struct range){name,
                          unit,
                          count,
                          values[0],
                          spread_percentile(values, count, 0.5),
                          spread_percentile(values, count, 0.95),
                          values[count - 1]};
}

static void add_measure(struct arena *arena, const struct part *parts, size_t count,
                        const struct measure *measure, struct spread *spread)
{
    size_t known = 0;

    EACH (range, spread->measures)
        if (strcmp(range->name, measure->name) == 0)
            return;
    double *values = arena_array(arena, count, sizeof *values);
    for (size_t i = 0; i < count; i++) {
        const struct measure *found = measures_find(&parts[i].measures, measure->name);
        if (found != NULL)
            values[known++] = found->value;
    }
    spread->measures.items[spread->measures.count++] =
        range_of(measure->name, measure->unit, values, known);
}

static struct spread spread_of(struct arena *arena, const struct part *parts, size_t count)
{
    double *failover = arena_array(arena, count + 1, sizeof *failover);
    double *resolution = arena_array(arena, count + 1, sizeof *resolution);
    size_t failovers = 0, resolutions = 0, measures = 0;
    struct spread spread = {0};

    for (size_t i = 0; i < count; i++) {
        if (parts[i].failover.known)
            failover[failovers++] = parts[i].failover.ms;
        if (parts[i].resolution.known)
            resolution[resolutions++] = parts[i].resolution.ms;
        spread.predicted += parts[i].predicted;
        spread.inside += parts[i].inside;
        measures += parts[i].measures.count;
    }
    spread.failover = range_of("failover time", "ms", failover, failovers);
    spread.resolution = range_of("resolution", "ms", resolution, resolutions);
    spread.measures.items = arena_array(arena, measures + 1, sizeof *spread.measures.items);
    for (size_t i = 0; i < count; i++)
        EACH (measure, parts[i].measures)
            if (strchr(measure->name, '.') != NULL)
                add_measure(arena, parts, count, measure, &spread);
    return spread;
}

static json_t *time_json(const struct range *range)
{
    if (range->runs == 0)
        return json_null();
    return json_pack("{s:I, s:f, s:f, s:f, s:f}", "runs", (json_int_t) range->runs, "min_ms",
                     range->min, "median_ms", range->median, "p95_ms", range->p95, "max_ms",
                     range->max);
}

json_t *spread_json(struct arena *arena, const struct part *parts, size_t count)
{
    const struct spread spread = spread_of(arena, parts, count);
    json_t *measures = json_object(), *predicted = NULL;

    EACH (range, spread.measures)
        json_object_set_new(measures, range->name,
                            json_pack("{s:s, s:I, s:f, s:f, s:f, s:f}", "unit", range->unit, "runs",
                                      (json_int_t) range->runs, "min", range->min, "median",
                                      range->median, "p95", range->p95, "max", range->max));
    if (spread.predicted > 0)
        predicted = json_pack("{s:I, s:I}", "runs", (json_int_t) spread.predicted, "inside",
                              (json_int_t) spread.inside);
    return json_pack("{s:o, s:o, s:o, s:o?}", "failover", time_json(&spread.failover), "resolution",
                     time_json(&spread.resolution), "measures", measures, "predicted", predicted);
}

static void put_time(const struct range *range, struct buffer *text)
{
    if (range->runs == 0)
        buffer_printf(text, "%s: none was measured\n", range->name);
    else
        buffer_printf(text,
                      "%s of %zu runs: min %.1f ms, median %.1f ms, p95 %.1f ms, max %.1f ms\n",
                      range->name, range->runs, range->min, range->median, range->p95, range->max);
}

void spread_text(struct arena *arena, const struct part *parts, size_t count, struct buffer *text)
{
    const struct spread spread = spread_of(arena, parts, count);

    put_time(&spread.failover, text);
    put_time(&spread.resolution, text);
    if (spread.predicted > 0)
        buffer_printf(text, "inside the predicted window: %zu of %zu runs\n", spread.inside,
                      spread.predicted);
    EACH (range, spread.measures)
        buffer_printf(text, "%s of %zu runs: min %.2f %s, median %.2f %s, max %.2f %s\n",
                      range->name, range->runs, range->min, range->unit, range->median, range->unit,
                      range->max, range->unit);
}
