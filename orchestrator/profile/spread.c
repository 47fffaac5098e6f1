/* SPDX-License-Identifier: MIT */
#include "orchestrator/profile/spread.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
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

/* ---- failovers ---- */

/* Of one figure over all runs that have it; null when none has. */
static json_t *figure_json(struct arena *arena, const struct part *parts, size_t count,
                           struct figure (*of)(const struct part *part))
{
    double *values = arena_array(arena, count + 1, sizeof *values);
    size_t known = 0;

    for (size_t i = 0; i < count; i++)
        if (of(&parts[i]).known)
            values[known++] = of(&parts[i]).ms;
    if (known == 0)
        return json_null();
    spread_sort(values, known);
    return json_pack("{s:I, s:f, s:f, s:f, s:f}", "runs", (json_int_t) known, "min_ms", values[0],
                     "median_ms", spread_percentile(values, known, 0.5), "p95_ms",
                     spread_percentile(values, known, 0.95), "max_ms", values[known - 1]);
}

static struct figure failover_of(const struct part *part)
{
    return part->failover;
}

static struct figure resolution_of(const struct part *part)
{
    return part->resolution;
}

/* {"runs", "inside"} of the runs that had a predicted window; null when none had. */
static json_t *predicted_json(const struct part *parts, size_t count)
{
    json_int_t runs = 0, inside = 0;

    for (size_t i = 0; i < count; i++) {
        runs += parts[i].predicted;
        inside += parts[i].inside;
    }
    return runs > 0 ? json_pack("{s:I, s:I}", "runs", runs, "inside", inside) : json_null();
}

/* ---- what steps measured ---- */

static json_t *measure_json(struct arena *arena, const struct measures *runs, size_t count,
                            const struct measure *measure)
{
    double *values = arena_array(arena, count, sizeof *values);
    size_t known = 0;

    for (size_t i = 0; i < count; i++) {
        const struct measure *found = measures_find(&runs[i], measure->name);
        if (found != NULL)
            values[known++] = found->value;
    }
    spread_sort(values, known);
    return json_pack("{s:s, s:I, s:f, s:f, s:f, s:f}", "unit", measure->unit, "runs",
                     (json_int_t) known, "min", values[0], "median",
                     spread_percentile(values, known, 0.5), "p95",
                     spread_percentile(values, known, 0.95), "max", values[known - 1]);
}

/* Those of steps, "STEP.NAME"; a run that left no record has none. */
static json_t *measures_json(struct arena *arena, const struct part *parts, size_t count)
{
    struct measures *runs = arena_array(arena, count + 1, sizeof *runs);
    json_t *all = json_object();

    for (size_t i = 0; i < count; i++)
        runs[i] = parts[i].measures;
    for (size_t i = 0; i < count; i++)
        for (size_t j = 0; j < runs[i].count; j++) {
            const struct measure *measure = &runs[i].items[j];
            if (strchr(measure->name, '.') != NULL && json_object_get(all, measure->name) == NULL)
                json_object_set_new(all, measure->name, measure_json(arena, runs, count, measure));
        }
    return all;
}

json_t *spread_json(struct arena *arena, const struct part *parts, size_t count)
{
    return json_pack("{s:o, s:o, s:o, s:o}", "failover",
                     figure_json(arena, parts, count, failover_of), "resolution",
                     figure_json(arena, parts, count, resolution_of), "measures",
                     measures_json(arena, parts, count), "predicted", predicted_json(parts, count));
}

/* ---- for people ---- */

static double value_of(const json_t *spread, const char *name)
{
    return json_number_value(json_object_get(spread, name));
}

static void put_figure(const char *what, const json_t *spread, struct buffer *text)
{
    if (!json_is_object(spread)) {
        buffer_printf(text, "%s: none was measured\n", what);
        return;
    }
    buffer_printf(
        text, "%s of %" PRId64 " runs: min %.1f ms, median %.1f ms, p95 %.1f ms, max %.1f ms\n",
        what, json_number(spread, "runs", 0), value_of(spread, "min_ms"),
        value_of(spread, "median_ms"), value_of(spread, "p95_ms"), value_of(spread, "max_ms"));
}

void spread_text(const json_t *spread, struct buffer *text)
{
    const json_t *predicted = json_object_get(spread, "predicted");
    const char *name;
    json_t *measure;

    put_figure("failover time", json_object_get(spread, "failover"), text);
    put_figure("resolution", json_object_get(spread, "resolution"), text);
    if (json_is_object(predicted))
        buffer_printf(text, "inside the predicted window: %" PRId64 " of %" PRId64 " runs\n",
                      json_number(predicted, "inside", 0), json_number(predicted, "runs", 0));
    json_object_foreach(json_object_get(spread, "measures"), name, measure)
    {
        const char *unit = json_text(measure, "unit", "");
        buffer_printf(text, "%s of %" PRId64 " runs: min %.2f %s, median %.2f %s, max %.2f %s\n",
                      name, json_number(measure, "runs", 0), value_of(measure, "min"), unit,
                      value_of(measure, "median"), unit, value_of(measure, "max"), unit);
    }
}
