/* SPDX-License-Identifier: MIT */
#include "orchestrator/reports/html/plot.h"

#include <math.h>
#include <string.h>

enum { WIDTH = 400, LEFT = 52, RIGHT = 382, TOP = 22, BELOW = 36 }; /* in the SVG's units */
enum { PLOT_BOTTOM = 200, DISTRIBUTION_BOTTOM = 110, BINS_PER_TICK = 4, MOST_TICKS = 7 };

struct frame {
    struct buffer *out;
    struct axis x, y;
    int bottom;
};

/* --- axes ------------------------------------------------------------------------------------- */

struct axis axis_over(double low, double high)
{
    double span = high - low > 1e-6 * fmax(fabs(high), 1) ? high - low : fmax(fabs(high) / 10, 1);
    double rough = span / (MOST_TICKS - 2), power = pow(10, floor(log10(rough)));
    double step = power * (rough <= power       ? 1
                           : rough <= 2 * power ? 2
                           : rough <= 5 * power ? 5
                                                : 10);
    double from = floor(low / step) * step;
    int ticks = (int) fmin(fmax(ceil((high - from) / step), 1), MOST_TICKS);

    return (struct axis){from, from + ticks * step, step, ticks,
                         step >= 1 ? 0 : (int) ceil(-log10(step) - 1e-9)};
}

double axis_tick(const struct axis *axis, int index)
{
    return axis->from + index * axis->step;
}

double axis_fraction(const struct axis *axis, double value)
{
    return (value - axis->from) / (axis->to - axis->from);
}

static double x_of(const struct frame *frame, double value)
{
    return LEFT + axis_fraction(&frame->x, value) * (RIGHT - LEFT);
}

static double y_of(const struct frame *frame, double value)
{
    return frame->bottom - axis_fraction(&frame->y, value) * (frame->bottom - TOP);
}

static void put_ticks(const struct frame *frame)
{
    for (int i = 0; i <= frame->x.ticks; i++)
        page_printf(frame->out, "<text x=\"%.1f\" y=\"%d\" text-anchor=\"middle\">%.*f</text>",
                    x_of(frame, axis_tick(&frame->x, i)), frame->bottom + 16, frame->x.decimals,
                    axis_tick(&frame->x, i));
    for (int i = 0; i <= frame->y.ticks; i++) {
        double value = axis_tick(&frame->y, i), y = y_of(frame, value);

        page_printf(frame->out,
                    "<line x1=\"%d\" x2=\"%d\" y1=\"%.1f\" y2=\"%.1f\"/>"
                    "<text x=\"%d\" y=\"%.1f\" text-anchor=\"end\">%.*f</text>\n",
                    LEFT, RIGHT, y, y, LEFT - 8, y + 4, frame->y.decimals, value);
    }
}

static void begin_svg(const struct frame *frame, const char *x_label, const char *x_unit,
                      const char *y_unit)
{
    page_printf(frame->out, "<svg viewBox=\"0 0 %d %d\" role=\"img\" aria-label=\"%s by %s %s\">\n",
                WIDTH, frame->bottom + BELOW, y_unit, x_label, x_unit);
    put_ticks(frame);
    page_printf(frame->out,
                "<text x=\"%d\" y=\"11\" text-anchor=\"end\">%s</text>"
                "<text x=\"%d\" y=\"%d\" text-anchor=\"middle\">%s%s%s</text>\n",
                LEFT - 8, y_unit, (LEFT + RIGHT) / 2, frame->bottom + BELOW - 4, x_label,
                x_label[0] == '\0' || x_unit[0] == '\0' ? "" : ", ", x_unit);
}

/* --- one quantity against another ------------------------------------------------------------- */

static struct frame frame_of(struct buffer *out, const struct plot *plot)
{
    struct plot_point most = {plot->gave_way, 0};

    EACH (line, *plot) {
        EACH (point, line->points)
            most = (struct plot_point){fmax(most.x, point->x), fmax(most.y, point->y)};
    }
    return (struct frame){out, axis_over(0, most.x), axis_over(0, most.y), PLOT_BOTTOM};
}

/* One for each cell of 4 by 4 units, so that their number is bounded and no outlier is lost. */
static void put_samples(const struct frame *frame, const struct plot_line *line)
{
    enum { CELL = 4 };
    bool drawn[WIDTH / CELL][PLOT_BOTTOM / CELL + 1] = {{false}};

    buffer_puts(frame->out, "<path d=\"");
    EACH (point, line->points) {
        int x = (int) x_of(frame, fmax(point->x, 0)), y = (int) y_of(frame, fmax(point->y, 0));

        if (x < 0 || x >= WIDTH || y < 0 || y > PLOT_BOTTOM || drawn[x / CELL][y / CELL])
            continue;
        drawn[x / CELL][y / CELL] = true;
        page_printf(frame->out, "M%d %dh0", x, y);
    }
    buffer_puts(frame->out, "\"/>");
}

/* The line ends where x falls again; what follows, such as the release of memory, is hollow. */
static void put_steps(const struct frame *frame, const struct plot_line *line)
{
    const struct plot_point *points = line->points.items;
    size_t rising = 0;

    buffer_puts(frame->out, "<polyline points=\"");
    for (; rising < line->points.count && (rising == 0 || points[rising].x >= points[rising - 1].x);
         rising++)
        page_printf(frame->out, "%.1f,%.1f ", x_of(frame, points[rising].x),
                    y_of(frame, points[rising].y));
    buffer_puts(frame->out, "\"/>");
    for (size_t i = 0; i < line->points.count; i++)
        page_printf(frame->out, "<circle%s cx=\"%.1f\" cy=\"%.1f\" r=\"3\"/>",
                    i < rising ? "" : " class=hollow", x_of(frame, points[i].x),
                    y_of(frame, points[i].y));
}

void plot_draw(struct buffer *out, const struct plot *plot, const char *(*label)(const char *name))
{
    const struct frame frame = frame_of(out, plot);
    const char *x_label = label(plot->x_label);
    bool counted = strlen(plot->x_unit) > strlen("MiB/s"); /* the unit repeats the label */

    begin_svg(&frame, x_label, counted ? "" : plot->x_unit, plot->y_unit);
    if (plot->gave_way > 0)
        page_printf(out,
                    "<path style=\"stroke:var(--text);stroke-width:1;stroke-dasharray:3 3\" "
                    "d=\"M%.1f %dV%d\"/>"
                    "<text x=\"%.1f\" y=\"11\" text-anchor=\"end\">gave way</text>\n",
                    x_of(&frame, plot->gave_way), TOP - 6, frame.bottom,
                    x_of(&frame, plot->gave_way) + 16);
    for (size_t i = 0; i < plot->count; i++) {
        page_printf(out, "<g class=\"series-%zu\">", i);
        (plot->declared->sampled ? put_samples : put_steps)(&frame, &plot->items[i]);
        buffer_puts(out, "</g>\n");
    }
    buffer_puts(out, "</svg>\n");
    for (size_t i = 0; i < plot->count; i++)
        page_printf(out, "<span class=\"key series-%zu\">%s</span>\n", i,
                    label(plot->items[i].label));
}

/* --- distributions ---------------------------------------------------------------------------- */

static void put_box(const struct frame *frame, const char *class, double from, double to,
                    double height)
{
    page_printf(
        frame->out, "<rect class=\"%s\" x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"%.1f\"/>\n",
        class, x_of(frame, from), y_of(frame, height),
        fmax(x_of(frame, to) - x_of(frame, from) - 1, 1), frame->bottom - y_of(frame, height));
}

/* Returns the highest count. */
static double count_bins(const struct axis *x, const struct distribution *values, double *bins)
{
    int count = x->ticks * BINS_PER_TICK;
    double highest = 0;

    for (size_t i = 0; i < values->count; i++) {
        int bin = (int) fmax(fmin(axis_fraction(x, values->sorted[i]) * count, count - 1), 0);

        bins[bin]++;
        highest = fmax(highest, bins[bin]);
    }
    return highest;
}

static struct axis range_of(const struct distribution *values)
{
    double low = values->sorted[0], high = values->sorted[values->count - 1];

    if (values->window_to <= values->window_from)
        return axis_over(low, high);
    return axis_over(fmin(low, values->window_from), fmax(high, values->window_to));
}

void plot_distribution(struct buffer *out, const struct distribution *values)
{
    struct frame frame = {.out = out, .x = range_of(values), .bottom = DISTRIBUTION_BOTTOM};
    double bins[MOST_TICKS * BINS_PER_TICK] = {0}, width = frame.x.step / BINS_PER_TICK;

    frame.y = axis_over(0, fmax(count_bins(&frame.x, values, bins), 3));
    begin_svg(&frame, "", values->unit, "runs");
    if (values->window_to > values->window_from)
        put_box(&frame, "window", values->window_from, values->window_to, frame.y.to);
    for (int i = 0; i < frame.x.ticks * BINS_PER_TICK; i++)
        if (bins[i] > 0)
            put_box(&frame, "series-0", frame.x.from + i * width, frame.x.from + (i + 1) * width,
                    bins[i]);
    buffer_puts(out, "<path class=\"marks\" d=\"");
    for (size_t i = 0; i < values->count; i++)
        page_printf(out, "M%.1f %dv5", x_of(&frame, values->sorted[i]), frame.bottom + 1);
    buffer_puts(out, "\"/></svg>\n");
}
