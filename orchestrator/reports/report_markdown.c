/* SPDX-License-Identifier: MIT */
/* report.md of a run, for a job's summary or a comment on a merge request. */
#include <stdcountof.h>

#include "lib/base/owned.h"
#include "orchestrator/reports/alerts_report.h"
#include "orchestrator/reports/baseline_report.h"
#include "orchestrator/reports/conditions_report.h"
#include "orchestrator/reports/markdown.h"
#include "orchestrator/reports/text.h"

enum { MOST_ITEMS = 20 }; /* of each list */

static void put_outcome(const struct text *text)
{
    const struct result *result = text->result;

    text_versions(text);
    text_faults(text, MOST_ITEMS);
    text_stresses(text);
    text_list(text, "skipped", result->skipped_steps, MOST_ITEMS);
    text_figures(text);
    text_conditions(text, MOST_ITEMS);
    text_alerts(text, MOST_ITEMS);
    text_responses(text, MOST_ITEMS);
    text_gameday_log(text);
    text_stated_load(text, result);
    EACH (load, result->loads)
        text_load(text, load);
    text_leftovers(text, MOST_ITEMS);
    text_list(text, "warning", result->warnings, MOST_ITEMS);
    if (result->advice != NULL)
        text_entry(text, "advice", "%s", result->advice);
}

static void put_check(const struct text *text, const struct result_check *slot,
                      enum verdict verdict)
{
    const struct check_result *found = &slot->result;
    const char *name = verdict_name(verdict);

    markdown_row(text->out, CELLS(slot->check->name,
                                  verdict == VERDICT_FAIL ? verdict_word(text->arena, name) : name,
                                  check_value_text(text->arena, found),
                                  figure_text(text->arena, check_number(found->bound), found->unit),
                                  text_is_reason(text->result, slot) ? "see above" : found->text));
}

static void put_checks(const struct text *text)
{
    static const enum verdict order[] = {VERDICT_FAIL, VERDICT_INCONCLUSIVE, VERDICT_PASS,
                                         VERDICT_SKIPPED};

    markdown_table(text->out, CELLS("Check", "Verdict", "Value", "Limit", "Details"));
    for (size_t i = 0; i < countof(order); i++)
        EACH (slot, text->result->checks)
            if (slot->counts && result_check_verdict(text->result, slot) == order[i])
                put_check(text, slot, order[i]);
}

static void render(const struct result *result, bool color, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct text text = {result, arena, out, color, MOST_ITEMS, markdown_item};
    bool ran = result->verdict != RUN_REFUSED;

    markdown_verdict(
        out, verdict_word(arena, run_verdict_name(result->verdict)), result->run->scenario.title,
        arena_printf(arena, "%s%s", result->reason, ran ? "" : "; nothing was changed"));
    buffer_puts(out, "\n");
    text_reasons(&text, MOST_ITEMS);
    text_identity(&text);
    if (ran) {
        put_outcome(&text);
        put_checks(&text);
    }
    baseline_markdown(result->baseline, out);
}

const struct report_format report_markdown = {"markdown", "report.md", render};
