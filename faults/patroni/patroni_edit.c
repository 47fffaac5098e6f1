/* SPDX-License-Identifier: MIT */
#include "faults/patroni/patroni_edit.h"

#include <string.h>
#include <strings.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/schema/values.h"

enum { PATH_PARTS_MAX = 3 };

#define CLAIM_PREFIX "ordeal_"
#define IGNORE_SLOTS "ignore_slots"

/* The last part keeps its dots, as in postgresql.parameters.auto_explain.log_analyze. */
struct path {
    size_t parents;
    const char *parts[PATH_PARTS_MAX];
};

static struct path path_of(struct arena *arena, const char *key)
{
    struct path path = {0};
    char *rest = arena_strdup(arena, key);

    while (path.parents < PATH_PARTS_MAX - 1 && strchr(rest, '.') != NULL)
        path.parts[path.parents++] = strsep(&rest, ".");
    path.parts[path.parents] = rest;
    return path;
}

/* The object that holds part `level` of the path, or NULL. */
static json_t *holder(const json_t *config, const struct path *path, size_t level)
{
    json_t *object = (json_t *) (uintptr_t) config;

    for (size_t i = 0; i < level; i++)
        object = json_object_get(object, path->parts[i]);
    return json_is_object(object) ? object : NULL;
}

const char *patroni_claim_key(struct arena *arena, const char *uid)
{
    return arena_printf(arena, CLAIM_PREFIX "%s", uid);
}

json_t *patroni_value(const json_t *config, const char *key)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct path path = path_of(arena, key);
    json_t *value = json_object_get(holder(config, &path, path.parents), path.parts[path.parents]);

    return json_is_null(value) ? NULL : value;
}

const char *patroni_value_text(struct arena *arena, const json_t *value)
{
    if (value == NULL || json_is_string(value))
        return value == NULL ? "unset" : json_string_value(value);
    OWNED_MEMORY char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT | JSON_SORT_KEYS);
    return arena_strdup(arena, text != NULL ? text : "");
}

bool patroni_same_value(const json_t *one, const json_t *other)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *left = patroni_value_text(arena, one), *right = patroni_value_text(arena, other);

    if (one == NULL || other == NULL)
        return one == other;
    return json_is_boolean(one) || json_is_boolean(other) ? strcasecmp(left, right) == 0
                                                          : strcmp(left, right) == 0;
}

/* --- planning -------------------------------------------------------------------------------- */

const char *patroni_change_key(const json_t *change)
{
    const char *key = values_text((struct values){change}, "key");

    return key != NULL ? key : IGNORE_SLOTS;
}

static const json_t *claimed(const json_t *config, const char *key, const char **ret_claim)
{
    const char *name;
    json_t *changes;

    json_object_foreach((json_t *) (uintptr_t) config, name, changes)
    {
        if (strncmp(name, CLAIM_PREFIX, strlen(CLAIM_PREFIX)) != 0)
            continue;
        for (size_t i = 0; i < json_array_size(changes); i++)
            if (strcmp(patroni_change_key(json_array_get(changes, i)), key) == 0) {
                *ret_claim = name;
                return json_array_get(changes, i);
            }
    }
    return NULL;
}

static void note_prior(const json_t *config, json_t *change)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct path path = path_of(arena, patroni_change_key(change));
    const json_t *prior = patroni_value(config, patroni_change_key(change));
    size_t depth = 0;

    while (depth < path.parents && holder(config, &path, depth + 1) != NULL)
        depth++;
    json_object_set_new(change, "depth", json_integer((json_int_t) depth));
    if (prior != NULL)
        json_object_set_new(change, "prior", json_deep_copy(prior));
}

static enum status plan_one(const json_t *config, json_t *change, struct error *err)
{
    const char *claim = NULL;
    const json_t *other = claimed(config, patroni_change_key(change), &claim);

    if (other == NULL) {
        note_prior(config, change);
        return STATUS_OK;
    }
    if (!patroni_same_value(json_object_get(other, "value"), json_object_get(change, "value"))) {
        error_set(err, STATUS_CONFLICT,
                  "%s is cluster-wide, and fault %s has set it to another value",
                  patroni_change_key(change), claim + strlen(CLAIM_PREFIX));
        error_hint(err, "Undo that fault first, or use the same value.");
        return STATUS_CONFLICT;
    }
    OWNED_JSON json_t *copy = json_deep_copy(other);
    json_object_update_missing(change, copy);
    json_object_set_new(change, "shared", json_true());
    return STATUS_OK;
}

bool patroni_edit_is_planned(const json_t *changes)
{
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const struct values change = {json_array_get(changes, i)};
        bool sets_key = values_text(change, "key") != NULL && values_has(change, "value");

        if (!values_int(change, "depth").known ||
            (!sets_key && values_text(change, "slot") == NULL))
            return false;
    }
    return json_array_size(changes) > 0;
}

enum status patroni_edit_plan(const json_t *config, json_t *changes, struct error *err)
{
    for (size_t i = 0; i < json_array_size(changes); i++)
        TRY(plan_one(config, json_array_get(changes, i), err));
    return STATUS_OK;
}

/* --- ignore_slots ---------------------------------------------------------------------------- */

static void add_claimed_slots(json_t *config, json_t *list)
{
    const char *name;
    json_t *changes;

    json_object_foreach(config, name, changes)
    {
        if (strncmp(name, CLAIM_PREFIX, strlen(CLAIM_PREFIX)) != 0)
            continue;
        for (size_t i = 0; i < json_array_size(changes); i++) {
            const char *slot = json_text(json_array_get(changes, i), "slot", NULL);
            if (slot != NULL)
                json_array_append_new(list, json_pack("{s:s, s:s}", "name", slot, "ordeal", name));
        }
    }
}

/*
 * A PATCH replaces a list as a whole, so one node can overwrite another's entry. Every writer
 * therefore derives Ordeal's entries from the claims, and checks the answer against them again.
 */
static void derive_ignore_slots(json_t *config, const json_t *change)
{
    const json_t *now = json_object_get(config, IGNORE_SLOTS);
    OWNED_JSON json_t *list = json_array();

    for (size_t i = 0; i < json_array_size(now); i++)
        if (json_object_get(json_array_get(now, i), "ordeal") == NULL)
            json_array_append(list, json_array_get(now, i));
    add_claimed_slots(config, list);
    if (json_array_size(list) == 0 && json_array_size(now) == 0)
        return;
    if (json_array_size(list) > 0 || json_object_get(change, "prior") != NULL)
        json_object_set(config, IGNORE_SLOTS, list);
    else
        json_object_del(config, IGNORE_SLOTS);
}

/* --- editing --------------------------------------------------------------------------------- */

static void set_value(json_t *config, const json_t *change)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct path path = path_of(arena, patroni_change_key(change));
    const json_t *value = json_object_get(change, "value");

    if (patroni_same_value(patroni_value(config, patroni_change_key(change)), value))
        return;
    for (size_t i = 0; i < path.parents; i++)
        if (holder(config, &path, i + 1) == NULL)
            json_object_set_new(holder(config, &path, i), path.parts[i], json_object());
    json_object_set_new(holder(config, &path, path.parents), path.parts[path.parents],
                        json_deep_copy(value));
}

static void restore_value(json_t *config, const json_t *change)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct path path = path_of(arena, patroni_change_key(change));
    const json_t *prior = json_object_get(change, "prior");
    json_t *object = holder(config, &path, path.parents);
    size_t depth = (size_t) values_int((struct values){change}, "depth").value;

    if (!patroni_same_value(patroni_value(config, patroni_change_key(change)),
                            json_object_get(change, "value")))
        return;
    if (prior != NULL)
        json_object_set_new(object, path.parts[path.parents], json_deep_copy(prior));
    else
        json_object_del(object, path.parts[path.parents]);
    for (size_t level = path.parents; level > depth; level--)
        if (json_object_size(holder(config, &path, level)) == 0)
            json_object_del(holder(config, &path, level - 1), path.parts[level - 1]);
}

json_t *patroni_edit_apply(const json_t *config, const char *claim, const json_t *changes)
{
    json_t *next = json_deep_copy(config);

    json_object_set_new(next, claim, json_deep_copy(changes));
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const json_t *change = json_array_get(changes, i);
        if (json_object_get(change, "slot") != NULL)
            derive_ignore_slots(next, change);
        else
            set_value(next, change);
    }
    return next;
}

json_t *patroni_edit_revert(const json_t *config, const char *claim, const json_t *changes)
{
    json_t *next = json_deep_copy(config);
    bool was_applied = json_object_del(next, claim) == 0;

    for (size_t i = 0; i < json_array_size(changes); i++) {
        const json_t *change = json_array_get(changes, i);
        if (json_object_get(change, "slot") != NULL)
            derive_ignore_slots(next, change);
        else if (was_applied)
            restore_value(next, change);
    }
    return next;
}

/* One level; objects that differ go to `queue` as [from, to, their patch]. */
static void diff_level(json_t *from, json_t *to, json_t *patch, json_t *queue)
{
    const char *name;
    json_t *value;

    json_object_foreach(from, name, value)
    {
        if (json_object_get(to, name) == NULL)
            json_object_set_new(patch, name, json_null());
    }
    json_object_foreach(to, name, value)
    {
        json_t *old = json_object_get(from, name);
        bool nested = json_is_object(old) && json_is_object(value);
        if (json_equal(old, value))
            continue;
        json_object_set_new(patch, name, nested ? json_object() : json_deep_copy(value));
        if (nested)
            json_array_append_new(queue,
                                  json_pack("[O, O, O]", old, value, json_object_get(patch, name)));
    }
}

json_t *patroni_edit_patch(const json_t *from, const json_t *to)
{
    json_t *patch = json_object();
    OWNED_JSON json_t *queue = json_pack("[[O, O, O]]", from, to, patch);

    for (size_t i = 0; i < json_array_size(queue); i++) {
        const json_t *level = json_array_get(queue, i);
        diff_level(json_array_get(level, 0), json_array_get(level, 1), json_array_get(level, 2),
                   queue);
    }
    return patch;
}

int64_t patroni_config_integer(const json_t *config, const char *key, int64_t standard)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const json_t *value = patroni_value(config, key);

    return value == NULL ? standard : strtoll(patroni_value_text(arena, value), NULL, 10);
}
