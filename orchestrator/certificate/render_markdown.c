/* SPDX-License-Identifier: MIT */
/* certificate.md, for a pull request or a job's summary. */
#include "lib/base/owned.h"
#include "orchestrator/certificate/figure_text.h"
#include "orchestrator/certificate/first_page.h"
#include "orchestrator/certificate/render.h"
#include "orchestrator/reports/markdown.h"

static void put_lines(struct buffer *out, struct page_lines lines)
{
    EACH (line, lines)
        markdown_item(out, line->label, line->text);
}

void certificate_markdown(const struct certificate *certificate, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct first_page page = first_page_of(arena, certificate);

    markdown_verdict(out, page.headline, page.subject, certificate->reason);
    markdown_table(out, CELLS("Promise", "Verdict", "Limit", "Worst measured"));
    EACH (line, page.promises)
        markdown_row(out, CELLS(line->promise->name, line->verdict, line->promise->limit,
                                line->promise->text));
    markdown_table(out, CELLS("Failure", "Outages", "RTO: the worst", "Settings allow", "RPO: lost",
                              "Remark"));
    EACH (cells, page.failures)
        markdown_row(out, CELLS(cells->name, cells->outages, cells->rto, cells->allowed, cells->rpo,
                                cells->remark != NULL ? cells->remark : ""));
    buffer_puts(out, "\n");
    put_lines(out, page.gaps);
    EACH (warning, certificate->warnings)
        markdown_item(out, "warning", *warning);
    put_lines(out, page.figures);
    markdown_table(out, CELLS("Scenario", "Verdict", "RTO", "Rate back", "p99 back", "RPO"));
    EACH (scenario, certificate->scenarios)
        markdown_row(
            out, CELLS(scenario->name, verdict_text(scenario->verdict),
                       rto_text(arena, scenario->rto), rate_back_text(arena, scenario->service),
                       p99_back_text(arena, scenario->service), loss_text(arena, scenario->rpo)));
}
