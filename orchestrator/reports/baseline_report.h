/* SPDX-License-Identifier: MIT */
/* The comparison with a baseline, in each format. Without a baseline (NULL) they write nothing. */
#ifndef ORDEAL_ORCHESTRATOR_REPORTS_BASELINE_REPORT_H
#define ORDEAL_ORCHESTRATOR_REPORTS_BASELINE_REPORT_H

#include "lib/base/buffer.h"
#include "orchestrator/result/baseline.h"

/* A check as the cells of a table. */
struct baseline_row {
    const char *name, *before, *now, *limit, *change; /* change is "" if there is none */
};

struct baseline_row baseline_row(struct arena *arena, const struct baseline *baseline,
                                 const struct compared_check *check);
/* A figure, its range or a phase of an outage, as the cells of a table. */
struct figure_row {
    const char *scenario, *name, *before, *now, *change;
    const char *part_of; /* the figure that a phase or a range belongs to; else NULL */
};

struct figure_rows {
    size_t count;
    const struct figure_row *items;
};

/* Of several scenarios, without the phases that did not move and the minor figures that held. */
struct figure_rows baseline_figure_rows(struct arena *arena, const struct baseline *baseline);
/* The name with its figure, and with its scenario if there are several. */
const char *baseline_figure_name(struct arena *arena, const struct baseline *baseline,
                                 const struct figure_row *row);
/* How to read the rows; NULL if they need no explanation. */
const char *baseline_figure_note(struct arena *arena, const struct baseline *baseline);
json_t *baseline_figures_json(const struct baseline *baseline);
/* "2 settings have changed" */
const char *baseline_settings_title(struct arena *arena, const struct baseline *baseline);
/* "2 checks newly fail, compared with runs/monday" */
const char *baseline_headline(struct arena *arena, const struct baseline *baseline);

/* Of several scenarios, these two list only the checks that fail or have changed. */
void baseline_text(const struct baseline *baseline, struct buffer *out);
void baseline_markdown(const struct baseline *baseline, struct buffer *out);
/* Adds the member "baseline". */
void baseline_json(const struct baseline *baseline, json_t *report);

#endif
