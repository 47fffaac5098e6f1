/* SPDX-License-Identifier: MIT */
/* The phases of the failover as a bar, against the window that the HA driver predicted. */
#include <math.h>
#include <string.h>

#include "orchestrator/reports/html/plot.h"
#include "orchestrator/reports/html/sections.h"

enum { COLORS = 8 };

/* --- the bars --------------------------------------------------------------------------------- */

static void put_segment(const struct text *text, const struct axis *axis, const char *class,
                        const char *name, double from_s, double to_s)
{
    page_printf(text->out,
                "<span class=\"%s\" style=\"left:%.2f%%;width:%.2f%%\" "
                "title=\"%s: %.3f s to %.3f s\"><span>%s</span></span>",
                class, 100 * axis_fraction(axis, from_s), 100 * axis_fraction(axis, to_s - from_s),
                name, from_s, to_s, name);
}

static void put_measured(const struct text *text, const struct axis *axis, struct opt_int total_ns)
{
    const struct availability *writes = &text->result->figures.availability;
    double at_s = 0;

    buffer_puts(text->out, "<div>measured</div><div class=\"bar\">");
    for (size_t i = 0; i < writes->phases.count; i++) {
        const struct phase_figure *phase = &writes->phases.items[i];

        put_segment(text, axis, arena_printf(text->arena, "series-%zu", i % COLORS), phase->name,
                    at_s, at_s + in_seconds(phase->ns));
        at_s += in_seconds(phase->ns);
    }
    if (writes->phases.count == 0 && total_ns.known)
        put_segment(text, axis, "series-0", "until writes returned", 0, in_seconds(total_ns.value));
    buffer_puts(text->out, "</div>\n");
}

static void put_scale(const struct text *text, const struct axis *axis)
{
    buffer_puts(text->out, "<div></div><div class=\"scale\">");
    for (int i = 0; i <= axis->ticks; i++)
        page_printf(text->out, "<span style=\"left:%.2f%%\">%.*f s</span>", 100.0 * i / axis->ticks,
                    axis->decimals, axis_tick(axis, i));
    buffer_puts(text->out, "</div>\n");
}

static void put_bars(const struct text *text, const struct availability *writes)
{
    const struct event_ha_prediction *window = writes->prediction;
    struct opt_int total_ns =
        writes->failover_ns.known ? writes->failover_ns : writes->predicted_measure_ns;
    struct axis axis = axis_over(
        0, fmax(in_seconds(total_ns.value), window == NULL ? 0 : (double) window->max_ms / 1000));

    buffer_puts(text->out, "<figure class=\"bars\">\n");
    put_measured(text, &axis, total_ns);
    if (window != NULL) {
        buffer_puts(text->out, "<div>predicted</div><div class=\"bar\">");
        put_segment(text, &axis, writes->prediction_missed ? "window warn" : "window pass",
                    "window", (double) window->min_ms / 1000, (double) window->max_ms / 1000);
        if (total_ns.known)
            page_printf(text->out, "<i style=\"left:%.2f%%\"></i>",
                        100 * axis_fraction(&axis, in_seconds(total_ns.value)));
        buffer_puts(text->out, "</div>\n");
    }
    put_scale(text, &axis);
    buffer_puts(text->out, "</figure>\n");
}

/* --- the table -------------------------------------------------------------------------------- */

static const char *predicted_text(const struct text *text, const struct event_ha_prediction *window,
                                  const char *name)
{
    EACH (phase, window->phases)
        if (strcmp(phase->name, name) == 0)
            return arena_printf(text->arena, "%.1f to %.1f s", (double) phase->min_ms / 1000,
                                (double) phase->max_ms / 1000);
    return "-";
}

static void put_phases(const struct text *text, const struct availability *writes)
{
    page_printf(text->out,
                "<table class=\"phases\">\n<thead><tr><th>Phase<th class=\"number\">Measured"
                "<th class=\"number\">%s</thead>\n",
                writes->prediction == NULL ? NULL : "Predicted");
    for (size_t i = 0; i < writes->phases.count; i++) {
        const struct phase_figure *phase = &writes->phases.items[i];

        page_printf(text->out,
                    "<tr><td><span class=\"key series-%zu\">%s</span><td class=\"number\">%s"
                    "<td class=\"number\">%s\n",
                    i % COLORS, phase->name, text_seconds(text, phase->ns),
                    writes->prediction == NULL
                        ? NULL
                        : predicted_text(text, writes->prediction, phase->name));
    }
    buffer_puts(text->out, "</table>\n");
}

void html_failover(const struct text *text)
{
    const struct availability *writes = &text->result->figures.availability;

    if (!writes->failover_ns.known && writes->prediction == NULL)
        return;
    page_heading(text->out, "failover",
                 writes->failover_ns.known ? "Failover" : "Return of writes");
    buffer_puts(text->out, "<div class=\"failover\"><div>\n");
    if (writes->failover_ns.known)
        page_printf(text->out, "<p>%s from the fault to the first write on the new primary.</p>\n",
                    text_seconds(text, writes->failover_ns.value));
    if (writes->prediction != NULL)
        page_printf(text->out, "<p>Predicted: %s.</p>\n", text_prediction(text));
    else
        page_printf(text->out, "<p class=\"muted\">No window was predicted for it.</p>\n");
    put_bars(text, writes);
    buffer_puts(text->out, "</div>\n");
    if (writes->phases.count > 0)
        put_phases(text, writes);
    buffer_puts(text->out, "</div>\n");
}
