/* SPDX-License-Identifier: MIT */
#include "lib/pg/setting_secrets.h"

#include <openssl/sha.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/json.h"

enum { DIGEST_DIGITS = 16 };

static const char digest_mark[] = "digest ";

json_t *setting_digest(const char *value)
{
    unsigned char sum[SHA256_DIGEST_LENGTH];
    char digits[DIGEST_DIGITS + 1];

    SHA256((const unsigned char *) value, strlen(value), sum);
    for (size_t i = 0; i < DIGEST_DIGITS / 2; i++)
        snprintf(digits + 2 * i, 3, "%02x", sum[i]);
    return json_sprintf("%s%s", digest_mark, digits);
}

bool setting_is_digest(const char *value)
{
    size_t mark = strlen(digest_mark);

    return strlen(value) == mark + DIGEST_DIGITS && strncmp(value, digest_mark, mark) == 0 &&
           strspn(value + mark, "0123456789abcdef") == DIGEST_DIGITS;
}

static const char *without_patroni_prefix(const char *key)
{
    static const char prefix[] = "postgresql.parameters.";

    return strncmp(key, prefix, strlen(prefix)) == 0 ? key + strlen(prefix) : key;
}

/* An item names its setting itself, or is stored under that name. */
static void hide_item(const char *stored_as, json_t *item)
{
    static const char *const members[] = {"value", "prior", "before", "shown"};
    const char *name =
        without_patroni_prefix(json_text(item, "name", json_text(item, "key", stored_as)));

    if (strcmp(json_text(item, "_type", ""), "enum") == 0)
        return;
    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++) {
        const char *value = json_text(item, members[i], "");
        if (value[0] != '\0' && !setting_is_digest(value) && redact_is_secret(name, value))
            json_object_set_new(item, members[i], setting_digest(value));
    }
}

static void hide_items(json_t *items)
{
    const char *key;
    json_t *item;

    json_object_foreach(items, key, item) hide_item(key, item);
    for (size_t i = 0; i < json_array_size(items); i++)
        hide_item("", json_array_get(items, i));
}

/* The effect of a fault: "NAME is NEW, was OLD; ...". A value can contain any of these words. */
static void hide_text(json_t *effect)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *text = json_text(effect, "text", "");

    for (const char *is = text; (is = strstr(is, " is ")) != NULL; is++) {
        const char *name = is, *was = strstr(is, ", was ");
        while (name > text && name[-1] != ' ')
            name--;
        was = was != NULL ? was + strlen(", was ") : "0";
        if (redact_is_secret(
                without_patroni_prefix(arena_strndup(arena, name, (size_t) (is - name))),
                arena_strndup(arena, was, strcspn(was, ";")))) {
            json_object_set_new(effect, "text",
                                json_sprintf("%.*s is [redacted]", (int) (is - text), text));
            return;
        }
    }
}

void setting_secrets_hide(json_t *json)
{
    static const char *const lists[] = {"settings", "file_settings", "role_settings", "changes"};
    static const char *const parts[] = {"kept", "fingerprint", "record", "effect"};

    if (!json_is_object(json))
        return;
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        hide_items(json_object_get(json, lists[i]));
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        setting_secrets_hide(json_object_get(json, parts[i]));
    hide_text(json);
}
