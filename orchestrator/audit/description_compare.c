/* SPDX-License-Identifier: MIT */
/* How two descriptions of a cluster differ. */
#include <fnmatch.h>
#include <inttypes.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/audit/description.h"
#include "orchestrator/audit/member.h"

static void add_paths(struct arena *arena, struct values object, const char *prefix, json_t *flat)
{
    EACH_KEY (key, object) {
        const char *path = arena_printf(arena, "%s%s", prefix, key);

        if (values_is_object(values_in(object, key)))
            add_paths(arena, values_in(object, key), arena_printf(arena, "%s.", path), flat);
        else
            json_object_set_new(flat, path, values_member_json(object, key));
    }
}

json_t *description_flatten(struct arena *arena, struct values description)
{
    json_t *flat = json_own(arena, json_object());

    add_paths(arena, description, "", flat);
    return flat;
}

const char *description_list(struct arena *arena, struct texts items)
{
    const char *text = items.count > 0 ? items.items[0] : "none";

    for (size_t i = 1; i < items.count; i++)
        text = arena_printf(arena, "%s; %s", text, items.items[i]);
    return text;
}

/* `string` is NULL unless the value is one. */
static const char *scalar_text(struct arena *arena, const char *string, const json_t *value)
{
    OWNED_MEMORY char *dumped = json_dumps(value, JSON_ENCODE_ANY);

    if (string != NULL)
        return string[0] != '\0' ? string : "''";
    return dumped != NULL ? arena_strdup(arena, dumped) : "(none)";
}

const char *description_text(struct arena *arena, struct values object, const char *key)
{
    const struct values array = values_in(object, key);
    OWNED_JSON json_t *value = values_has(object, key) ? values_member_json(object, key) : NULL;

    if (array.json == NULL || values_is_object(array))
        return scalar_text(arena, values_text(object, key), value);
    const char *const *strings = json_argv(arena, array.json);
    const char **items = arena_array(arena, values_count(array) + 1, sizeof *items);
    for (size_t i = 0; i < values_count(array); i++)
        items[i] = scalar_text(arena, strings[i], values_at(array, i).json);
    return description_list(arena, (struct texts){values_count(array), items});
}

static bool is_below(const char *path, const char *prefix)
{
    size_t length = strlen(prefix);

    return strncmp(path, prefix, length) == 0 && (path[length] == '.' || path[length] == '\0');
}

static bool is_within(const char *path, struct values prefixes)
{
    EACH_KEY (prefix, prefixes)
        if (is_below(path, prefix))
            return true;
    return false;
}

/* Whether a flat description says anything about `path`, be it by leaving it out. */
static bool is_recorded(struct values flat, const char *path)
{
    /* Every release leaves these out only if the cluster has no such thing. Do not add to them. */
    static const char *const optional[] = {"endpoint.address", "endpoint.port",
                                           "nodes.*.host.wal.mount", "nodes.*.host.wal.drives"};

    for (size_t i = 0; i < countof(optional); i++)
        if (fnmatch(optional[i], path, 0) == 0)
            return true;
    EACH_KEY (key, flat)
        if (is_below(key, path))
            return true;
    return false;
}

/* One line for a node that came or went, in place of one for each of its values. */
static void compare_nodes(struct arena *arena, struct values these, struct values others,
                          const char *what, json_t *changed, json_t *skipped)
{
    EACH_KEY (name, values_in(these, "nodes")) {
        if (values_has(values_in(others, "nodes"), name))
            continue;
        json_array_append_new(changed, json_sprintf("node %s was %s", name, what));
        json_object_set_new(skipped, arena_printf(arena, "nodes.%s", name), json_true());
    }
}

/* Data always changes. It counts once it has doubled, by more than Ordeal's own tables explain. */
static void compare_data(struct values before, struct values now, json_t *changed, json_t *skipped)
{
    enum { LEAST_GROWTH_MIB = 64 };
    struct opt_int was = values_int(before, "data_mib"), is = values_int(now, "data_mib");

    json_object_set_new(skipped, "data_mib", json_true());
    if (was.known && is.value / 2 >= was.value && is.value - was.value >= LEAST_GROWTH_MIB)
        json_array_append_new(changed, json_sprintf("the data has at least doubled: %" PRId64
                                                    " MiB -> %" PRId64 " MiB",
                                                    was.value, is.value));
}

/* ---- the description of a member ---- */

struct member_comparison {
    struct arena *arena;
    const char *source; /* what `omitted` calls the description that lacks something */
    bool same_key;      /* otherwise equal hidden values have different hashes */
    struct values skipped;
    json_t *changed, *unknown;
    struct description_changes *changes;
    bool stored; /* neither side can be hidden like the other */
    bool hides, earlier, shows_custom;
};

static size_t count_of(const char *text, const char *part)
{
    size_t count = 0;

    for (; (text = strstr(text, part)) != NULL; text++)
        count++;
    return count;
}

/* Releases up to 1.5 showed the numbers and Booleans of custom settings. */
static bool only_one_hides(const char *name, const char *was, const char *is)
{
    return was != NULL && is != NULL &&
           fnmatch("@(settings.*.*|pending.*.*|lines.pg_db_role_setting)", name, FNM_EXTMATCH) ==
               0 &&
           count_of(was, "\n") == count_of(is, "\n") &&
           count_of(was, MEMBER_HIDDEN) != count_of(is, MEMBER_HIDDEN);
}

static void compare_fact(struct member_comparison *self, const char *path, const char *name,
                         struct values before, struct values now)
{
    struct arena *arena = self->arena;
    const char *was = values_text(before, name), *is = values_text(now, name);
    const char *was_text = member_value_text(arena, was), *is_text = member_value_text(arena, is);
    bool look_alike = strcmp(was_text, is_text) == 0;

    if (!member_knows(before, name) || is_within(path, self->skipped) ||
        (was != NULL && is != NULL && strcmp(was, is) == 0))
        return;
    if (!member_knows(now, name)) {
        json_array_append_new(self->unknown, json_string(path));
        return;
    }
    if (self->stored && only_one_hides(name, was, is)) {
        self->shows_custom = true;
        return;
    }
    self->hides |= look_alike && !self->same_key;
    if (look_alike && !self->same_key)
        return;
    const char *rules = member_rules_difference(arena, name, self->same_key ? is : is_text,
                                                self->same_key ? was : was_text);
    const char *text = rules != NULL ? arena_printf(arena, "%s %s", path, rules)
                       : look_alike  ? arena_printf(arena, "%s: its hidden value has changed", path)
                                     : arena_printf(arena, "%s: %s -> %s", path, was_text, is_text);
    if ((member_kind_of(name, is)->traits & TRAIT_HARMLESS) != 0)
        LIST_ADD(arena, self->changes->harmless, text);
    else
        json_array_append_new(self->changed, json_string(text));
}

/* `key` is "member", "services" or "other_settings". */
static void compare_facts(struct member_comparison *self, const char *path, const char *key,
                          struct values before, struct values now)
{
    const struct values was = values_in(before, key), is = values_in(now, key);

    if (values_has(before, key) && !values_is_object(is))
        json_array_append_new(self->unknown, json_string(path));
    if (!values_is_object(was) || !values_is_object(is))
        return;
    json_t *names = json_own(self->arena, values_json(was));
    json_object_update_new(names, values_json(is));
    /* A description without this fact also has the archiver's settings in another form. */
    bool earlier =
        values_has(is, "lines.pg_db_role_setting") && !values_has(was, "lines.pg_db_role_setting");
    self->earlier |= earlier;
    EACH_KEY (name, (struct values){names})
        if (!earlier || !(is_below(name, "archive") || is_below(name, "lines")))
            compare_fact(self, arena_printf(self->arena, "%s.%s", path, name), name, was, is);
}

static void omit(const struct member_comparison *self, const char *what, const char *why)
{
    LIST_ADD(self->arena, self->changes->omitted,
             arena_printf(self->arena, "%s: %s %s", what, self->source, why));
}

/* Afterward, `skipped` also has the descriptions, and the load, which may be hidden too. */
static void compare_members(struct member_comparison self, struct values before, struct values now,
                            json_t *skipped)
{
    const struct values then = values_in(before, "nodes"), nodes = values_in(now, "nodes");
    static const char *const keys[] = {"member", "services"};
    bool described = false, lacks_services = false;

    self.same_key = strcmp(description_text(self.arena, before, "key_id"),
                           description_text(self.arena, now, "key_id")) == 0;
    self.skipped = (struct values){skipped};
    EACH_KEY (name, nodes) {
        described = described || values_has(values_in(then, name), "member");
        lacks_services |= values_has(values_in(nodes, name), "services") &&
                          values_has(then, name) && !values_has(values_in(then, name), "services");
        for (size_t i = 0; i < countof(keys); i++) {
            const char *path = arena_printf(self.arena, "nodes.%s.%s", name, keys[i]);

            compare_facts(&self, path, keys[i], values_in(then, name), values_in(nodes, name));
            json_object_set_new(skipped, path, json_true());
        }
    }
    compare_facts(&self, "ha.other_settings", "other_settings", values_in(before, "ha"),
                  values_in(now, "ha"));
    json_object_set_new(skipped, "ha.other_settings", json_true());
    if (values_has(now, "ha.other_settings") && !values_has(before, "ha.other_settings"))
        omit(&self, "most of the HA manager's settings", "does not describe them");
    if (values_has(before, "load"))
        compare_fact(&self, "load", "load", before, now);
    json_object_set_new(skipped, "load", json_true());
    json_object_set_new(skipped, "key_id", json_true());
    if (!described)
        omit(&self,
             "most settings, the rules for logins, libraries, collations and the archiver's "
             "configuration",
             "does not describe them");
    if (self.earlier)
        omit(&self, "the settings of databases and roles, and those that the archiver reports",
             "does not describe them");
    if (lacks_services)
        omit(&self, "the proxy and the DCS", "does not describe them");
    if (self.shows_custom)
        omit(&self, "custom settings", "has them only as digests");
    if (self.hides)
        omit(&self, "values that may hold a secret, such as archive_command or a load's programs",
             "was made with another key of the orchestrator");
}

/* ---- the whole ---- */

static struct description_changes compare(struct arena *arena, struct values before,
                                          struct values now, json_t *skipped, bool stored)
{
    const char *source = stored ? "at least one side" : "the certificate";
    const struct values old = {description_flatten(arena, before)},
                        new = {description_flatten(arena, now)};
    json_t *changed = json_own(arena, json_array()), *unknown = json_own(arena, json_array());
    json_t *all = description_flatten(arena, before);
    struct description_changes changes = {0};

    compare_nodes(arena, now, before, "added", changed, skipped);
    compare_nodes(arena, before, now, "removed", changed, skipped);
    EACH_KEY (name, values_in(before, "nodes"))
        json_object_set_new(skipped, arena_printf(arena, "nodes.%s.postgresql.at_start", name),
                            json_true());
    if (!is_within("data_mib", (struct values){skipped}))
        compare_data(before, now, changed, skipped);
    compare_members((struct member_comparison){arena, source, .changed = changed,
                                               .unknown = unknown, .changes = &changes,
                                               .stored = stored},
                    before, now, skipped);
    EACH_KEY (path, new) {
        if (!json_equal(json_own(arena, values_member_json(new, path)), json_null()) ||
            fnmatch("nodes.*.@(member|services)*", path, FNM_EXTMATCH) == 0 ||
            !is_recorded(old, path))
            continue;
        json_array_append_new(unknown, json_string(path));
        json_object_set_new(skipped, path, json_true());
    }
    add_paths(arena, now, "", all);
    EACH_KEY (path, (struct values){all}) {
        const char *was = description_text(arena, old, path),
                   *is = description_text(arena, new, path);

        if (strcmp(was, is) != 0 && !is_within(path, (struct values){skipped}) &&
            is_recorded(old, path))
            json_array_append_new(changed, json_sprintf("%s: %s -> %s", path, was, is));
    }
    changes.changed = (struct texts){json_array_size(changed), json_argv(arena, changed)};
    changes.unknown = (struct texts){json_array_size(unknown), json_argv(arena, unknown)};
    return changes;
}

struct description_changes description_compare(struct arena *arena, struct values before,
                                               struct values now)
{
    return compare(arena, before, now, json_own(arena, json_object()), false);
}

static bool is_described(struct values object, const char *key)
{
    OWNED_JSON json_t *value = values_member_json(object, key);

    return !json_equal(value, json_null());
}

/* Without the members that are null or absent on either side. */
static json_t *common_members(struct values these, struct values others)
{
    json_t *common = json_object();

    EACH_KEY (key, these)
        if (is_described(these, key) && is_described(others, key))
            json_object_set_new(common, key, values_member_json(these, key));
    return common;
}

static struct values common_part(struct arena *arena, struct values these, struct values others)
{
    const struct values own = values_in(these, "nodes"), theirs = values_in(others, "nodes");
    json_t *common = json_own(arena, common_members(these, others));
    json_t *nodes = json_own(arena, json_object());

    EACH_KEY (name, own)
        json_object_set_new(
            nodes, name,
            common_members(values_in(own, name),
                           values_in(values_has(theirs, name) ? theirs : own, name)));
    if (values_has((struct values){common}, "nodes"))
        json_object_set(common, "nodes", nodes);
    return (struct values){common};
}

struct description_changes description_compare_stored(struct arena *arena, struct values before,
                                                      struct values now)
{
    return compare(arena, common_part(arena, before, now), common_part(arena, now, before),
                   json_own(arena, json_object()), true);
}

/* A restart puts these into effect. */
static void skip_pending(struct arena *arena, const char *node, struct values member,
                         json_t *skipped)
{
    EACH_KEY (name, member) {
        if (!is_below(name, "pending"))
            continue;
        json_object_set_new(skipped, arena_printf(arena, "nodes.%s.member.%s", node, name),
                            json_true());
        json_object_set_new(
            skipped,
            arena_printf(arena, "nodes.%s.member.settings%s", node, name + strlen("pending")),
            json_true());
    }
}

struct description_changes description_compare_tested(struct arena *arena, struct values before,
                                                      struct values now, struct texts *moved_wal)
{
    const struct values then = values_in(before, "nodes"), nodes = values_in(now, "nodes");
    json_t *skipped = json_own(arena, json_pack("{s:b}", "data_mib", true));

    EACH_KEY (name, nodes) {
        json_object_set_new(skipped, arena_printf(arena, "nodes.%s.member.memory.limit", name),
                            json_true());
        skip_pending(arena, name, values_in(values_in(then, name), "member"), skipped);
        if (!values_has(values_in(then, name), "host.wal") ||
            values_has(values_in(nodes, name), "host.wal"))
            continue;
        json_object_set_new(skipped, arena_printf(arena, "nodes.%s.host.wal", name), json_true());
        LIST_ADD(arena, *moved_wal, name);
    }
    return compare(arena, before, now, skipped, false);
}
