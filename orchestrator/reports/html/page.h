/* SPDX-License-Identifier: MIT */
/*
 * A self-contained HTML page. It has the style sheet page.css, and a Content-Security-Policy that
 * forbids every request and every script but its own.
 *
 *     const struct page page = {.title = name};
 *
 *     page_begin(out, &page);
 *     page_verdict(out, TONE_PASS, "PASS", name, reason);
 *     page_printf(out, "<p title=\"%s\">%zu runs of %s</p>\n", title, count, name);
 *     page_end(out, &page);
 */
#ifndef ORDEAL_ORCHESTRATOR_REPORTS_HTML_PAGE_H
#define ORDEAL_ORCHESTRATOR_REPORTS_HTML_PAGE_H

#include <jansson.h>

#include "lib/base/buffer.h"

struct page {
    const char *title;
    const char *style;          /* more CSS, or NULL */
    const char *const *scripts; /* JavaScript that runs at the end; ends with NULL; may be NULL */
    unsigned refresh_seconds;   /* not 0: the browser loads the file again at this interval */
};

/* The color of a verdict. */
enum tone { TONE_NEUTRAL, TONE_PASS, TONE_FAIL, TONE_WARN };

void page_begin(struct buffer *out, const struct page *page);
void page_end(struct buffer *out, const struct page *page);
/*
 * The format is markup, and each %s is text: it is escaped for an element or a quoted attribute,
 * and invalid UTF-8 and control characters become "?". NULL prints nothing. The other conversions
 * are %d, %zu, PRId64, %.Nf, %.*f and %%.
 */
void page_printf(struct buffer *out, const char *format, ...) PRINTF_LIKE(2, 3);
/* Data for the scripts, which read it with JSON.parse(document.getElementById(id).textContent). */
void page_json(struct buffer *out, const char *id, const json_t *json);
/* The banner at the top of a page. */
void page_verdict(struct buffer *out, enum tone tone, const char *verdict, const char *title,
                  const char *reason);
/* A verdict in a table or a line. */
void page_badge(struct buffer *out, enum tone tone, const char *verdict);
/* A link to a file, by its path from the page's directory. */
void page_link(struct buffer *out, const char *path, const char *text);
/* A heading that "#id" leads to. */
void page_heading(struct buffer *out, const char *id, const char *title);
/* One item of a <dl class="figures">. `remark` may be NULL. */
void page_figure(struct buffer *out, enum tone tone, const char *name, const char *value,
                 const char *remark);
/* One item of a <dl class="facts">; with the label "" it continues the previous one. */
void page_fact(struct buffer *out, const char *label, const char *words);
/* The color of a run with that exit code. */
enum tone tone_of_exit_code(int exit_code);
/* The class of a tone in page.css. */
const char *tone_name(enum tone tone);

#endif
