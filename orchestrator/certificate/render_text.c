/* SPDX-License-Identifier: MIT */
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/wrap.h"
#include "orchestrator/audit/description.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/certificate/figure_text.h"
#include "orchestrator/certificate/first_page.h"
#include "orchestrator/certificate/render.h"

enum { WIDTH = 100, LABEL = 12, INDENT = 4 };

static void put_indented(struct buffer *out, int indent, const char *label, const char *text)
{
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_printf(out, "%-*s", indent, terminal_plain(arena_strdup(arena, label)));
    wrap_text(out, terminal_plain(arena_strdup(arena, text)), (size_t) indent, WIDTH);
}

void certificate_line(struct buffer *out, const char *label, const char *text)
{
    put_indented(out, LABEL, label, text);
}

static void put_lines(struct buffer *out, struct page_lines lines)
{
    EACH (line, lines)
        certificate_line(out, line->label, line->text);
}

static void put_promises(struct arena *arena, const struct first_page *page, struct buffer *out)
{
    int width = 0;

    if (page->promises.count == 0)
        return;
    EACH (line, page->promises)
        if ((int) strlen(line->promise->limit) > width)
            width = (int) strlen(line->promise->limit);
    buffer_printf(out, "\n%-15s %-11s %-*s  %s\n", "promise", "verdict", width, "limit",
                  "worst measured");
    EACH (line, page->promises) {
        const char *cells = arena_printf(arena, "%-15s %-11s %-*s  ", line->promise->name,
                                         line->verdict, width, line->promise->limit);

        put_indented(out, (int) strlen(cells), cells, line->promise->text);
    }
}

/* printf() counts the two bytes of a plus-minus sign as two columns. */
static void put_failure(struct buffer *out, const struct failure_cells *cells)
{
    enum { RTO_WIDTH = 21 };

    buffer_printf(out, "%-19s %7s  %-*s %-15s %s\n", cells->name, cells->outages,
                  RTO_WIDTH + (strstr(cells->rto, "\u00b1") != NULL), cells->rto, cells->allowed,
                  cells->rpo);
    if (cells->remark != NULL)
        put_indented(out, INDENT, "", cells->remark);
}

/* Those that were not tested share a line. */
static void put_failures(struct arena *arena, const struct first_page *page, struct buffer *out)
{
    struct texts untested = {0};

    buffer_puts(out, "\n");
    put_failure(out, &(struct failure_cells){.name = "failure",
                                             .outages = "outages",
                                             .rto = "RTO: the worst",
                                             .allowed = "settings allow",
                                             .rpo = "RPO: lost"});
    EACH (cells, page->failures)
        if (cells->row->scenarios.count > 0)
            put_failure(out, cells);
        else
            LIST_ADD(arena, untested, cells->name);
    if (untested.count > 0)
        put_indented(out, 0, "",
                     arena_printf(arena, "%s: not tested", description_list(arena, untested)));
    buffer_puts(out, "\n");
}

static void put_scenarios(struct arena *arena, const struct certificate *certificate,
                          struct buffer *out)
{
    buffer_printf(out, "\n%-32s %-12s %9s %10s %10s  %-9s %s\n", "scenario", "verdict", "RTO",
                  "rate back", "p99 back", "RPO", "measured");
    EACH (scenario, certificate->scenarios) {
        buffer_printf(out, "%-32s %-12s %9s %10s %10s  %-9s %s\n",
                      terminal_plain(arena_strdup(arena, scenario->name)),
                      verdict_text(scenario->verdict), rto_text(arena, scenario->rto),
                      rate_back_text(arena, scenario->service),
                      p99_back_text(arena, scenario->service), loss_text(arena, scenario->rpo),
                      scenario->rto != NULL ? activity_text(scenario) : "-");
        if (scenario->flapping != NULL)
            put_indented(out, INDENT, "", scenario->flapping->text);
        else if (rto_remark(arena, scenario->rto) != NULL)
            put_indented(out, INDENT, "", rto_remark(arena, scenario->rto));
        EACH (stress, scenario->stresses)
            put_indented(out, INDENT, "", stress->text);
    }
}

static void put_summary(const struct certificate *certificate, bool whole, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct first_page page = first_page_of(arena, certificate);
    size_t more = certificate->warnings.count - page.warnings.count;

    if (strlen(page.headline) < LABEL)
        certificate_line(out, page.headline, certificate->reason);
    else
        put_indented(out, 0, "", arena_printf(arena, "%s: %s", page.headline, certificate->reason));
    certificate_line(out, "cluster", page.subject);
    put_promises(arena, &page, out);
    put_failures(arena, &page, out);
    put_lines(out, page.gaps);
    put_lines(out, page.warnings);
    for (size_t i = page.warnings.count; whole && i < certificate->warnings.count; i++)
        certificate_line(out, "warning", certificate->warnings.items[i]);
    if (!whole && more > 0)
        certificate_line(out, "", arena_printf(arena, CERTIFICATE_HTML " has %zu more", more));
    put_lines(out, (struct page_lines){page.figures.count - (whole ? 0 : page.drive_lines),
                                       page.figures.items});
    if (whole)
        put_scenarios(arena, certificate, out);
}

void certificate_text(const struct certificate *certificate, struct buffer *out)
{
    put_summary(certificate, true, out);
}

void certificate_brief(const struct certificate *certificate, struct buffer *out)
{
    put_summary(certificate, false, out);
}
