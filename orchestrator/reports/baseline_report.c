/* SPDX-License-Identifier: MIT */
#include "orchestrator/reports/baseline_report.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/reports/markdown.h"
#include "orchestrator/reports/report.h"
#include "orchestrator/reports/text.h"

static const struct {
    const char *key, *words;
} changes[] = {[CHANGE_NONE] = {"none", ""},
               [CHANGE_NEWLY_FAILS] = {"newly-fails", "NEWLY FAILS"},
               [CHANGE_STILL_FAILS] = {"still-fails", "still fails"},
               [CHANGE_NOT_DECIDED] = {"not-decided", "not decided"},
               [CHANGE_LIMIT_FELL] = {"limit-fell", "LIMIT FELL"},
               [CHANGE_FIXED] = {"fixed", "fixed"}};

static const char *outcome_text(struct arena *arena, const struct check_outcome *outcome,
                                const char *unit)
{
    if (!outcome->evaluated)
        return "not evaluated";
    if (!outcome->value.known)
        return verdict_name(outcome->verdict);
    return arena_printf(arena, "%s, %s", verdict_name(outcome->verdict),
                        figure_text(arena, outcome->value, unit));
}

/* A limit that was raised can be why a check no longer fails. */
static const char *limit_text(struct arena *arena, const struct compared_check *check)
{
    const char *before = figure_text(arena, check->before.limit, check->unit),
               *now = figure_text(arena, check->now.limit, check->unit);

    if (!check->now.limit.known)
        return before;
    return !check->before.limit.known || strcmp(before, now) == 0
               ? now
               : arena_printf(arena, "%s, was %s", now, before);
}

struct baseline_row baseline_row(struct arena *arena, const struct baseline *baseline,
                                 const struct compared_check *check)
{
    return (struct baseline_row){
        .name = baseline->several ? arena_printf(arena, "%s: %s", check->scenario, check->check)
                                  : check->check,
        .before = outcome_text(arena, &check->before, check->unit),
        .now = outcome_text(arena, &check->now, check->unit),
        .limit = limit_text(arena, check),
        .change = changes[check->change].words};
}

const char *baseline_headline(struct arena *arena, const struct baseline *baseline)
{
    size_t count = baseline->newly_failing;

    return arena_printf(arena, "%s%s, compared with %s",
                        count == 0   ? "no check newly fails"
                        : count == 1 ? "1 check newly fails"
                                     : arena_printf(arena, "%zu checks newly fail", count),
                        baseline->fallen == 0
                            ? ""
                            : arena_printf(arena, " and %zu limit%s fell", baseline->fallen,
                                           baseline->fallen == 1 ? "" : "s"),
                        baseline->folder);
}

const char *baseline_settings_title(struct arena *arena, const struct baseline *baseline)
{
    size_t count = baseline->settings.count;

    if (count > 0)
        return arena_printf(arena, "%zu setting%s changed", count, count == 1 ? "" : "s");
    return baseline->not_compared.count > 0 ? "no setting changed, as far as they were compared"
                                            : "no setting changed";
}

static bool is_listed(const struct baseline *baseline, const struct compared_check *check)
{
    return !baseline->several || check->change != CHANGE_NONE;
}

/* --- text ------------------------------------------------------------------------------------- */

static void put_line(struct arena *arena, const char *line, struct buffer *out)
{
    size_t length = strlen(line);

    while (length > 0 && line[length - 1] == ' ')
        length--;
    buffer_printf(out, "%s\n", terminal_plain(arena_strndup(arena, line, length)));
}

static void put_row(struct arena *arena, struct baseline_row row, struct buffer *out)
{
    put_line(arena,
             arena_printf(arena, "  %-16s %-24s %-24s %-18s %s", row.name, row.before, row.now,
                          row.limit, row.change),
             out);
}

static void put_settings(struct arena *arena, const struct baseline *baseline, struct buffer *out)
{
    buffer_printf(out, "\n%s\n", baseline_settings_title(arena, baseline));
    EACH (setting, baseline->settings)
        put_line(arena, arena_printf(arena, "  %s", *setting), out);
    EACH (text, baseline->not_compared)
        text_entry(&(struct text){.arena = arena, .out = out, .lines = TEXT_UNLIMITED},
                   "not compared", "%s", *text);
}

/* In columns; the only character of a cell that takes two bytes is the sign before an error. */
static int width_of(const char *cell)
{
    return (int) strlen(cell) - (strstr(cell, "\u00b1") != NULL);
}

static int indent_of(const struct figure_row *row)
{
    return row->part_of != NULL ? 2 : 0;
}

static void put_figures(struct arena *arena, const struct baseline *baseline, struct buffer *out)
{
    const struct figure_rows rows = baseline_figure_rows(arena, baseline);
    const char *scenario = NULL, *note = baseline_figure_note(arena, baseline);
    int name = 16, before = 8, now = 3;

    if (rows.count == 0)
        return;
    EACH (row, rows) {
        name = MAX(name, width_of(row->name) + indent_of(row));
        before = MAX(before, width_of(row->before));
        now = MAX(now, width_of(row->now));
    }
    buffer_printf(out, "\n  %-*s  %-*s  %-*s  change\n", name, "figure", before, "baseline", now,
                  "now");
    EACH (row, rows) {
        if (baseline->several && scenario != row->scenario)
            put_line(arena, row->scenario, out);
        scenario = row->scenario;
        put_line(arena,
                 arena_printf(arena, "  %*s%-*s  %s%*s  %s%*s  %s", indent_of(row), "",
                              name - indent_of(row), row->name, row->before,
                              before - width_of(row->before), "", row->now,
                              now - width_of(row->now), "", row->change),
                 out);
    }
    if (note != NULL)
        text_entry(&(struct text){.arena = arena, .out = out, .lines = TEXT_UNLIMITED}, "note",
                   "%s", note);
}

void baseline_text(const struct baseline *baseline, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *scenario = NULL;

    if (baseline == NULL)
        return;
    buffer_puts(out, "\n");
    put_line(arena, baseline_headline(arena, baseline), out);
    EACH (warning, baseline->warnings)
        put_line(arena, arena_printf(arena, "  warning: %s", *warning), out);
    EACH (check, *baseline) {
        struct baseline_row row = baseline_row(arena, baseline, check);

        if (!is_listed(baseline, check))
            continue;
        if (scenario == NULL)
            put_row(arena, (struct baseline_row){"check", "baseline", "now", "limit", ""}, out);
        if (baseline->several && scenario != check->scenario)
            put_line(arena, check->scenario, out);
        scenario = check->scenario;
        row.name = check->check;
        put_row(arena, row, out);
    }
    put_settings(arena, baseline, out);
    put_figures(arena, baseline, out);
}

/* --- Markdown --------------------------------------------------------------------------------- */

static void markdown_changes(struct arena *arena, const struct baseline *baseline,
                             struct buffer *out)
{
    const struct figure_rows rows = baseline_figure_rows(arena, baseline);
    const char *note = baseline_figure_note(arena, baseline);

    markdown_paragraph(out, "Settings", baseline_settings_title(arena, baseline));
    if (baseline->settings.count > 0)
        markdown_table(out, CELLS("Baseline -> now"));
    EACH (setting, baseline->settings)
        markdown_row(out, CELLS(*setting));
    EACH (text, baseline->not_compared)
        markdown_paragraph(out, "Not compared", *text);
    if (rows.count > 0)
        markdown_table(out, CELLS("Figure", "Baseline", "Now", "Change"));
    EACH (row, rows)
        markdown_row(out, CELLS(baseline_figure_name(arena, baseline, row), row->before, row->now,
                                row->change));
    if (note != NULL)
        markdown_paragraph(out, "Note", note);
}

void baseline_markdown(const struct baseline *baseline, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();
    size_t count = 0;

    if (baseline == NULL)
        return;
    markdown_paragraph(out, "Baseline", baseline_headline(arena, baseline));
    EACH (warning, baseline->warnings)
        markdown_paragraph(out, "Warning", *warning);
    EACH (check, *baseline) {
        const struct baseline_row row = baseline_row(arena, baseline, check);

        if (!is_listed(baseline, check))
            continue;
        if (count++ == 0)
            markdown_table(out, CELLS("Check", "Baseline", "Now", "Limit", "Change"));
        markdown_row(out, CELLS(row.name, row.before, row.now, row.limit, row.change));
    }
    markdown_changes(arena, baseline, out);
}

/* --- JSON ------------------------------------------------------------------------------------- */

static json_t *number_json(struct opt_real number)
{
    return number.known ? json_real(number.value) : json_null();
}

static json_t *outcome_json(const struct check_outcome *outcome)
{
    if (!outcome->evaluated)
        return json_null();
    return json_pack("{s:s, s:o, s:o, s:o}", "verdict", verdict_name(outcome->verdict), "value",
                     number_json(outcome->value), "bound", number_json(outcome->limit), "text",
                     json_lossy_string(outcome->text));
}

static json_t *check_json(const struct compared_check *check)
{
    return json_pack("{s:o, s:s, s:s, s:s?, s:o, s:o}", "scenario",
                     json_lossy_string(check->scenario), "check", check->check, "change",
                     changes[check->change].key, "unit", check->unit, "baseline",
                     outcome_json(&check->before), "now", outcome_json(&check->now));
}

void baseline_json(const struct baseline *baseline, json_t *report)
{
    if (baseline == NULL)
        return;
    json_t *checks = json_array();
    EACH (check, *baseline)
        json_array_append_new(checks, check_json(check));
    json_object_set_new(report, "baseline",
                        json_pack("{s:o, s:I, s:o, s:o, s:o, s:o, s:o}", "folder",
                                  json_lossy_string(baseline->folder), "newly_failing",
                                  (json_int_t) baseline->newly_failing, "checks", checks,
                                  "warnings", texts_json(baseline->warnings), "settings",
                                  texts_json(baseline->settings), "not_compared",
                                  texts_json(baseline->not_compared), "figures",
                                  baseline_figures_json(baseline)));
}
