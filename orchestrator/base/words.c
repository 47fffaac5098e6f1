/* SPDX-License-Identifier: MIT */
#include "orchestrator/base/words.h"

#include <string.h>

#include "lib/base/utf8.h"

/* No byte of the input becomes more than this many. */
enum { GROWTH = 2 };

struct rewriting {
    const char *in;
    char *out;
};

static bool is_empty_json(const char *text)
{
    return strncmp(text, "{}", 2) == 0 || strncmp(text, "[]", 2) == 0;
}

static bool begins_json(const char *text)
{
    size_t brackets = strspn(text, "[{");

    return brackets > 0 && text[brackets] == '"';
}

/* From after the opening quote. */
static void copy_string(struct rewriting *at)
{
    if (*at->in == '"')
        at->out = stpcpy(at->out, "''");
    while (*at->in != '\0' && *at->in != '"') {
        if (at->in[0] == '\\' && (at->in[1] == '"' || at->in[1] == '\\'))
            at->in++;
        *at->out++ = *at->in++;
    }
    at->in += *at->in == '"';
}

static void copy_json(struct rewriting *at)
{
    char *whole = at->out;
    size_t depth = 0;

    do {
        char byte = *at->in++;

        if (is_empty_json(at->in - 1)) {
            at->out = stpcpy(at->out, "none");
            at->in++;
        } else if (byte == '{' || byte == '[')
            at->out = stpcpy(at->out, depth++ > 0 ? "(" : "");
        else if (byte == '}' || byte == ']')
            at->out = stpcpy(at->out, --depth > 0 ? ")" : "");
        else if (byte == '"')
            copy_string(at);
        else if (byte == ',')
            whole = at->out = stpcpy(at->out, ", ");
        else if (byte != ' ')
            *at->out++ = (char) (byte == ':' ? ' ' : byte);
    } while (depth > 0 && *at->in != '\0');
    if (depth > 0)
        at->out = stpcpy(whole, "...");
}

const char *words_without_json(struct arena *arena, const char *text)
{
    char *words = arena_alloc(arena, GROWTH * strlen(text) + sizeof "...");
    struct rewriting at = {text, words};

    while (*at.in != '\0')
        if (begins_json(at.in) || (at.in == text && is_empty_json(text)))
            copy_json(&at);
        else
            *at.out++ = *at.in++;
    *at.out = '\0';
    return words;
}

const char *words_within(struct arena *arena, const char *text, size_t bytes)
{
    char *words = arena_alloc(arena, bytes + 1);

    utf8_print(words, bytes + 1, "%s", text);
    return words;
}

const char *words_more_than(struct arena *arena, double ms)
{
    return arena_printf(arena, "more than %lld s", (long long) (ms / 1000));
}

const char *words_until_undo(struct arena *arena, double ms)
{
    return arena_printf(arena, "%s, did not recover by itself", words_more_than(arena, ms));
}
