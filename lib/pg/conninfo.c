/* SPDX-License-Identifier: MIT */
#include "lib/pg/conninfo.h"

#include <libpq-fe.h>
#include <string.h>

#include "lib/base/quote.h"
#include "lib/base/text.h"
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

/* With a `keyword`, the URI's only value is stored under that. */
static bool read_with_libpq(const char *uri, const char *keyword, json_t *options)
{
    PQconninfoOption *parsed = PQconninfoParse(uri, NULL);

    if (parsed == NULL)
        return false;
    for (const PQconninfoOption *option = parsed; option->keyword != NULL; option++)
        if (option->val != NULL)
            json_object_set_new(options, keyword != NULL ? keyword : option->keyword,
                                json_string_nocheck(option->val));
    PQconninfoFree(parsed);
    return true;
}

/* libpq decodes the value of a parameter that it does not know under the name of one that it does.
 */
static bool read_uri(struct arena *arena, const char *text, json_t *options)
{
    char *uri = arena_strdup(arena, text), *rest = uri + strcspn(uri, "/") + strlen("//");

    if (rest[strcspn(rest, "@/")] == '@') /* a password may contain "?" */
        rest += strcspn(rest, "@");
    strsep(&rest, "?");
    bool valid = read_with_libpq(uri, NULL, options);
    while (valid && rest != NULL) {
        const char *pair = strsep(&rest, "&");
        size_t length = strspn(pair, "abcdefghijklmnopqrstuvwxyz_");

        valid = read_with_libpq(arena_printf(arena, "postgres:///?%s", pair), NULL, options) ||
                read_with_libpq(arena_printf(arena, "postgres:///?user%s", pair + length),
                                arena_strndup(arena, pair, length), options);
    }
    return valid;
}

json_t *conninfo_parse(struct arena *arena, const char *text)
{
    json_t *options = json_own(arena, json_object());
    bool is_uri = text_starts_with(text, "postgresql://") || text_starts_with(text, "postgres://");

    if (!(is_uri ? read_uri(arena, text, options) : read_keywords(arena, text, options)))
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
