/* SPDX-License-Identifier: MIT */
/* The checks, settings and figures beside those of a baseline. */
#include "lib/base/owned.h"
#include "orchestrator/reports/baseline_report.h"
#include "orchestrator/reports/html/sections.h"

static void put_check(struct arena *arena, const struct baseline *baseline,
                      const struct compared_check *check, struct buffer *out)
{
    const struct baseline_row row = baseline_row(arena, baseline, check);

    page_printf(out, "<tr><td>%s<td>%s<td>%s<td>%s<td>", row.name, row.before, row.now, row.limit);
    if (check->change != CHANGE_NONE)
        page_badge(
            out, check->change == CHANGE_LIMIT_FELL ? TONE_FAIL : tone_of_check(check->now.verdict),
            row.change);
    buffer_puts(out, "\n");
}

static void put_changes(struct arena *arena, const struct baseline *baseline, struct buffer *out)
{
    const struct figure_rows rows = baseline_figure_rows(arena, baseline);
    const char *note = baseline_figure_note(arena, baseline);

    page_printf(out, "<h3>Settings</h3>\n<p>%s</p>\n<ul>\n",
                baseline_settings_title(arena, baseline));
    EACH (setting, baseline->settings)
        page_printf(out, "<li>%s\n", *setting);
    EACH (text, baseline->not_compared)
        page_printf(out, "<li class=\"muted\">Not compared: %s\n", *text);
    buffer_puts(out, "</ul>\n");
    if (rows.count == 0)
        return;
    buffer_puts(out, "<h3>Figures</h3>\n<div class=\"scroll\"><table>\n"
                     "<thead><tr><th>Figure<th>Baseline<th>Now<th>Change</thead>\n");
    EACH (row, rows)
        page_printf(out, "<tr><td>%s<td>%s<td>%s<td>%s\n",
                    baseline_figure_name(arena, baseline, row), row->before, row->now, row->change);
    buffer_puts(out, "</table></div>\n");
    if (note != NULL)
        page_printf(out, "<p class=\"muted\">%s</p>\n", note);
}

void html_baseline(const struct baseline *baseline, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (baseline == NULL)
        return;
    page_heading(out, "baseline", "Baseline");
    page_printf(out, "<p>%s</p>\n", baseline_headline(arena, baseline));
    EACH (warning, baseline->warnings)
        page_printf(out, "<p class=\"muted\">Warning: %s</p>\n", *warning);
    buffer_puts(out, "<div class=\"scroll\"><table>\n<thead><tr><th>Check<th>Baseline<th>Now"
                     "<th>Limit<th>Change</thead>\n");
    EACH (check, *baseline)
        if (check->change != CHANGE_NONE)
            put_check(arena, baseline, check, out);
    EACH (check, *baseline)
        if (check->change == CHANGE_NONE)
            put_check(arena, baseline, check, out);
    buffer_puts(out, "</table></div>\n");
    put_changes(arena, baseline, out);
}
