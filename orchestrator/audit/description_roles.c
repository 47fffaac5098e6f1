/* SPDX-License-Identifier: MIT */
/* Compares a certificate with another cluster: each member with the certified one that is nearest.
 */
#include <fnmatch.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/audit/description.h"
#include "orchestrator/audit/member.h"

/* A mount point is a name, and so are the standbys in synchronous_standby_names. */
static const char *general_value(struct arena *arena, const char *path, const char *value)
{
    const char *parenthesis = strchr(value, '(');

    if (fnmatch("host.*.mount", path, 0) == 0 && parenthesis != NULL)
        return parenthesis;
    if (strcmp(path, "postgresql.synchronous_standby_names") != 0 || value[0] == '\0')
        return value;
    return parenthesis != NULL
               ? arena_printf(arena, "%.*s(...)", (int) (parenthesis - value), value)
               : "FIRST 1 (...)";
}

static json_t *general_facts(struct arena *arena, struct values facts, struct texts words)
{
    json_t *general = json_object();

    EACH_KEY (name, facts) {
        const char *value =
            member_general_value(arena, name, values_text(facts, name), words, true);

        if ((member_kind_of(name, NULL)->traits & TRAIT_NAME) == 0)
            json_object_set_new(general, name, value != NULL ? json_string(value) : json_null());
    }
    return general;
}

/* Flat, apart from `member`. */
static json_t *general_node(struct arena *arena, struct values node, struct texts words)
{
    const struct values flat = {description_flatten(arena, node)};
    json_t *general = json_object();

    EACH_KEY (path, flat) {
        const char *text = values_text(flat, path);

        if (fnmatch("host*", path, 0) == 0 || fnmatch("postgresql*", path, 0) == 0)
            json_object_set_new(general, path,
                                text != NULL ? json_string(general_value(arena, path, text))
                                             : values_member_json(flat, path));
    }
    if (values_is_object(values_in(node, "member")))
        json_object_set_new(general, "member",
                            general_facts(arena, values_in(node, "member"), words));
    return general;
}

static json_t *general_members(struct arena *arena, struct values cluster)
{
    const struct values nodes = values_in(cluster, "nodes");
    json_t *members = json_own(arena, json_object());
    struct texts words = {0};

    EACH_KEY (name, nodes)
        if (values_lists(values_in(nodes, name), "roles", "database")) {
            LIST_ADD(arena, words, values_text(values_in(nodes, name), "address"));
            LIST_ADD(arena, words, name);
        }
    EACH_KEY (name, nodes)
        if (values_lists(values_in(nodes, name), "roles", "database"))
            json_object_set_new(members, name, general_node(arena, values_in(nodes, name), words));
    return members;
}

/* `load` says how it was tested, and not what it is. */
static struct values general_cluster(struct arena *arena, struct values cluster, json_t *members)
{
    static const char *const own[] = {"name",       "load",
                                      "endpoint.*", "replication.system_identifier",
                                      "nodes.*",    "ha.other_settings.*"};
    const struct values flat = {description_flatten(arena, cluster)};
    json_t *general = json_own(arena, json_object());

    EACH_KEY (path, flat) {
        bool counts = true;

        for (size_t i = 0; i < countof(own); i++)
            counts = counts && fnmatch(own[i], path, 0) != 0;
        if (counts)
            json_object_set_new(general, path, values_member_json(flat, path));
    }
    json_object_set_new(
        general, "database nodes",
        json_integer((json_int_t) json_object_size(general_members(arena, cluster))));
    if (values_has(cluster, "ha.other_settings"))
        json_object_set_new(general, "ha",
                            json_pack("{s:o}", "other_settings",
                                      general_facts(arena, values_in(cluster, "ha.other_settings"),
                                                    (struct texts){0})));
    json_object_set(general, "nodes", members);
    return (struct values){general};
}

static struct values alone(struct arena *arena, struct values node)
{
    return (struct values){
        json_own(arena, json_pack("{s:{s:o}}", "nodes", "one", values_json(node)))};
}

static struct values nearest(struct arena *arena, struct values certified, struct values node)
{
    struct values best = {0};
    size_t fewest = SIZE_MAX;

    EACH_KEY (name, certified) {
        const struct values candidate = values_in(certified, name);
        size_t count =
            description_compare(arena, alone(arena, candidate), alone(arena, node)).changed.count;

        if (count < fewest) {
            best = candidate;
            fewest = count;
        }
    }
    return best;
}

struct description_changes description_compare_by_role(struct arena *arena, struct values certified,
                                                       struct values other)
{
    const struct values before = {general_members(arena, certified)};
    json_t *now = general_members(arena, other), *matched = json_own(arena, json_object());

    EACH_KEY (name, (struct values){now})
        json_object_set_new(
            matched, name,
            values_json(nearest(arena, before, values_in((struct values){now}, name))));
    return description_compare(arena, general_cluster(arena, certified, matched),
                               general_cluster(arena, other, now));
}
