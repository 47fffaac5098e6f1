/* SPDX-License-Identifier: MIT */
#include "lib/pg/setting_secrets.h"

#include <openssl/sha.h>
#include <stdcountof.h>
#include <string.h>
#include <strings.h>

#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/json.h"
#include "lib/pg/setting_value.h"
#include "lib/rpc/keyed_hash.h"

enum { DIGEST_DIGITS = 16, KEY_ID_DIGITS = 8 };

static const char digest_mark[] = "digest ";

struct hiding {
    struct arena *arena;
    const char *key;
    bool comparable;
};

bool setting_is_custom(const char *name)
{
    return strchr(name, '.') != NULL;
}

bool setting_is_secret(const char *name, bool known, const char *value)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return setting_is_custom(name) || redact_names_secret(name) ||
           (!known && redact_may_be_secret(value)) ||
           strcmp(redact_by_context(arena, value), value) != 0;
}

json_t *setting_digest(const char *value)
{
    unsigned char sum[SHA256_DIGEST_LENGTH];
    char digits[DIGEST_DIGITS + 1];

    SHA256((const unsigned char *) value, strlen(value), sum);
    for (size_t i = 0; i < DIGEST_DIGITS / 2; i++)
        snprintf(digits + 2 * i, 3, "%02x", sum[i]);
    return json_sprintf("%s%s", digest_mark, digits);
}

static size_t digits_of(const char *text)
{
    return strspn(text, "0123456789abcdef");
}

bool setting_is_digest(const char *value)
{
    if (strncmp(value, digest_mark, strlen(digest_mark)) != 0)
        return false;
    value += strlen(digest_mark);
    if (digits_of(value) == KEY_ID_DIGITS && value[KEY_ID_DIGITS] == ':')
        value += KEY_ID_DIGITS + 1;
    return digits_of(value) == DIGEST_DIGITS && value[DIGEST_DIGITS] == '\0';
}

static const char *without_patroni_prefix(const char *key)
{
    static const char prefix[] = "postgresql.parameters.";

    return strncmp(key, prefix, strlen(prefix)) == 0 ? key + strlen(prefix) : key;
}

/* Also gives a digest its key. Patroni respells values, as 8s for 8000, which must not change it.
 */
static void hide_member(struct hiding *self, json_t *item, const char *member, bool secret)
{
    const char *value = json_text(item, member, "");

    if (secret && value[0] != '\0' && !setting_is_digest(value))
        json_object_set_new(
            item, member,
            setting_digest(setting_as_in_view(self->arena, json_text(item, "_type", ""),
                                              json_text(item, "_unit", ""), value)));
    value = json_text(item, member, "");
    if (self->key == NULL || !setting_is_digest(value))
        return;
    const char *mark = arena_printf(self->arena, "%s%.*s:", digest_mark, KEY_ID_DIGITS,
                                    keyed_hash_key_id(self->arena, self->key));
    if (strchr(value, ':') == NULL)
        json_object_set_new(
            item, member,
            json_sprintf("%s%.*s", mark, DIGEST_DIGITS, keyed_hash(self->arena, self->key, value)));
    else if (strncmp(value, mark, strlen(mark)) != 0)
        self->comparable = false;
}

/* An item names its setting itself, or is stored under that name. An unknown one has no type. */
static void hide_item(struct hiding *self, const char *stored_as, json_t *item)
{
    static const char *const members[] = {"value", "prior", "before", "shown"};
    const char *name =
        without_patroni_prefix(json_text(item, "name", json_text(item, "key", stored_as)));
    bool known = !json_is_null(json_object_get(item, "_type"));

    if (strcmp(json_text(item, "_type", ""), "enum") == 0 && !setting_is_custom(name))
        return;
    for (size_t i = 0; i < countof(members); i++)
        if (json_is_string(json_object_get(item, members[i])))
            hide_member(self, item, members[i],
                        setting_is_secret(name, known, json_text(item, members[i], "")));
}

static void hide_items(struct hiding *self, json_t *items)
{
    const char *key;
    json_t *item;

    json_object_foreach(items, key, item) hide_item(self, key, item);
    for (size_t i = 0; i < json_array_size(items); i++)
        hide_item(self, "", json_array_get(items, i));
}

static bool has_setting(json_t *settings, const char *name)
{
    for (void *at = json_object_iter(settings); at != NULL;
         at = json_object_iter_next(settings, at))
        if (strcasecmp(json_object_iter_key(at), name) == 0)
            return true;
    return false;
}

/* Its values are JSON. The agent has hidden all free text but that of PostgreSQL's own settings. */
static void hide_patroni_config(struct hiding *self, json_t *fingerprint)
{
    const char *key;
    json_t *item;

    json_object_foreach(json_object_get(fingerprint, "patroni_config"), key, item)
    {
        const char *name = without_patroni_prefix(key);
        OWNED_JSON json_t *value = json_loads(json_text(item, "value", ""), JSON_DECODE_ANY, NULL);

        hide_member(self, item, "value",
                    name != key &&
                        (setting_is_custom(name) ||
                         (json_is_string(value) &&
                          setting_is_secret(
                              name, has_setting(json_object_get(fingerprint, "settings"), name),
                              json_string_value(value)))));
    }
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
        name = without_patroni_prefix(arena_strndup(arena, name, (size_t) (is - name)));
        if (redact_names_secret(name) || (was != NULL && setting_is_custom(name))) {
            json_object_set_new(effect, "text",
                                json_sprintf("%.*s is [redacted]", (int) (is - text), text));
            return;
        }
    }
}

static void hide_all(struct hiding *self, json_t *json)
{
    static const char *const lists[] = {"settings", "file_settings", "role_settings", "changes"};
    static const char *const parts[] = {"kept", "fingerprint", "record", "effect"};

    if (!json_is_object(json))
        return;
    for (size_t i = 0; i < countof(lists); i++)
        hide_items(self, json_object_get(json, lists[i]));
    for (size_t i = 0; i < countof(parts); i++)
        hide_all(self, json_object_get(json, parts[i]));
    hide_patroni_config(self, json);
    hide_text(json);
}

bool setting_secrets_hide(json_t *json, const char *key)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct hiding self = {.arena = arena, .key = key, .comparable = true};

    hide_all(&self, json);
    return self.comparable;
}
