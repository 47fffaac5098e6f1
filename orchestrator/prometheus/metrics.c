/* SPDX-License-Identifier: MIT */
#include "orchestrator/prometheus/metrics.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_:"
#define SPACE " \t\r\n"

static const char *const before_labels[] = {"by",         "without",     "on", "ignoring",
                                            "group_left", "group_right", NULL};
static const char *const keywords[] = {"and",    "or",  "unless", "atan2", "bool",
                                       "offset", "inf", "nan",    NULL};

static bool is_one_of(const char *word, size_t length, const char *const *words)
{
    for (; *words != NULL; words++)
        if (strlen(*words) == length && strncasecmp(word, *words, length) == 0)
            return true;
    return false;
}

static const char *after_string(const char *at)
{
    char quote = *at++;

    for (; *at != '\0' && *at != quote; at++)
        if (*at == '\\' && quote != '`' && at[1] != '\0')
            at++;
    return at + (*at != '\0');
}

/* Behind the next `close` that is in no string. */
static const char *after_closing(const char *at, char close)
{
    while (*at != '\0' && *at != close)
        at = strchr("\"'`", *at) != NULL ? after_string(at) : at + 1;
    return at + (*at != '\0');
}

/* Behind a token that is no name. */
static const char *after_other(const char *at)
{
    if (strchr("\"'`", *at) != NULL)
        return after_string(at);
    if (*at == '{' || *at == '[')
        return after_closing(at, *at == '{' ? '}' : ']');
    if (*at == '#')
        return strchrnul(at, '\n');
    return isdigit((unsigned char) *at) ? at + strspn(at, NAME_CHARACTERS ".") : at + 1;
}

const char *prometheus_next_metric(struct arena *arena, const char **cursor)
{
    while (**cursor != '\0') {
        const char *word = *cursor;
        size_t length = isdigit((unsigned char) *word) ? 0 : strspn(word, NAME_CHARACTERS);
        const char *next = word + length + strspn(word + length, SPACE);
        size_t next_length = strspn(next, NAME_CHARACTERS);
        bool aggregates = (next_length == 2 && strncasecmp(next, "by", 2) == 0) ||
                          (next_length == 7 && strncasecmp(next, "without", 7) == 0);

        *cursor = length == 0 ? after_other(word) : next;
        if (is_one_of(word, length, before_labels))
            *cursor = *next == '(' ? after_closing(next, ')') : next;
        else if (length > 0 && *next != '(' && !aggregates && !is_one_of(word, length, keywords))
            return arena_strndup(arena, word, length);
    }
    return NULL;
}
