/* SPDX-License-Identifier: MIT */
#include "orchestrator/reports/markdown.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "orchestrator/base/terminal.h"

/* Also what begins a link or an emoji in plain words: "http://", "www." and ":name:". */
static bool is_markup(const char *start, const char *at)
{
    if (*at == ':')
        return at[1] != ' ' && at[1] != '\0';
    if (*at == '.')
        return at - start >= 3 && strncasecmp(at - 3, "www", 3) == 0;
    if (*at == '_') /* inside a word it marks nothing */
        return at == start || !isalnum((unsigned char) at[-1]) || !isalnum((unsigned char) at[1]);
    return strchr("\\`*[]{}|~#$", *at) != NULL;
}

/* It never stands at the start of a line, where more is markup. */
static void put_text(struct buffer *out, const char *text)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char *plain = arena_strdup(arena, text);

    utf8_repair(plain);
    for (const char *at = terminal_plain(plain); *at != '\0'; at++) {
        if (*at == '<' || *at == '>' || *at == '&')
            buffer_puts(out, *at == '<' ? "&lt;" : *at == '>' ? "&gt;" : "&amp;");
        else if (*at == '@') /* the joiner keeps it from notifying a user */
            buffer_puts(out, "@&#8288;");
        else
            buffer_printf(out, "%s%c", is_markup(plain, at) ? "\\" : "", *at);
    }
}

static void put_labeled(struct buffer *out, const char *label, const char *words)
{
    buffer_puts(out, "**");
    put_text(out, label);
    buffer_puts(out, ":** ");
    put_text(out, words);
    buffer_puts(out, "\n");
}

void markdown_verdict(struct buffer *out, const char *verdict, const char *title,
                      const char *reason)
{
    buffer_puts(out, "## ");
    put_text(out, verdict);
    buffer_puts(out, ": ");
    put_text(out, title);
    buffer_puts(out, "\n");
    markdown_paragraph(out, "Reason", reason);
}

void markdown_paragraph(struct buffer *out, const char *label, const char *words)
{
    buffer_puts(out, "\n");
    put_labeled(out, label, words);
}

void markdown_item(struct buffer *out, const char *label, const char *words)
{
    if (label[0] != '\0') {
        buffer_puts(out, "- ");
        put_labeled(out, label, words);
        return;
    }
    buffer_puts(out, "  <br>");
    put_text(out, words);
    buffer_puts(out, "\n");
}

void markdown_table(struct buffer *out, const char *const *titles)
{
    buffer_puts(out, "\n");
    markdown_row(out, titles);
    for (; *titles != NULL; titles++)
        buffer_puts(out, "|---");
    buffer_puts(out, "|\n");
}

void markdown_row(struct buffer *out, const char *const *cells)
{
    for (; *cells != NULL; cells++) {
        buffer_puts(out, "| ");
        put_text(out, *cells);
        buffer_puts(out, " ");
    }
    buffer_puts(out, "|\n");
}
