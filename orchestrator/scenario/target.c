/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/target.h"

#include <inttypes.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "lib/data/param.h"
#include "topologies/ha/quorum.h"
#include "topologies/ha/role_text.h"

/* ---- roles ---- */

struct candidate {
    const struct topology_node *node;
    const struct ha_member *member;   /* NULL: not a database node */
    const struct target_scope *scope; /* NULL where only may_fit is asked */
};

static bool is_primary(const struct candidate *candidate)
{
    return candidate->member != NULL && candidate->member->primary;
}

/* A delayed standby cannot recover within a run, and its copy of the past cannot be rebuilt. */
static bool is_delayed(const struct candidate *candidate)
{
    return candidate->member != NULL && candidate->member->delayed;
}

static bool is_standby(const struct candidate *candidate)
{
    return candidate->member != NULL && candidate->member->running && !candidate->member->primary &&
           !is_delayed(candidate);
}

static bool is_sync_standby(const struct candidate *candidate)
{
    return is_standby(candidate) && candidate->member->sync;
}

static bool commits_need(const struct ha_state *state, const struct ha_member *standby)
{
    OWNED_ARENA struct arena *arena = arena_new();
    size_t synchronous = 0;
    struct quorum_set set;

    if (!standby->sync || standby->potential)
        return false;
    for (size_t i = 0; i < state->count; i++)
        synchronous += state->members[i].sync && !state->members[i].delayed;
    return quorum_parse(arena, state->sync_set, &set, NULL) != STATUS_OK ||
           set.method == QUORUM_FIRST || synchronous <= set.k;
}

bool target_has_spare_standby(const struct ha_state *state)
{
    for (const struct ha_member *member = state->members; member < state->members + state->count;
         member++)
        if (is_standby(&(struct candidate){.member = member}) && !commits_need(state, member))
            return true;
    return false;
}

/* Commits do not depend on it, or they depend on every standby alike. */
static bool is_spare_standby(const struct candidate *candidate)
{
    const struct ha_state *state = candidate->scope->state;

    return is_standby(candidate) &&
           (!commits_need(state, candidate->member) || !target_has_spare_standby(state));
}

static bool is_database(const struct candidate *candidate)
{
    return (candidate->node->roles & ROLE_DATABASE) != 0;
}

static bool is_any(const struct candidate *candidate)
{
    return is_database(candidate) && !is_delayed(candidate);
}

static bool is_client(const struct candidate *candidate)
{
    return (candidate->node->roles & ROLE_CLIENT) != 0;
}

static bool is_dcs(const struct candidate *candidate)
{
    return (candidate->node->roles & ROLE_DCS) != 0;
}

static bool is_proxy(const struct candidate *candidate)
{
    return (candidate->node->roles & ROLE_PROXY) != 0;
}

static bool is_client_or_proxy(const struct candidate *candidate)
{
    return is_client(candidate) || is_proxy(candidate);
}

static bool is_archive(const struct candidate *candidate)
{
    return (candidate->node->roles & ROLE_ARCHIVE) != 0;
}

/* Only these may lose power with their zone, since a power driver may erase local drives. */
static bool is_plain_member(const struct candidate *candidate)
{
    return candidate->node->roles == ROLE_DATABASE;
}

static bool is_infrastructure(const struct candidate *candidate)
{
    return !is_plain_member(candidate) &&
           (candidate->node->roles & (ROLE_CLIENT | ROLE_POWER)) == 0;
}

static bool is_other(const struct candidate *candidate)
{
    (void) candidate; /* what the step acts on is excluded already */
    return true;
}

static const struct {
    const char *name;
    bool (*fits)(const struct candidate *candidate); /* now */
    bool (*may_fit)(const struct candidate *candidate);
} roles[] = {
    {"primary", is_primary, is_database},
    {"sync-standby", is_sync_standby, is_database},
    {"standby", is_standby, is_database},
    {"spare-standby", is_spare_standby, is_database},
    {"any", is_any, is_database},
    {"database", is_database, is_database},
    {"client", is_client, is_client},
    {"dcs", is_dcs, is_dcs},
    {"proxy", is_proxy, is_proxy},
    {"client-or-proxy", is_client_or_proxy, is_client_or_proxy},
    {"archive", is_archive, is_archive},
    {"plain-member", is_plain_member, is_plain_member},
    {"infrastructure", is_infrastructure, is_infrastructure},
    {"others", is_other, is_other},
};

enum { ROLE_COUNT = countof(roles) };

static int find_role(const char *name)
{
    for (int i = 0; i < (int) ROLE_COUNT; i++)
        if (strcmp(roles[i].name, name) == 0)
            return i;
    return -1;
}

const char *target_role(size_t index)
{
    return index < ROLE_COUNT ? roles[index].name : NULL;
}

bool target_is_role(const char *name)
{
    return find_role(name) >= 0;
}

bool target_role_is_of_zone(const char *role)
{
    return choice_is(role, "plain-member") || choice_is(role, "infrastructure");
}

bool target_is_part_of_zone(const struct target *target)
{
    return target->zone != NULL && target->mode == TARGET_ALL &&
           target_role_is_of_zone(target->role);
}

/* ---- resolving ---- */

static bool excluded(const struct target_scope *scope, const struct topology_node *node)
{
    for (size_t i = 0; i < scope->exclude_count; i++)
        if (scope->exclude[i] == node)
            return true;
    return false;
}

static bool in_zone(const char *zone, const struct ha_state *state,
                    const struct topology_node *node)
{
    if (strcmp(zone, TARGET_ZONE_OF_PRIMARY) != 0)
        return strcmp(zone, node->zone) == 0;
    return state != NULL && state->primary != NULL && strcmp(state->primary->zone, node->zone) == 0;
}

static bool fits(const struct target *target, const struct target_scope *scope,
                 const struct topology_node *node)
{
    struct candidate candidate = {.node = node,
                                  .member = scope->state != NULL ? ha_member_of(scope->state, node)
                                                                 : NULL,
                                  .scope = scope};

    if (excluded(scope, node))
        return false;
    if (target->nodes != NULL)
        return text_is_one_of(node->name, target->nodes);
    if (target->zone != NULL && !in_zone(target->zone, scope->state, node))
        return false;
    if (target->role == NULL)
        return is_database(&candidate);
    return roles[find_role(target->role)].fits(&candidate);
}

bool target_same_nodes(const struct target_nodes *left, const struct target_nodes *right)
{
    for (size_t i = 0; i < left->count; i++)
        if (!target_includes(right, left->nodes[i]))
            return false;
    return left->count == right->count;
}

bool target_may_be(const struct target *target, const struct topology_node *node)
{
    const struct candidate candidate = {.node = node};

    if (target->nodes != NULL)
        return text_is_one_of(node->name, target->nodes);
    if (target->zone != NULL && strcmp(target->zone, TARGET_ZONE_OF_PRIMARY) != 0 &&
        strcmp(target->zone, node->zone) != 0)
        return false;
    return target->role == NULL ? is_database(&candidate)
                                : roles[find_role(target->role)].may_fit(&candidate);
}

static size_t wanted(const struct target *target, size_t found)
{
    double part = target->percent / 100 * (double) found;

    switch (target->mode) {
    case TARGET_ONE:
        return 1;
    case TARGET_COUNT:
        return (size_t) target->count;
    case TARGET_PERCENT: /* rounded up: a percentage of something is never nothing */
        return (size_t) part + (part > (double) (size_t) part ? 1 : 0);
    case TARGET_ALL:
    default:
        return found;
    }
}

/* One of the nodes that are used least, by the seed. */
static size_t least_used(struct arena *arena, const struct target *target,
                         const struct target_scope *scope, const struct target_nodes *nodes)
{
    size_t *least = arena_array(arena, nodes->count, sizeof *least), count = 1;
    int64_t lowest = usage_of(target, scope, nodes->nodes[0]);

    for (size_t i = 1; i < nodes->count; i++) {
        int64_t usage = usage_of(target, scope, nodes->nodes[i]);

        if (usage < lowest) {
            lowest = usage;
            count = 0;
        }
        if (usage == lowest)
            least[count++] = i;
    }
    return least[random_next(scope->random) % count];
}

/* Drop nodes until `count` are left; the order stays. */
static void draw(struct arena *arena, const struct target *target, const struct target_scope *scope,
                 struct target_nodes *nodes, size_t count)
{
    while (nodes->count > count) {
        size_t victim = least_used(arena, target, scope, nodes);

        nodes->count--;
        memmove(&nodes->nodes[victim], &nodes->nodes[victim + 1],
                (nodes->count - victim) * sizeof(struct topology_node *));
    }
}

static enum status say_empty(struct arena *arena, const struct target *target,
                             const struct target_scope *scope, size_t found, size_t count,
                             struct error *err)
{
    OWNED_BUFFER struct buffer there = BUFFER(900);

    for (size_t i = 0; scope->state != NULL && i < scope->state->count; i++) {
        const struct ha_member *member = &scope->state->members[i];

        buffer_printf(&there, "%s%s %s", i == 0 ? "" : ", ", member->node->name,
                      role_text_of_member(member));
    }
    if (found == 0)
        error_set(err, STATUS_NOT_FOUND, "empty target: no node matches %s",
                  target_text(arena, target));
    else
        error_set(err, STATUS_NOT_FOUND, "target %s: only %zu nodes match, but %zu are needed",
                  target_text(arena, target), found, count);
    error_detail(err, "current roles: %s", buffer_text(&there));
    return STATUS_NOT_FOUND;
}

/*
 * Of all that fit, none may be missed because it has not said yet what it is: fewer would be hit
 * than were asked for, and nobody would notice.
 */
static enum status await_late(const struct target *target, const struct target_scope *scope,
                              struct error *err)
{
    for (size_t i = 0; scope->state != NULL && i < scope->state->count; i++) {
        const struct ha_member *member = &scope->state->members[i];

        if (member->late && target->mode != TARGET_ONE && !excluded(scope, member->node) &&
            target_may_be(target, member->node) && !fits(target, scope, member->node))
            return error_set(
                err, STATUS_NOT_FOUND,
                "%s did not report its role in time, so it is unknown whether it is a target",
                member->node->name);
    }
    return STATUS_OK;
}

static bool is_sync(const struct ha_state *state, const struct topology_node *node)
{
    const struct ha_member *member = state != NULL ? ha_member_of(state, node) : NULL;

    return member != NULL && member->sync;
}

/* It counts the step's own nodes, too, so that a number means one node as target and as peer. */
static enum status resolve_nth(struct arena *arena, const struct target *target,
                               const struct target_scope *scope, struct target_nodes *ret_nodes,
                               struct error *err)
{
    const struct topology *topology = scope->topology;
    const struct target_scope whole = {.topology = topology, .state = scope->state};
    size_t found = 0;

    for (size_t i = 0; i < 2 * topology->node_count; i++) {
        bool first_pass = i < topology->node_count;
        const struct topology_node *node =
            &topology->nodes[first_pass ? i : i - topology->node_count];

        if (is_sync(scope->state, node) != first_pass || !fits(target, &whole, node) ||
            ++found != (size_t) target->nth)
            continue;
        if (excluded(scope, node))
            return error_set(err, STATUS_NOT_FOUND, "%s is the target itself, %s",
                             target_text(arena, target), node->name);
        *ret_nodes =
            (struct target_nodes){1, arena_array(arena, 1, sizeof(struct topology_node *))};
        ret_nodes->nodes[0] = node;
        return STATUS_OK;
    }
    return say_empty(arena, target, scope, found, (size_t) target->nth, err);
}

static enum status resolve_by_mode(struct arena *arena, const struct target *target,
                                   const struct target_scope *scope, struct target_nodes *ret_nodes,
                                   struct error *err)
{
    const struct topology *topology = scope->topology;
    struct target_nodes nodes = {
        .nodes = arena_array(arena, topology->node_count + 1, sizeof(struct topology_node *))};

    TRY(await_late(target, scope, err));
    for (size_t i = 0; i < topology->node_count; i++)
        if (fits(target, scope, &topology->nodes[i]))
            nodes.nodes[nodes.count++] = &topology->nodes[i];
    size_t running = 0; /* the role proxy also covers nodes that have only a pooler */
    for (size_t i = 0; target->nodes == NULL && i < nodes.count; i++)
        running += usage_of(target, scope, nodes.nodes[i]) != USAGE_NO_DAEMON;
    size_t count = wanted(target, running > 0 ? running : nodes.count);
    bool may_be_empty =
        target_is_part_of_zone(target) && scope->state != NULL && scope->state->primary != NULL;
    if ((nodes.count == 0 && !may_be_empty) || nodes.count < count)
        return say_empty(arena, target, scope, nodes.count, count, err);
    draw(arena, target, scope, &nodes, count);
    *ret_nodes = nodes;
    return STATUS_OK;
}

enum status target_resolve(struct arena *arena, const struct target *target,
                           const struct target_scope *scope, struct target_nodes *ret_nodes,
                           struct error *err)
{
    struct target_scope own = *scope;

    if (target->as_of_start && scope->at_start != NULL)
        own.state = scope->at_start;
    return (target->nth > 0 ? resolve_nth : resolve_by_mode)(arena, target, &own, ret_nodes, err);
}

bool target_has_role(const struct target *target, const char *role)
{
    return target->role != NULL && strcmp(target->role, role) == 0;
}

bool target_includes(const struct target_nodes *nodes, const struct topology_node *node)
{
    for (size_t i = 0; i < nodes->count; i++)
        if (nodes->nodes[i] == node)
            return true;
    return false;
}

/* ---- peers ---- */

static bool is_all_of(const struct target *target, const char *role)
{
    return target_has_role(target, role) && target->mode == TARGET_ALL && target->zone == NULL;
}

enum status target_peers(struct arena *arena, const struct target *target,
                         const struct target_scope *scope, const struct target_nodes *nodes,
                         json_t **ret_names, struct error *err)
{
    const char *const *hosts = scope->topology->ha.dcs;
    bool has_dcs =
        (hosts != NULL && hosts[0] != NULL) || topology_first(scope->topology, ROLE_DCS) != NULL;
    bool dcs = is_all_of(target, "dcs");
    struct target_scope without = *scope;
    struct target_nodes found = {0};

    without.exclude = nodes->nodes;
    without.exclude_count = dcs && nodes->count > 1 ? 0 : nodes->count;
    enum status status = target_resolve(arena, target, &without, &found, err);
    if (status != STATUS_OK && !(dcs && has_dcs))
        return status;
    *ret_names = json_array();
    for (size_t i = 0; i < found.count; i++)
        json_array_append_new(*ret_names, json_string(found.nodes[i]->name));
    return STATUS_OK;
}

json_t *target_without_self(const json_t *params, const struct topology_node *node)
{
    json_t *copy = json_deep_copy(params);
    json_t *peers = json_object_get(copy, "peers");

    for (size_t i = json_array_size(peers); i > 0; i--)
        if (strcmp(json_string_value(json_array_get(peers, i - 1)), node->name) == 0)
            json_array_remove(peers, i - 1);
    return copy;
}

void target_add_dcs_hosts(const struct target *peers, const struct param *table, json_t *params)
{
    if (param_find(table, "dcs-hosts") != NULL &&
        (is_all_of(peers, "dcs") || is_all_of(peers, "others")))
        json_object_set_new(params, "dcs-hosts", json_true());
}

/* ---- for people and machines ---- */

static const char *mode_text(struct arena *arena, const struct target *target)
{
    switch (target->mode) {
    case TARGET_ONE:
        return "one";
    case TARGET_COUNT:
        return arena_printf(arena, "%" PRId64, target->count);
    case TARGET_PERCENT:
        return arena_printf(arena, "%g%%", target->percent);
    case TARGET_ALL:
    default:
        return "all";
    }
}

const char *target_text(struct arena *arena, const struct target *target)
{
    OWNED_BUFFER struct buffer text = BUFFER(1024);

    if (target->link != NULL)
        buffer_printf(&text, "link %s", target->link);
    for (size_t i = 0; target->nodes != NULL && target->nodes[i] != NULL; i++)
        buffer_printf(&text, "%s%s", i == 0 ? "node " : ", ", target->nodes[i]);
    if (target->role != NULL)
        buffer_printf(&text, "role %s", target->role);
    if (target->zone != NULL)
        buffer_printf(&text, "%szone %s", text.length > 0 ? " in " : "", target->zone);
    if (target->nodes == NULL && target->mode != TARGET_ONE)
        buffer_printf(&text, ", %s", mode_text(arena, target));
    if (target->nth > 0)
        buffer_printf(&text, ", number %" PRId64, target->nth);
    if (target->as_of_start)
        buffer_puts(&text, ", as of the start");
    if (target->process != NULL)
        buffer_printf(&text, ", process %s", target->process);
    return arena_strdup(arena, buffer_text(&text));
}

json_t *target_json(const struct target *target)
{
    static const char *const modes[] = {[TARGET_ONE] = "one",
                                        [TARGET_ALL] = "all",
                                        [TARGET_COUNT] = "count",
                                        [TARGET_PERCENT] = "percent"};
    json_t *json = json_object();

    if (target->nodes != NULL) {
        json_t *nodes = json_array();
        for (size_t i = 0; target->nodes[i] != NULL; i++)
            json_array_append_new(nodes, json_string(target->nodes[i]));
        json_object_set_new(json, "node", nodes);
    }
    if (target->role != NULL)
        json_object_set_new(json, "role", json_string(target->role));
    if (target->zone != NULL)
        json_object_set_new(json, "zone", json_string(target->zone));
    if (target->process != NULL)
        json_object_set_new(json, "process", json_string(target->process));
    if (target->link != NULL)
        json_object_set_new(json, "link", json_string(target->link));
    if (target->nth > 0)
        json_object_set_new(json, "nth", json_integer(target->nth));
    if (target->as_of_start)
        json_object_set_new(json, "as-of", json_string("start"));
    json_object_set_new(json, "mode", json_string(modes[target->mode]));
    if (target->mode == TARGET_COUNT)
        json_object_set_new(json, "count", json_integer(target->count));
    if (target->mode == TARGET_PERCENT)
        json_object_set_new(json, "percent", json_real(target->percent));
    return json;
}
