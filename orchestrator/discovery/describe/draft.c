/* SPDX-License-Identifier: MIT */
#include "orchestrator/discovery/describe/draft.h"

#include <ctype.h>
#include <stdcountof.h>
#include <stdint.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/base/utf8.h"
#include "lib/data/list.h"
#include "lib/data/wrap.h"

enum { WIDTH = 100, TEXT_MAX = 8192, INDENT = 2 };

/* Other programs that read the file would take these for booleans, nulls or numbers. */
static bool looks_typed(const char *value)
{
    static const char *const words[] = {"y",   "n",    "yes",   "no",  "on",
                                        "off", "true", "false", "null"};
    char *end = NULL;

    for (size_t i = 0; i < countof(words); i++)
        if (strcasecmp(value, words[i]) == 0)
            return true;
    (void) strtod(value, &end);
    return *end == '\0';
}

static bool is_plain(const char *value)
{
    if (!isalnum((unsigned char) value[0]) && value[0] != '/')
        return false;
    for (const char *at = value; *at != '\0'; at++)
        if (!isalnum((unsigned char) *at) && strchr("_./@-", *at) == NULL)
            return false;
    return !looks_typed(value);
}

const char *draft_quote(struct arena *arena, const char *value)
{
    return is_plain(value) ? value : quote_yaml(arena, value);
}

const char *draft_printable(struct arena *arena, const char *text)
{
    char *copy = arena_strdup(arena, text);

    for (char *at = copy; *at != '\0'; at++)
        if (*at < ' ' || *at > '~')
            *at = '?';
    return copy;
}

void draft_line(struct draft *draft, const char *format, ...)
{
    OWNED_MEMORY char *line = NULL;
    va_list arguments;

    va_start(arguments, format);
    if (vasprintf(&line, format, arguments) < 0)
        abort(); /* as the arena does */
    va_end(arguments);
    buffer_printf(&draft->text, "%s%*s%s\n", draft->commented_out ? "# " : "", draft->indent, "",
                  draft->commented_out ? draft_printable(draft->arena, line) : line);
}

void draft_text(struct draft *draft, const char *key, const char *value)
{
    if (value != NULL)
        draft_line(draft, "%s: %s", key, draft_quote(draft->arena, value));
}

void draft_list(struct draft *draft, const char *key, const struct texts *values)
{
    struct texts quoted = {0};

    for (size_t i = 0; i < values->count; i++)
        LIST_ADD(draft->arena, quoted, draft_quote(draft->arena, values->items[i]));
    draft_line(draft, "%s: [%s]", key, texts_join(draft->arena, quoted, ", "));
}

void draft_section(struct draft *draft, const char *key)
{
    draft_line(draft, "%s:", key);
    draft->indent = INDENT;
}

void draft_break(struct draft *draft)
{
    buffer_puts(&draft->text, "\n");
    draft->indent = 0;
    draft->commented_out = false;
}

static void put_comment(struct draft *draft, const char *words)
{
    OWNED_BUFFER struct buffer wrapped = BUFFER(2 * (size_t) TEXT_MAX);

    wrap_text(&wrapped, draft_printable(draft->arena, words), 0,
              WIDTH - (size_t) draft->indent - strlen("# "));
    struct texts lines = texts_words(draft->arena, buffer_text(&wrapped), "\n");
    for (size_t i = 0; i < lines.count; i++)
        buffer_printf(&draft->text, "%*s# %s\n", draft->indent, "", lines.items[i]);
}

void draft_comment(struct draft *draft, const char *format, ...)
{
    char words[TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    utf8_format(words, sizeof words, format, arguments);
    va_end(arguments);
    put_comment(draft, words);
}

void draft_guess(struct draft *draft, const char *key, const char *format, ...)
{
    struct arena *arena = draft->arena;
    char reason[TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    utf8_format(reason, sizeof reason, format, arguments);
    va_end(arguments);
    put_comment(draft, arena_printf(arena, "guess: %s", reason));
    texts_include(arena, &draft->guesses,
                  draft_printable(arena, arena_printf(arena, "%s: %s", key, reason)));
}
