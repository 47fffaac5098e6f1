/* SPDX-License-Identifier: MIT */
#include "orchestrator/residue/residue.h"

#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/container.h"
#include "lib/schema/values.h"
#include "orchestrator/base/words.h"
#include "orchestrator/residue/residue_class.h"

enum { TEXT_MAX = 400 };

/* ---- small things ---- */

const char *residue_member(const struct residue_item *item, const char *name)
{
    return json_text(item->after != NULL ? item->after : item->before, name, "");
}

const char *residue_old(const struct residue_item *item, const char *name)
{
    return json_text(item->before, name, "");
}

bool residue_named_ours(const char *name)
{
    return strncmp(name, "ordeal", strlen("ordeal")) == 0;
}

static const char *change_name(unsigned change)
{
    return change == RESIDUE_ADDED ? "added" : change == RESIDUE_REMOVED ? "removed" : "changed";
}

/* A copy without what is not compared. */
static json_t *compared(const json_t *item)
{
    json_t *copy = json_deep_copy(item);
    const char *name;
    json_t *member;
    void *next;

    json_object_foreach_safe(copy, next, name, member)
    {
        if (name[0] == '_')
            json_object_del(copy, name);
    }
    return copy;
}

bool residue_same(const json_t *left, const json_t *right)
{
    OWNED_JSON json_t *one = compared(left), *other = compared(right);

    return one == other || json_equal(one, other) != 0;
}

/* How it was or is: a text, the only member, or all of them; null when it was not there. */
static json_t *state_of(const json_t *item)
{
    if (item == NULL || json_is_string(item))
        return item == NULL ? json_null() : json_deep_copy(item);
    OWNED_JSON json_t *members = compared(item);
    const json_t *value = json_object_get(members, "value");
    if (json_is_string(value))
        return json_deep_copy(value);
    OWNED_MEMORY char *text = json_dumps(members, JSON_COMPACT);
    return json_sprintf("%.*s", TEXT_MAX, text == NULL ? "" : text);
}

/* ---- one item ---- */

/* A recreated container has the same limits in a cgroup with another id. */
static bool has_moved(const struct residue_item *item)
{
    const struct values others = {item->after != NULL ? item->all_before : item->all_after};
    const char *limit = container_after_id(item->key);

    EACH_KEY (key, others) {
        const char *other = container_after_id(key);

        if (limit != NULL && other != NULL && strcmp(limit, other) == 0 &&
            (json_object_get(item->all_before, key) == NULL ||
             json_object_get(item->all_after, key) == NULL) &&
            strcmp(residue_member(item, "value"),
                   json_text(json_object_get(others.json, key), "value", "")) == 0)
            return true;
    }
    return false;
}

static bool is_of_container_engine(const char *class, const struct residue_item *item)
{
    if (strcmp(class, "mounts") == 0)
        return container_engine_mounts(item->key);
    if (strcmp(class, "nft") == 0 || strcmp(class, "iptables") == 0)
        return container_engine_filters(item->key);
    return strcmp(class, "cgroup_io") == 0 && has_moved(item);
}

static void report(const struct residue_class *class, const struct residue_item *item,
                   json_t *found)
{
    if ((class->reports & item->change) == 0 || (class->natural != NULL && class->natural(item)))
        return;
    if (!item->known && (class->alone == NULL || !class->alone(item)))
        return;
    bool ours = class->ours != NULL && class->ours(item);
    if (!ours &&
        (residue_is_of_boot(class->name, item) || is_of_container_engine(class->name, item)))
        return;
    const char *what = class->what != NULL
                           ? class->what(item)
                           : arena_printf(item->arena, "%s %s", class->name, item->key);
    const char *remedy = class->remedy != NULL ? class->remedy(item) : NULL;

    json_array_append_new(found, json_pack("{s:s, s:s, s:s, s:s, s:o, s:o, s:b, s:s?}", "class",
                                           class->name, "change", change_name(item->change), "key",
                                           item->key, "what", what, "before",
                                           state_of(item->before), "after", state_of(item->after),
                                           "ours", ours, "remedy", remedy));
}

/* ---- one section ---- */

static json_t *unknown(const char *class, const char *what)
{
    return json_pack("{s:s, s:s, s:s, s:s, s:n, s:n, s:b, s:n}", "class", class, "change",
                     "unknown", "key", class, "what", what, "before", "after", "ours", 0, "remedy");
}

static void compare_item(const struct residue_class *class, struct residue_item *item,
                         const char *key, json_t *found)
{
    item->key = key;
    item->before = json_object_get(item->all_before, key);
    item->after = json_object_get(item->all_after, key);
    item->change = item->before == NULL  ? RESIDUE_ADDED
                   : item->after == NULL ? RESIDUE_REMOVED
                                         : RESIDUE_CHANGED;
    if (item->change != RESIDUE_CHANGED || !residue_same(item->before, item->after))
        report(class, item, found);
}

/*
 * In the order in which the remedies work: what is new goes from the last to the first (what lies
 * upon something before it), what is gone comes back from the first to the last.
 */
static void compare_sections(const struct residue_class *class, struct residue_item *item,
                             json_t *found)
{
    const struct values after = {item->all_after}, before = {item->all_before};
    const char **new = arena_array(item->arena, values_count(after) + 1, sizeof *new);
    size_t count = 0;

    for (const char *key = NULL; (key = values_next_key(after, key)) != NULL;)
        if (json_object_get(item->all_before, key) == NULL)
            new[count++] = key;
    while (count > 0)
        compare_item(class, item, new[--count], found);
    for (const char *key = NULL; (key = values_next_key(before, key)) != NULL;)
        compare_item(class, item, key, found);
}

/* `may_be_absent`: another difference, or the node's role, explains why `after` lacks the section.
 */
static void compare_class(const struct residue_class *class, struct residue_item item,
                          bool may_be_absent, json_t *found)
{
    const struct residue_question *question = item.question;
    const json_t *before =
        json_object_get(class->cluster ? question->cluster_before : question->before, class->name);
    const json_t *after = json_object_get(question->after, class->name);
    OWNED_JSON json_t *nothing = json_object();
    const char *when = NULL;

    item.known = before != NULL;
    item.all_before = item.known ? before : nothing;
    item.all_after = after;
    if (!json_is_object(item.all_before))
        when = "before";
    else if (json_is_object(after))
        compare_sections(class, &item, found);
    else if (after != NULL || (item.known && !may_be_absent))
        when = "after";
    if (when != NULL)
        json_array_append_new(
            found, unknown(class->name, arena_printf(item.arena, "could not read %s %s the run",
                                                     class->name, when)));
}

json_t *residue_differences(const struct residue_question *asked)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *before = residue_with_present_names(asked);
    struct residue_question question = *asked;
    struct residue_item item = {.question = &question, .arena = arena};
    const char *answer = values_text((struct values){asked->after}, "postgres.server.answer");
    bool silent = answer != NULL && strcmp(answer, "answers") != 0;
    bool primary = residue_tells_cluster(asked->after);
    const struct residue_class *class;
    json_t *found = json_array();

    question.before = before;
    for (class = residue_host_classes; class->name != NULL; class++)
        compare_class(class, item, false, found);
    for (class = residue_network_classes; class->name != NULL; class++)
        compare_class(class, item, false, found);
    EACH_MANAGER (manager) {
        const struct residue_class config = residue_config_class(arena, manager);
        const char *why = residue_config_unknown(arena, manager, &question);

        item.owner = manager;
        compare_class(&config, item, !primary || why != NULL, found);
        if (why != NULL)
            json_array_append_new(found, unknown(config.name, why));
    }
    for (class = residue_postgres_classes; class->name != NULL; class++)
        compare_class(class, item, class->cluster ? !primary : silent, found);
    return found;
}

/* ---- around it ---- */

json_t *residue_unknown(const char *why)
{
    OWNED_ARENA struct arena *arena = arena_new();
    json_t *found = json_array();

    json_array_append_new(
        found, unknown("node", arena_printf(arena, "could not check for leftovers: %s", why)));
    return found;
}

static bool is_same_difference(const json_t *left, const json_t *right)
{
    static const char *const members[] = {"class", "change", "key"};

    for (size_t i = 0; i < countof(members); i++)
        if (strcmp(json_text(left, members[i], ""), json_text(right, members[i], "")) != 0)
            return false;
    return true;
}

json_t *residue_common(const json_t *left, const json_t *right)
{
    json_t *common = json_array();

    for (size_t i = 0; i < json_array_size(left); i++)
        for (size_t j = 0; j < json_array_size(right); j++)
            if (is_same_difference(json_array_get(left, i), json_array_get(right, j))) {
                json_array_append(common, json_array_get(right, j));
                break;
            }
    return common;
}

bool residue_is_blind(const json_t *differences)
{
    for (size_t i = 0; i < json_array_size(differences); i++) {
        const json_t *difference = json_array_get(differences, i);
        if (strcmp(json_text(difference, "change", ""), "unknown") == 0 ||
            strcmp(json_text(difference, "class", ""), "postgres") == 0)
            return true;
    }
    return false;
}

bool residue_tells_cluster(const json_t *fingerprint)
{
    return json_is_object(json_object_get(fingerprint, "roles"));
}

/* ---- in words ---- */

/* libpq's message has the address once more, and ends in a question. */
static const char *server_text(struct arena *arena, const char *error)
{
    const char *own = strstr(error, "connection to server "), *start = own != NULL ? own : error;
    const char *question = strstr(start, "; Is the server running");
    const char *end = question != NULL ? question : strrchr(start, ')');

    return arena_printf(arena, RESIDUE_NO_SERVER ": %s",
                        end != NULL ? arena_strndup(arena, start, (size_t) (end - start)) : start);
}

/* A state without the members that `other` has, too. */
static const char *state_text(struct arena *arena, const char *state, const char *other)
{
    if (state == NULL)
        return "?";
    OWNED_JSON json_t *own = json_loads(state, 0, NULL);
    OWNED_JSON json_t *others = other != NULL ? json_loads(other, 0, NULL) : NULL;
    const struct values shared = {others};

    EACH_KEY (key, shared)
        if (json_equal(json_object_get(own, key), json_object_get(others, key)))
            json_object_del(own, key);
    OWNED_MEMORY char *rest = json_dumps(own, JSON_COMPACT);
    return words_without_json(arena, rest != NULL ? rest : state);
}

const char *residue_describe(struct arena *arena, const char *change, const char *what,
                             const char *before, const char *after, bool ours)
{
    static const char no_server[] = RESIDUE_NO_SERVER " (";

    if (strncmp(what, no_server, strlen(no_server)) == 0)
        return server_text(arena, what + strlen(no_server));
    what = words_without_json(arena, what);
    if (strcmp(change, "unknown") == 0)
        return what;
    if (strcmp(change, "added") == 0)
        return arena_printf(arena, "%s: %s", what,
                            ours ? "left by Ordeal"
                                 : "new since the start of the run, origin unknown");
    if (strcmp(change, "removed") == 0)
        return arena_printf(arena, "%s: removed (was %s)", what, state_text(arena, before, NULL));
    if (before == NULL || after == NULL || strcmp(before, after) != 0)
        return arena_printf(arena, "%s: changed from %s to %s", what,
                            state_text(arena, before, after), state_text(arena, after, before));
    if (strlen(after) >= TEXT_MAX) /* it was cut before its difference */
        return arena_printf(arena, "%s: changed", what);
    return arena_printf(arena, "%s: its value is still %s", what, state_text(arena, after, NULL));
}

const char *residue_text(struct arena *arena, const json_t *difference)
{
    return residue_describe(
        arena, json_text(difference, "change", "changed"), json_text(difference, "what", "?"),
        json_text(difference, "before", NULL), json_text(difference, "after", NULL),
        json_flag(difference, "ours", false));
}
