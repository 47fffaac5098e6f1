/* SPDX-License-Identifier: MIT */
#include "lib/base/quote.h"

#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/text.h"

#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define BLANKS " \t\n\r\f"
#define DIGITS "0123456789"
#define NAME LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS "_"

enum { REPLACEMENTS_MAX = 8, DELETE = 0x7f };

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

const char *quote_shell(struct arena *arena, const char *word)
{
    static const struct syntax shell = {"'", "'", "'", {"'\\''"}};
    bool assignment = word[strspn(word, NAME "+")] == '=';

    if (text_consists_of(word, NAME "@%+=:,./-") && !assignment)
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
    bool plain = text_consists_of(name, LOWER DIGITS "_") && strchr(DIGITS, name[0]) == NULL;

    return plain && !may_be_reserved(name) ? arena_strdup(arena, name)
                                           : quote_identifier(arena, name);
}

/* The settings that PostgreSQL marks with GUC_LIST_QUOTE; no catalog shows that flag. */
static const struct list_setting {
    const char *name;
    bool folds; /* an element without quotes is read in lower case */
} list_settings[] = {
    {"search_path", true},
    {"temp_tablespaces", true},
    {"local_preload_libraries", false},
    {"session_preload_libraries", false},
    {"shared_preload_libraries", false},
    {"oauth_validator_libraries", false},
    {"unix_socket_directories", false},
};

/* These two copy an element to `to`, which is zeroed, and return what follows it. */
static const char *read_quoted_element(const char *at, char *to)
{
    for (at++; *at != '\0' && (at[0] != '"' || at[1] == '"'); at++) {
        at += *at == '"';
        *to++ = *at;
    }
    return at + strcspn(at, ",");
}

static const char *read_plain_element(const char *at, bool folds, char *to)
{
    size_t whole = strcspn(at, ","), length = whole;

    while (length > 0 && strchr(BLANKS, at[length - 1]) != NULL)
        length--;
    for (size_t i = 0; i < length; i++)
        to[i] = (char) (folds && at[i] >= 'A' && at[i] <= 'Z' ? at[i] - 'A' + 'a' : at[i]);
    return at + whole;
}

const char *const *quote_split_list(struct arena *arena, const char *value, bool folds)
{
    const char **elements = arena_alloc(arena, (strlen(value) + 2) * sizeof *elements);
    const char *at = value;
    size_t count = 0;

    do {
        char *element = arena_alloc(arena, strlen(at) + 1);
        at += strspn(at, BLANKS);
        at = *at == '"' ? read_quoted_element(at, element) : read_plain_element(at, folds, element);
        elements[count++] = element;
    } while (*at++ == ',');
    return elements;
}

static const char *quote_elements(struct arena *arena, const char *value, bool folds)
{
    const char *const *elements = quote_split_list(arena, value, folds);
    const char *list = quote_literal(arena, *elements);

    while (*++elements != NULL)
        list = arena_printf(arena, "%s, %s", list, quote_literal(arena, *elements));
    return list;
}

const char *quote_set_value(struct arena *arena, const char *name, const char *value)
{
    for (size_t i = 0; i < countof(list_settings); i++)
        if (strcasecmp(name, list_settings[i].name) == 0)
            return quote_elements(arena, value, list_settings[i].folds);
    return quote_literal(arena, value);
}

const char *quote_setting(struct arena *arena, const char *value)
{
    static const struct syntax setting = {"'", "'", "'\\\n\r", {"''", "\\\\", "\\n", "\\r"}};

    return quote(arena, &setting, value);
}

const char *quote_conninfo(struct arena *arena, const char *value)
{
    static const struct syntax conninfo = {"'", "'", "'\\", {"\\'", "\\\\"}};

    return text_consists_of(value, NAME "@+:,./-") ? arena_strdup(arena, value)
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

const char *quote_yaml(struct arena *arena, const char *value)
{
    char *quoted = arena_array(arena, strlen(value) + 1, sizeof "\\x00"), *end = quoted;

    *end++ = '"';
    for (const unsigned char *at = (const unsigned char *) value; *at != '\0'; at++) {
        if (*at == '"' || *at == '\\')
            *end++ = '\\';
        if (*at < ' ' || *at == DELETE)
            end += snprintf(end, sizeof "\\x00", "\\x%02x", *at);
        else
            *end++ = (char) *at;
    }
    *end = '"';
    return quoted;
}
