/* SPDX-License-Identifier: MIT */
#include "lib/data/json_redact.h"

#include <stdint.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "lib/base/utf8.h"

static const char *text_of(struct arena *arena, const char *text, struct json_redaction how)
{
    return strpbrk(text, " \t\n=:'\"$") == NULL ? text : utf8_repair(how.redact(arena, text));
}

/* Keys that differ only in their secrets are numbered. */
static void add_member(struct arena *arena, json_t *object, const char *key, json_t *value)
{
    const char *unique = key;

    for (int i = 2; json_object_get(object, unique) != NULL; i++)
        unique = arena_printf(arena, "%s #%d", key, i);
    json_object_set_new(object, unique, value);
}

static json_t *copy_of(struct arena *arena, json_t *json, struct json_redaction how)
{
    const char *key;
    json_t *member;

    if (json_is_string(json))
        return json_string(text_of(arena, json_string_value(json), how));
    if (!json_is_array(json) && !json_is_object(json))
        return json_incref(json);
    json_t *copy = json_is_array(json) ? json_array() : json_object();
    for (size_t i = 0; i < json_array_size(json); i++)
        json_array_append_new(copy, copy_of(arena, json_array_get(json, i), how));
    json_object_foreach(json, key, member)
    {
        add_member(arena, copy, text_of(arena, key, how),
                   text_is_one_of(key, how.kept) ? json_deep_copy(member)
                                                 : copy_of(arena, member, how));
    }
    return copy;
}

json_t *json_redacted(const json_t *json, struct json_redaction how)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return copy_of(arena, (json_t *) (uintptr_t) json, how);
}
