/* SPDX-License-Identifier: MIT */
#include "lib/base/quote.h"

#include <stdbool.h>
#include <string.h>

#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define DIGITS "0123456789"
#define NAME LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS "_"

enum { REPLACEMENTS_MAX = 8 };

/* The character special[i] is written as written[i], and the whole between `open` and `close`. */
struct syntax {
    const char *open, *close;
    const char *special;
    const char *written[REPLACEMENTS_MAX];
};

static const char *replacement(const struct syntax *syntax, char character)
{
    const char *found = strchr(syntax->special, character);

    return found == NULL ? NULL : syntax->written[found - syntax->special];
}

static size_t quoted_size(const struct syntax *syntax, const char *text)
{
    size_t size = strlen(syntax->open) + strlen(syntax->close) + 1;

    for (; *text != '\0'; text++) {
        const char *written = replacement(syntax, *text);
        size += written == NULL ? 1 : strlen(written);
    }
    return size;
}

static const char *quote(struct arena *arena, const struct syntax *syntax, const char *text)
{
    char *quoted = arena_alloc(arena, quoted_size(syntax, text));
    char *end = stpcpy(quoted, syntax->open);

    for (; *text != '\0'; text++) {
        const char *written = replacement(syntax, *text);
        if (written == NULL)
            *end++ = *text;
        else
            end = stpcpy(end, written);
    }
    stpcpy(end, syntax->close);
    return quoted;
}

static bool consists_of(const char *text, const char *characters)
{
    return text[0] != '\0' && text[strspn(text, characters)] == '\0';
}

const char *quote_shell(struct arena *arena, const char *word)
{
    static const struct syntax shell = {"'", "'", "'", {"'\\''"}};
    bool assignment = word[strspn(word, NAME "+")] == '=';

    if (consists_of(word, NAME "@%+=:,./-") && !assignment)
        return arena_strdup(arena, word);
    return quote(arena, &shell, word);
}

const char *quote_shell_words(struct arena *arena, const char *const *words)
{
    const char *command = "";

    for (size_t i = 0; words[i] != NULL; i++)
        command =
            arena_printf(arena, "%s%s%s", command, i > 0 ? " " : "", quote_shell(arena, words[i]));
    return command;
}

const char *quote_percent(struct arena *arena, const char *text)
{
    static const struct syntax percent = {"", "", "%", {"%%"}};

    return quote(arena, &percent, text);
}

const char *quote_command_word(struct arena *arena, const char *word)
{
    return quote_percent(arena, quote_shell(arena, word));
}

const char *quote_literal(struct arena *arena, const char *text)
{
    static const struct syntax plain = {"'", "'", "'", {"''"}};
    static const struct syntax escaped = {"E'", "'", "'\\", {"''", "\\\\"}};

    return quote(arena, strchr(text, '\\') == NULL ? &plain : &escaped, text);
}

const char *quote_identifier(struct arena *arena, const char *name)
{
    static const struct syntax identifier = {"\"", "\"", "\"", {"\"\""}};

    return quote(arena, &identifier, name);
}

/* The only reserved words with a digit or an underscore are current_* and *_user. */
static bool may_be_reserved(const char *name)
{
    return strpbrk(name, "_" DIGITS) == NULL ||
           strncmp(name, "current_", strlen("current_")) == 0 ||
           strcmp(name, "session_user") == 0 || strcmp(name, "system_user") == 0;
}

const char *quote_identifier_if_needed(struct arena *arena, const char *name)
{
    bool plain = consists_of(name, LOWER DIGITS "_") && strchr(DIGITS, name[0]) == NULL;

    return plain && !may_be_reserved(name) ? arena_strdup(arena, name)
                                           : quote_identifier(arena, name);
}

const char *quote_setting(struct arena *arena, const char *value)
{
    static const struct syntax setting = {"'", "'", "'\\\n\r", {"''", "\\\\", "\\n", "\\r"}};

    return quote(arena, &setting, value);
}

const char *quote_conninfo(struct arena *arena, const char *value)
{
    static const struct syntax conninfo = {"'", "'", "'\\", {"\\'", "\\\\"}};

    return consists_of(value, NAME "@+:,./-") ? arena_strdup(arena, value)
                                              : quote(arena, &conninfo, value);
}

const char *quote_server_option(struct arena *arena, const char *word)
{
    static const struct syntax option = {
        "", "", "\\ \t\n\r\f\v", {"\\\\", "\\ ", "\\\t", "\\\n", "\\\r", "\\\f", "\\\v"}};

    return quote(arena, &option, word);
}

const char *quote_passfile(struct arena *arena, const char *field)
{
    static const struct syntax passfile = {"", "", ":\\", {"\\:", "\\\\"}};

    return quote(arena, &passfile, field);
}
