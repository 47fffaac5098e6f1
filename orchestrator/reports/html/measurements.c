/* SPDX-License-Identifier: MIT */
/* What faults measured, as their descriptors define it: plots, totals and series. */
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/reports/html/plot.h"
#include "orchestrator/reports/html/sections.h"

enum { MOST_PLOTS = 12, MOST_STEPS = 8 /* of one kind of fault */, MOST_ROWS = 100 };

struct steps {
    const struct fault *fault;
    size_t count, total;
    const struct injected *items[MOST_STEPS];
};

/* --- plots ------------------------------------------------------------------------------------ */

static bool falls_again(const struct plot *plot)
{
    const struct plot_line *line = &plot->items[0];

    for (size_t i = 1; i < line->points.count; i++)
        if (line->points.items[i].x < line->points.items[i - 1].x)
            return true;
    return false;
}

static const char *remark_of(const struct text *text, const struct plot *plot)
{
    if (plot->declared->sampled)
        return arena_printf(text->arena, ", samples of %s",
                            plot->node == NULL ? "the run" : plot->node);
    return falls_again(plot) ? "; hollow points are from after the peak" : "";
}

static void put_plots(const struct text *text)
{
    const struct plots *plots = &text->result->plots;

    if (plots->count == 0)
        return;
    buffer_puts(text->out, "<div class=\"plots\">\n");
    for (size_t i = 0; i < plots->count && i < MOST_PLOTS; i++) {
        const struct plot *plot = &plots->items[i];

        page_printf(
            text->out,
            "<figure><figcaption><b>%s</b><div class=\"muted\">step %s%s</div></figcaption>\n",
            plot->declared->title, plot->fault->step, remark_of(text, plot));
        plot_draw(text->out, plot, html_series_label);
        buffer_puts(text->out, "</figure>\n");
    }
    buffer_puts(text->out, "</div>\n");
    if (plots->count > MOST_PLOTS)
        page_printf(text->out, "<p class=\"muted\">Only %d of %zu plots are shown.</p>\n",
                    MOST_PLOTS, plots->count);
}

/* --- tables ----------------------------------------------------------------------------------- */

static void put_total(const struct text *text, const struct steps *steps,
                      const struct fault_metric *metric)
{
    bool known = false;

    EACH (step, *steps)
        known |= result_metric(metric, (*step)->effect->numbers).known;
    if (!known)
        return;
    page_printf(text->out, "\n<tr><td>%s", text_metric_label(text, metric));
    EACH (step, *steps)
        page_printf(text->out, "<td>%s", text_metric(text, metric, (*step)->effect->numbers));
}

static void put_totals(const struct text *text, const struct steps *steps)
{
    const struct fault_metrics *metrics = steps->fault->metrics;

    buffer_puts(text->out, "<div class=\"scroll\"><table class=\"metrics\">\n<thead><tr><th>Step");
    EACH (step, *steps)
        page_printf(text->out, "<th>%s on %s", (*step)->step, (*step)->node);
    buffer_puts(text->out, "</thead>");
    for (const char *const *name = metrics->params; name != NULL && *name != NULL; name++) {
        page_printf(text->out, "\n<tr><td>%s", *name);
        EACH (step, *steps)
            page_printf(text->out, "<td>%s", text_param(text, *step, *name));
    }
    for (const struct fault_metric *metric = metrics->totals; metric->key != NULL; metric++)
        if (!metric->unlisted)
            put_total(text, steps, metric);
    buffer_puts(text->out, "\n</table></div>\n<dl class=\"facts\">");
    EACH (step, *steps)
        text_fault_errors(text, *step);
    buffer_puts(text->out, "</dl>\n");
}

static void put_series(const struct text *text, const struct fault_metrics *metrics,
                       const struct injected *step)
{
    struct values rows = values_in(step->effect->numbers, metrics->series);

    page_printf(text->out, "<div class=\"scroll\"><table class=\"metrics\">\n<thead><tr><th>%s",
                step->step);
    for (const struct fault_metric *metric = metrics->columns; metric->key != NULL; metric++)
        page_printf(text->out, "<th>%s", text_metric_label(text, metric));
    buffer_puts(text->out, "</thead>");
    for (size_t i = 0; i < values_count(rows) && i < MOST_ROWS; i++) {
        page_printf(text->out, "\n<tr><td>%s", values_text(values_at(rows, i), "phase"));
        for (const struct fault_metric *metric = metrics->columns; metric->key != NULL; metric++)
            page_printf(text->out, "<td>%s", text_metric(text, metric, values_at(rows, i)));
    }
    buffer_puts(text->out, "\n</table></div>\n");
    html_left_out(text, MOST_ROWS, values_count(rows), "rows");
}

static void put_kind(const struct text *text, const struct fault *fault)
{
    struct steps steps = {.fault = fault};

    EACH (injected, text->result->faults)
        if (strcmp(injected->fault, fault->name) == 0 &&
            values_count(injected->effect->numbers) > 0 && steps.total++ < MOST_STEPS)
            steps.items[steps.count++] = injected;
    if (steps.count == 0)
        return;
    page_printf(text->out, "<h3>%s</h3>\n", fault->name);
    put_totals(text, &steps);
    EACH (step, steps)
        if (fault->metrics->series != NULL)
            put_series(text, fault->metrics, *step);
    html_left_out(text, steps.count, steps.total, "steps");
}

void html_measurements(const struct text *text)
{
    OWNED_BUFFER struct buffer body = BUFFER(REPORT_BYTES);
    struct text inner = *text;

    inner.out = &body;
    put_plots(&inner);
    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++)
        if ((*fault)->metrics != NULL)
            put_kind(&inner, *fault);
    if (body.length > 0)
        page_heading(text->out, "measurements", "Measurements");
    buffer_puts(text->out, buffer_text(&body));
}

/* --- ramps ------------------------------------------------------------------------------------ */

void html_limits(struct server_limits limits, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (limits.count == 0)
        return;
    page_heading(out, "limits", "Limits");
    buffer_puts(out, "<div class=\"scroll\"><table>\n<thead><tr><th>Stress<th>Held<th>Gave way "
                     "at<th>Recovery<th>Cause</thead>\n");
    EACH (limit, limits) {
        const struct limit_row row = limit_row(arena, limit);

        page_printf(out, "<tr><td>%s<td>%s<td>%s<td>%s<td>%s\n", row.stress, row.held, row.gave_way,
                    row.recovery, row.cause);
    }
    buffer_puts(out, "</table></div>\n<div class=\"plots\">\n");
    for (size_t i = 0; i < limits.count && i < MOST_PLOTS; i++) {
        const struct plot plot = plot_of_limit(arena, &limits.items[i]);

        if (plot.count == 0)
            continue;
        page_printf(out, "<figure><figcaption><b>%s against %s</b></figcaption>\n",
                    plot.declared->title, plot.x_label);
        plot_draw(out, &plot, html_series_label);
        buffer_puts(out, "</figure>\n");
    }
    buffer_puts(out, "</div>\n");
}
