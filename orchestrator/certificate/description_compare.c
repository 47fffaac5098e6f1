/* SPDX-License-Identifier: MIT */
/* How two descriptions of a cluster differ. */
#include <fnmatch.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/certificate/description.h"

/* Replaces each member that is an object by its members. False when there was none. */
static bool flatten_once(json_t *from, json_t *to)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path, *key;
    json_t *value, *member;
    bool any = false;

    json_object_foreach(from, path, value)
    {
        any |= json_is_object(value);
        if (!json_is_object(value))
            json_object_set(to, path, value);
        json_object_foreach(value, key, member)
            json_object_set(to, arena_printf(arena, "%s.%s", path, key), member);
    }
    return any;
}

json_t *description_flatten(const json_t *description)
{
    json_t *flat = json_deep_copy(description);

    for (bool nested = true; nested;) {
        OWNED_JSON json_t *before = flat;

        flat = json_object();
        nested = flatten_once(before, flat);
    }
    return flat;
}

static const char *scalar_text(struct arena *arena, const json_t *value)
{
    OWNED_MEMORY char *dumped = json_dumps(value, JSON_ENCODE_ANY);

    if (json_is_string(value))
        return json_string_length(value) > 0 ? json_string_value(value) : "''";
    return dumped != NULL ? arena_strdup(arena, dumped) : "(none)";
}

const char *description_text(struct arena *arena, const json_t *value)
{
    const char *text = "none";

    if (!json_is_array(value))
        return scalar_text(arena, value);
    for (size_t i = 0; i < json_array_size(value); i++)
        text = arena_printf(arena, "%s%s%s", i == 0 ? "" : text, i == 0 ? "" : "; ",
                            scalar_text(arena, json_array_get(value, i)));
    return text;
}

static bool is_below(const char *path, const char *prefix)
{
    size_t length = strlen(prefix);

    return strncmp(path, prefix, length) == 0 && (path[length] == '.' || path[length] == '\0');
}

static bool is_within(const char *path, const json_t *prefixes)
{
    for (size_t i = 0; i < json_array_size(prefixes); i++)
        if (is_below(path, json_string_value(json_array_get(prefixes, i))))
            return true;
    return false;
}

/* Whether a flat description says anything about `path`, be it by leaving it out. */
static bool is_recorded(json_t *flat, const char *path)
{
    /* Every release leaves these out only if the cluster has no such thing. Do not add to them. */
    static const char *const optional[] = {"endpoint.address", "endpoint.port",
                                           "nodes.*.host.wal.mount", "nodes.*.host.wal.drives"};
    const char *key;
    json_t *value;

    for (size_t i = 0; i < sizeof optional / sizeof optional[0]; i++)
        if (fnmatch(optional[i], path, 0) == 0)
            return true;
    json_object_foreach(flat, key, value) if (is_below(key, path)) return true;
    return false;
}

/* One line for a node that came or went, in place of one for each of its values. */
static void compare_nodes(struct arena *arena, const json_t *these, const json_t *others,
                          const char *what, json_t *changed, json_t *skipped)
{
    json_t *nodes = json_object_get(these, "nodes"), *node;
    const char *name;

    json_object_foreach(nodes, name, node)
    {
        if (json_object_get(json_object_get(others, "nodes"), name) != NULL)
            continue;
        json_array_append_new(changed, json_sprintf("node %s was %s", name, what));
        json_array_append_new(skipped, json_string(arena_printf(arena, "nodes.%s", name)));
    }
}

static void compare_values(struct arena *arena, json_t *before, json_t *now, const json_t *skipped,
                           json_t *changed)
{
    json_t *all = json_own(arena, json_copy(before)), *value;
    const char *path;

    json_object_update(all, now);
    json_object_foreach(all, path, value)
    {
        const json_t *old = json_object_get(before, path), *new = json_object_get(now, path);

        if (!json_equal(old, new) && !is_within(path, skipped) && is_recorded(before, path))
            json_array_append_new(changed,
                                  json_sprintf("%s: %s -> %s", path, description_text(arena, old),
                                               description_text(arena, new)));
    }
}

struct description_changes description_compare(struct arena *arena, const json_t *before,
                                               const json_t *now)
{
    const struct description_changes changes = {json_own(arena, json_array()),
                                                json_own(arena, json_array())};
    json_t *recorded = json_own(arena, description_flatten(before));
    json_t *flat = json_own(arena, description_flatten(now)), *value;
    const char *path;

    json_object_foreach(flat, path, value) if (json_is_null(value) && is_recorded(recorded, path))
        json_array_append_new(changes.unknown, json_string(path));
    json_t *skipped = json_own(arena, json_copy(changes.unknown));
    compare_nodes(arena, now, before, "added", changes.changed, skipped);
    compare_nodes(arena, before, now, "removed", changes.changed, skipped);
    compare_values(arena, recorded, flat, skipped, changes.changed);
    return changes;
}
