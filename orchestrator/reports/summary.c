/* SPDX-License-Identifier: MIT */
/* The summary of a run: verdict, reason and the few figures that matter, on one screen. */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/reports/alerts_report.h"
#include "orchestrator/reports/baseline_report.h"
#include "orchestrator/reports/conditions_report.h"
#include "orchestrator/reports/limit_report.h"
#include "orchestrator/reports/text.h"

enum { SCREEN_LINES = 24 };

/* How much is shown. The summary takes the first one with which it fits. A cause is never cut. */
static const struct brevity {
    size_t items, lines; /* of each list; of each item */
    bool passes;         /* a line for each check that passed, else one for all of them */
} brevities[] = {{4, 3, true}, {3, 2, true}, {3, 2, false}, {2, 1, false}, {1, 1, false}};

/* --- checks ----------------------------------------------------------------------------------- */

/* One is in the headline. In a run that ended early, a check is inconclusive for that alone. */
static bool is_shown(const struct result *result, const struct result_check *slot)
{
    enum verdict verdict = result_check_verdict(result, slot);

    if (!slot->counts || text_is_reason(result, slot))
        return false;
    return verdict != VERDICT_INCONCLUSIVE ||
           (result->verdict != RUN_ABORTED && result->verdict != RUN_NOT_RECOVERED);
}

static bool is_by_url(const struct result *result)
{
    return result->run->topology.connection != NULL;
}

static void put_names(const struct text *text, enum verdict verdict, size_t skip)
{
    const char *names = NULL;

    EACH (slot, text->result->checks) {
        if (!is_shown(text->result, slot) || slot->result.verdict != verdict)
            continue;
        if (skip > 0)
            skip--;
        else
            names = names == NULL ? slot->check->name
                                  : arena_printf(text->arena, "%s, %s", names, slot->check->name);
    }
    if (names != NULL)
        text_entry(text,
                   verdict == VERDICT_SKIPPED && is_by_url(text->result) ? "not evaluated"
                                                                         : verdict_name(verdict),
                   "%s", names);
}

/* The first `most` checks with a verdict get an entry each; the others share one. */
static void put_checks(struct text text, enum verdict verdict, size_t most)
{
    size_t count = 0;

    EACH (slot, text.result->checks)
        if (is_shown(text.result, slot) && slot->result.verdict == verdict && count++ < most)
            text_check(&text, slot);
    text.lines = 2;
    put_names(&text, verdict, most);
}

/* --- all of it -------------------------------------------------------------------------------- */

static void put_body(const struct text *text, const struct brevity *brevity)
{
    const struct result *result = text->result;

    text_faults(text, brevity->items);
    text_stresses(text);
    text_list(text, "skipped", result->skipped_steps, brevity->items);
    text_figures(text);
    text_conditions(text, 0);
    text_alerts(text,
                result->gameday.played ? 0 : brevity->items); /* its own lines have the times */
    text_responses(text, brevity->items);
    text_stated_load(text, result);
    EACH (load, result->loads)
        text_load(text, load);
    if (result->figures.limit != NULL)
        limit_table_text((struct server_limits){1, result->figures.limit}, text->out);
    buffer_puts(text->out, brevity->items > 1 ? "\n" : "");
    put_checks(*text, VERDICT_FAIL, brevity->items);
    put_checks(*text, VERDICT_INCONCLUSIVE, brevity->items);
    put_checks(*text, VERDICT_PASS, brevity->passes ? result->checks.count : 0);
    put_checks(*text, VERDICT_SKIPPED,
               brevity->passes && !is_by_url(result) ? result->checks.count : 0);
    text_leftovers(text, brevity->items);
    const struct text longer = text_for_cause(text);
    text_list(&longer, "warning", result->warnings, brevity->items);
    if (result->advice != NULL)
        text_entry(text, "advice", "%s", result->advice);
}

static size_t count_lines(const char *text)
{
    size_t count = 0;

    for (; (text = strchr(text, '\n')) != NULL; text++)
        count++;
    return count;
}

static void render(const struct result *result, bool color, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer summary = BUFFER(REPORT_BYTES);

    for (size_t i = 0; i < countof(brevities); i++) {
        const struct text text = {result, arena, &summary, color, brevities[i].lines, NULL};

        buffer_reset(&summary);
        text_headline(&text);
        text_reasons(&text, brevities[i].items);
        text_identity(&text);
        if (result->verdict != RUN_REFUSED)
            put_body(&text, &brevities[i]);
        buffer_printf(&summary, "\nfull report: %s/%s\n", result->folder, report_html.file);
        /* the few checks of such a run say what they could not exclude */
        if (count_lines(buffer_text(&summary)) <= SCREEN_LINES || is_by_url(result))
            break;
    }
    buffer_puts(out, buffer_text(&summary));
    baseline_text(result->baseline, out);
}

const struct report_format report_summary = {"text", "summary.txt", render};
