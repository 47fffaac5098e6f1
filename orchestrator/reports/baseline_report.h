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
/* "2 checks newly fail, compared with runs/monday" */
const char *baseline_headline(struct arena *arena, const struct baseline *baseline);

/* Of several scenarios, these two list only the checks that fail or have changed. */
void baseline_text(const struct baseline *baseline, struct buffer *out);
void baseline_markdown(const struct baseline *baseline, struct buffer *out);
/* Adds the member "baseline". */
void baseline_json(const struct baseline *baseline, json_t *report);

#endif
