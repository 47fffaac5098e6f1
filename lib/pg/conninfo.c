/* SPDX-License-Identifier: MIT */
#include "lib/pg/conninfo.h"

#include <libpq-fe.h>
#include <string.h>

#include "lib/base/quote.h"
#include "lib/data/json.h"

#define SPACE " \t\n\r\f\v"

/* Returns what follows the value, or NULL if its quote is not closed. */
static const char *read_value(const char *at, char *value)
{
    bool quoted = *at == '\'';
    const char *ends = quoted ? "'" : SPACE;

    for (at += quoted; strchr(ends, *at) == NULL; at++) {
        if (*at == '\\' && at[1] != '\0')
            at++;
        *value++ = *at;
    }
    *value = '\0';
    return !quoted ? at : *at == '\'' ? at + 1 : NULL;
}

static bool read_keywords(struct arena *arena, const char *at, json_t *options)
{
    char *value = arena_alloc(arena, strlen(at) + 1);

    for (at += strspn(at, SPACE); *at != '\0'; at += strspn(at, SPACE)) {
        const char *keyword = arena_strndup(arena, at, strcspn(at, "=" SPACE));

        at += strlen(keyword);
        at += strspn(at, SPACE);
        if (*at != '=' || (at = read_value(at + 1 + strspn(at + 1, SPACE), value)) == NULL)
            return false;
        json_object_set_new(options, keyword, json_string_nocheck(value));
    }
    return true;
}

static void read_uri(const char *text, json_t *options)
{
    PQconninfoOption *parsed = PQconninfoParse(text, NULL);

    for (PQconninfoOption *option = parsed; option != NULL && option->keyword != NULL; option++)
        if (option->val != NULL)
            json_object_set_new(options, option->keyword, json_string_nocheck(option->val));
    PQconninfoFree(parsed);
}

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

json_t *conninfo_parse(struct arena *arena, const char *text)
{
    json_t *options = json_own(arena, json_object());

    if (starts_with(text, "postgresql://") || starts_with(text, "postgres://"))
        read_uri(text, options);
    else if (!read_keywords(arena, text, options))
        json_object_clear(options);
    return options;
}

const char *conninfo_text(struct arena *arena, const json_t *options)
{
    const char *text = "", *keyword;
    const json_t *value;

    json_object_foreach((json_t *) (uintptr_t) options, keyword, value)
    {
        text = arena_printf(arena, "%s%s%s=%s", text, text[0] == '\0' ? "" : " ", keyword,
                            quote_conninfo(arena, json_string_value(value)));
    }
    return text;
}
