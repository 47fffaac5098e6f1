/* SPDX-License-Identifier: MIT */
/* The values of the secrets that this process was given. */
#include <ctype.h>
#include <stdatomic.h>
#include <stdcountof.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/base/redact_internal.h"

enum { SHORTEST = 6, LONGEST = 16 * 1024, WORD_MAX = 11 };

struct secret {
    struct secret *next;
    char text[];
};

/* It only grows, so threads and forks need no lock. */
static _Atomic(struct secret *) learned;

/* Removing any other value would ruin the text, and the gaps would give the value away. */
static bool is_distinctive(const char *secret)
{
    static const char *const common[] = {
        "postgres",    "postgresql", "password", "secret",   "ordeal",  "patroni",  "pgbouncer",
        "replication", "replicator", "replica",  "primary",  "standby", "database", "default",
        "localhost",   "enabled",    "disabled", "redacted", REDACTED};

    for (size_t i = 0; i < countof(common); i++)
        if (strcasecmp(secret, common[i]) == 0)
            return false;
    return strlen(secret) >= SHORTEST;
}

/* --- finding them ----------------------------------------------------------------------------- */

/* A short word or number counts only if it is not part of a longer one, or a time's fraction. */
static bool stands_alone(const char *text, const char *at, size_t length)
{
    bool number = isdigit((unsigned char) *at);

    for (size_t i = 0; i < length; i++)
        if (i == WORD_MAX || strchr(number ? REDACT_DIGITS : REDACT_LETTERS, at[i]) == NULL)
            return true;
    return !isalnum((unsigned char) at[length]) &&
           (at == text || !(isalnum((unsigned char) at[-1]) || (number && at[-1] == '.')));
}

static void mark_value(struct redact_marks *marks, const char *secret)
{
    size_t length = strlen(secret);

    for (const char *at = marks->text; (at = strstr(at, secret)) != NULL; at += length)
        if (stands_alone(marks->text, at, length))
            redact_mark(marks, at, at + length);
}

void redact_mark_known(struct redact_marks *marks, const char *const *known)
{
    for (const struct secret *secret = learned; secret != NULL; secret = secret->next)
        mark_value(marks, secret->text);
    for (; known != NULL && *known != NULL; known++)
        if (is_distinctive(*known))
            mark_value(marks, *known);
}

/* --- learning them ---------------------------------------------------------------------------- */

/* False if it is not new. */
static bool remember(const char *text)
{
    for (const struct secret *secret = learned; secret != NULL; secret = secret->next)
        if (strcmp(secret->text, text) == 0)
            return false;
    struct secret *secret = malloc(sizeof *secret + strlen(text) + 1);
    if (secret == NULL)
        abort();
    memcpy(secret->text, text, strlen(text) + 1);
    secret->next = learned;
    while (!atomic_compare_exchange_weak(&learned, &secret->next, secret))
        continue;
    return true;
}

static void remember_escaped(const char *secret, const char *special, const char *escape)
{
    OWNED_BUFFER struct buffer text = BUFFER(4 * (size_t) LONGEST);

    for (; *secret != '\0'; secret++)
        buffer_printf(&text, "%s%c", strchr(special, *secret) != NULL ? escape : "", *secret);
    remember(buffer_text(&text));
}

static void remember_encoded(const char *secret, bool upper)
{
    OWNED_BUFFER struct buffer text = BUFFER(4 * (size_t) LONGEST);

    for (; *secret != '\0'; secret++) {
        if (strchr(REDACT_LETTERS REDACT_DIGITS "-._~", *secret) != NULL)
            buffer_append(&text, secret, 1);
        else
            buffer_printf(&text, upper ? "%%%02X" : "%%%02x", (unsigned char) *secret);
    }
    remember(buffer_text(&text));
}

/* Text is redacted by the line, so each line of a secret is one. */
void redact_learn(const char *secret)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char *rest = arena_strndup(arena, secret, strnlen(secret, LONGEST));

    for (const char *line; (line = strsep(&rest, "\r\n")) != NULL;) {
        line += strspn(line, " \t");
        if (!is_distinctive(line) || !remember(line))
            continue;
        remember_encoded(line, true);
        remember_encoded(line, false);
        remember_escaped(line, "\\\"", "\\"); /* JSON */
        remember_escaped(line, "\\'", "\\");  /* a connection string */
        remember_escaped(line, "\\:", "\\");  /* a passfile */
        remember_escaped(line, "\"", "\"");   /* CSV */
        remember_escaped(line, "'", "'");     /* SQL */
        remember_escaped(line, "'", "'\\'");  /* a shell */
    }
}

static char *percent_decode(char *text)
{
    char *to = text;

    for (const char *at = text; *at != '\0'; to++) {
        bool encoded =
            at[0] == '%' && isxdigit((unsigned char) at[1]) && isxdigit((unsigned char) at[2]);

        *to = (char) (encoded ? strtol((char[]){at[1], at[2], '\0'}, NULL, 16) : *at);
        at += encoded ? 3 : 1;
    }
    *to = '\0';
    return text;
}

/* As in SSH_KEY=/etc/key. */
static bool is_path(const char *value)
{
    return value[0] == '/' && access(value, F_OK) == 0;
}

void redact_learn_from(const char *text)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct redact_marks marks = {.text = text,
                                 .length = strlen(text),
                                 .ends = arena_array(arena, strlen(text) + 1, sizeof(size_t))};

    redact_mark_credentials(&marks, false);
    for (size_t i = 0; i < marks.length; i++) {
        if (marks.ends[i] == 0)
            continue;
        /* a mark errs on the long side */
        const char *stops = text[i] == '"' ? "\"" : text[i] == '\'' ? "'" : "\"';&";
        size_t start = i + (text[i] == stops[0]), end = marks.ends[i];
        for (i = start; i < end && strchr(stops, text[i]) == NULL;)
            i++;
        char *value = arena_strndup(arena, text + start, i - start);
        if (value[0] == '$' || is_path(value))
            continue;
        redact_learn(value);
        redact_learn(percent_decode(value));
    }
}

void redact_learn_command(const char *const *argv)
{
    OWNED_ARENA struct arena *arena = arena_new();

    for (const char *previous = ""; *argv != NULL; previous = *argv++)
        redact_learn_from(arena_printf(arena, "%s %s", previous[0] == '-' ? previous : "", *argv));
}

void redact_learn_variable(const char *name, const char *value)
{
    if (redact_classify(name, strlen(name)) >= REDACT_SECRET && !is_path(value))
        redact_learn(value);
    if (strstr(value, "://") != NULL || strchr(value, '=') != NULL)
        redact_learn_from(value);
}

void redact_learn_environment(const char *const *variables)
{
    OWNED_ARENA struct arena *arena = arena_new();

    for (; *variables != NULL; variables++) {
        char *value = arena_strdup(arena, *variables);
        const char *name = strsep(&value, "=");

        if (value != NULL)
            redact_learn_variable(name, value);
    }
}
