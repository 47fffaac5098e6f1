/* SPDX-License-Identifier: MIT */
/* Blocks of Markdown as GitHub and GitLab read it. Every argument is text, never markup. */
#ifndef ORDEAL_ORCHESTRATOR_REPORTS_MARKDOWN_H
#define ORDEAL_ORCHESTRATOR_REPORTS_MARKDOWN_H

#include "lib/base/buffer.h"

#define CELLS(...) ((const char *const[]) {__VA_ARGS__, NULL})

/* The first heading, and the reason below it. */
void markdown_verdict(struct buffer *out, const char *verdict, const char *title,
                      const char *reason);
void markdown_paragraph(struct buffer *out, const char *label, const char *words);
/* An item of a list; with the label "" it continues the previous one. */
void markdown_item(struct buffer *out, const char *label, const char *words);
/* The head of a table, and a row of it. */
void markdown_table(struct buffer *out, const char *const *titles);
void markdown_row(struct buffer *out, const char *const *cells);

#endif
