/* SPDX-License-Identifier: MIT */
/* The few figures below the verdict. */
#include <inttypes.h>

#include "lib/base/clock.h"
#include "orchestrator/base/words.h"
#include "orchestrator/reports/conditions_report.h"
#include "orchestrator/reports/html/sections.h"

/* A figure has a color only if its check counts and failed. */
static enum tone tone_of(const struct text *text, const char *check)
{
    const struct result_check *slot = result_check(text->result, check);

    if (slot == NULL || !slot->counts || slot->result.verdict != VERDICT_FAIL)
        return TONE_NEUTRAL;
    return TONE_FAIL;
}

static const char *error_text(const struct text *text, int64_t ns)
{
    return arena_printf(text->arena, "\u00b1 %s", text_seconds(text, ns));
}

static void put_outage(const struct text *text, const struct availability *writes)
{
    const char *length = text_seconds(text, writes->outage_ns);
    const char *name = writes->only_new_connections ? "Outage of new connections" : "Write outage";
    enum tone tone = tone_of(text, "failover-time");

    if (!writes->interrupted)
        page_figure(text->out, tone, "Write outage", "none",
                    arena_printf(text->arena, "longest gap %s", length));
    else if (writes->open)
        page_figure(text->out, tone, "Write outage", arena_printf(text->arena, "\u2265 %s", length),
                    "writes had not returned");
    else if (writes->until_undo)
        page_figure(text->out, tone, name, words_more_than(text->arena, in_ms(writes->outage_ns)),
                    "did not recover by itself");
    else
        page_figure(text->out, tone, name, length, error_text(text, writes->resolution_ns));
    if (outages_add_up(writes) || writes->flapping != NULL)
        page_figure(text->out,
                    writes->flapping != NULL && writes->flapping->exceeds_promise ? TONE_WARN
                                                                                  : TONE_NEUTRAL,
                    "Without writes",
                    arena_printf(text->arena, "%.1f s", in_seconds(writes->total_ns)),
                    arena_printf(text->arena, "in total, in %" PRId64 " outage%s", writes->count,
                                 writes->count == 1 ? "" : "s"));
    if (writes->failover_ns.known)
        page_figure(text->out, TONE_NEUTRAL, "Failover",
                    text_seconds(text, writes->failover_ns.value),
                    error_text(text, writes->failover_error_ns));
    else if (writes->response != NULL)
        page_figure(text->out, TONE_NEUTRAL, "Failover", "none measured", writes->response);
}

static void put_commits(const struct text *text, const struct commit_figures *commits)
{
    enum tone tone = tone_of(text, "durability");

    page_figure(text->out,
                commits->lost == 0  ? TONE_NEUTRAL
                : tone == TONE_FAIL ? tone
                                    : TONE_WARN,
                "Lost commits",
                commits->verified ? arena_printf(text->arena, "%" PRId64, commits->lost)
                                  : "not verified",
                arena_printf(text->arena, "of %" PRId64 " acknowledged", commits->acked));
    if (commits->rpo.known && commits->lost > 0)
        page_figure(text->out, tone, "RPO", text_seconds(text, commits->rpo.ns),
                    text->result->run->topology.connection != NULL
                        ? "of acknowledged commits"
                        : arena_printf(text->arena, "at least %" PRId64 " bytes of WAL",
                                       commits->rpo.bytes));
}

static void put_recovery(const struct text *text)
{
    const struct result_check *slot = result_check(text->result, "recovery");
    bool passed = slot != NULL && slot->counts && slot->result.verdict == VERDICT_PASS;
    struct opt_real ms = check_number(passed ? slot->result.value : NULL);
    struct opt_int restore_ms = text->result->figures.restore.took_ms;
    const struct redundancy_figures *redundancy = text->result->figures.redundancy;

    if (ms.known)
        page_figure(text->out, TONE_NEUTRAL, "Recovery",
                    arena_printf(text->arena, "%.1f s", ms.value / 1000), "of all members");
    if (redundancy != NULL)
        page_figure(text->out, TONE_NEUTRAL, "Redundancy back",
                    arena_printf(text->arena, "%.1f s", (double) redundancy->ms / 1000),
                    arena_printf(text->arena, "%s was rebuilt", redundancy->node));
    if (restore_ms.known)
        page_figure(text->out, tone_of(text, "restore"), "Restore",
                    arena_printf(text->arena, "%.1f s", (double) restore_ms.value / 1000),
                    "from the archive");
}

static void put_checks(const struct text *text)
{
    size_t verdicts[VERDICT_SKIPPED + 1] = {0}, count = 0;

    EACH (slot, text->result->checks) {
        verdicts[slot->result.verdict] += slot->counts;
        count += slot->counts && slot->result.verdict != VERDICT_SKIPPED;
    }
    if (count > 0)
        page_figure(text->out, verdicts[VERDICT_FAIL] > 0 ? TONE_FAIL : TONE_NEUTRAL,
                    "Checks passed",
                    arena_printf(text->arena, "%zu of %zu", verdicts[VERDICT_PASS], count),
                    arena_printf(text->arena, "%zu failed, %zu inconclusive",
                                 verdicts[VERDICT_FAIL], verdicts[VERDICT_INCONCLUSIVE]));
}

void html_figures(const struct text *text)
{
    const struct figures *figures = &text->result->figures;

    buffer_puts(text->out, "<dl class=\"figures\">");
    if (figures->availability.measured)
        put_outage(text, &figures->availability);
    if (text->result->service_is_judged)
        page_figure(text->out, tone_of(text, "throughput"), "Commit rate back",
                    text->result->service->rate,
                    arena_printf(text->arena, "p99 back: %s", text->result->service->p99));
    if (figures->commits.counted)
        put_commits(text, &figures->commits);
    put_recovery(text);
    put_checks(text);
    buffer_puts(text->out, "</dl>\n<dl class=\"facts\">");
    text_conditions(text, 0);
    buffer_puts(text->out, "</dl>\n");
}
