/* SPDX-License-Identifier: MIT */
/*
 * The time from the first to the last known commit rate is divided into columns. Each has the mean
 * rate, and is marked if a fault or an outage touches it, so that the shortest one stays visible.
 */
#include "orchestrator/profile/small_timeline.h"

#include <math.h>
#include <sys/param.h>

#include "orchestrator/reports/html/sections.h"

/* In the units of the SVG. Faults have a strip above the commits. */
enum { COLUMNS = 120, HEIGHT = 48, FAULT_HEIGHT = 7, RATE_HEIGHT = 38 };

struct small_timeline {
    int64_t from_ns, length_ns;
    double rates[COLUMNS], highest; /* commits/s; NAN where unknown */
    bool fault[COLUMNS], outage[COLUMNS];
};

static double mean_of(const double *values, size_t count)
{
    double sum = 0, known = 0;

    for (size_t i = 0; i < count; i++)
        if (!isnan(values[i])) {
            sum += values[i];
            known++;
        }
    return known > 0 ? sum / known : (double) NAN;
}

static void take_rates(struct small_timeline *timeline, const struct time_grid *grid,
                       const double *rates)
{
    size_t first = 0, count = grid->count;

    while (count > 0 && isnan(rates[count - 1]))
        count--;
    for (; count > 0 && isnan(rates[first]); count--)
        first++;
    timeline->from_ns = grid->from_ns + (int64_t) first * grid->step_ns;
    timeline->length_ns = (int64_t) count * grid->step_ns;
    for (size_t i = 0; count > 0 && i < COLUMNS; i++) {
        size_t from = i * count / COLUMNS, to = (i + 1) * count / COLUMNS;

        timeline->rates[i] = mean_of(rates + first + from, MAX(to - from, 1));
        timeline->highest = fmax(timeline->highest, timeline->rates[i]);
    }
}

static void mark(const struct small_timeline *timeline, bool *columns, int64_t from_ns,
                 int64_t to_ns)
{
    int64_t width_ns = timeline->length_ns / COLUMNS, left_ns = timeline->from_ns;

    for (size_t i = 0; i < COLUMNS; i++, left_ns += width_ns)
        columns[i] |= from_ns < left_ns + width_ns && to_ns >= left_ns;
}

const struct small_timeline *small_timeline_of(struct arena *arena, const struct result *result)
{
    const struct time_series *commits = time_grid_find(&result->series, "commits", NULL);

    if (commits == NULL)
        return NULL;
    struct small_timeline *timeline = arena_alloc(arena, sizeof *timeline);
    take_rates(timeline, &result->series, commits->values);
    EACH (fault, result->faults)
        if (fault->placed)
            mark(timeline, timeline->fault, fault->f0_ns, html_fault_end_ns(result, fault));
    EACH (outage, result->figures.availability.outages)
        mark(timeline, timeline->outage, outage->begin_ns, outage->end_ns);
    return timeline->highest > 0 ? timeline : NULL;
}

static void put_marks(const bool *columns, enum tone tone, int top, int height, struct buffer *out)
{
    for (int i = 0; i < COLUMNS; i++) {
        int from = i;

        while (i < COLUMNS && columns[i])
            i++;
        if (i > from)
            page_printf(out, "<rect class=\"%s\" x=\"%d\" y=\"%d\" width=\"%d\" height=\"%d\"/>",
                        tone_name(tone), from, top, i - from, height);
    }
}

static void put_rates(const struct small_timeline *timeline, struct buffer *out)
{
    buffer_puts(out, "<path d=\"");
    for (int i = 0; i < COLUMNS; i++)
        if (!isnan(timeline->rates[i]))
            page_printf(out, "%s%d.5 %.0f", i == 0 || isnan(timeline->rates[i - 1]) ? "M" : "L", i,
                        HEIGHT - RATE_HEIGHT * timeline->rates[i] / timeline->highest);
    buffer_puts(out, "\"/>");
}

void small_timeline_html(const struct small_timeline *timeline, struct buffer *out)
{
    page_printf(out,
                "<figure><svg viewBox=\"0 0 %d %d\" preserveAspectRatio=\"none\" role=\"img\" "
                "aria-label=\"Commits over time\">",
                COLUMNS, HEIGHT);
    put_marks(timeline->fault, TONE_WARN, 0, FAULT_HEIGHT, out);
    put_marks(timeline->outage, TONE_FAIL, HEIGHT - RATE_HEIGHT, RATE_HEIGHT, out);
    put_rates(timeline, out);
    page_printf(
        out, "</svg><figcaption class=\"muted\">%.0f s, up to %.0f commits/s</figcaption></figure>",
        in_ms(timeline->length_ns) / 1000, timeline->highest);
}
