/* SPDX-License-Identifier: MIT */
#include "orchestrator/explore/placement.h"

#include <string.h>

#include "lib/data/json.h"

bool placement_add(struct placement *placement, const struct schedule *schedule, size_t index)
{
    const struct scheduled *fault = &schedule->items[index];
    uint64_t unused = 0;
    const struct target_scope scope = {
        .topology = placement->catalog->ha->topology, .state = placement->state, .random = &unused};
    json_t *params = json_own(placement->arena, json_deep_copy(fault->choice->params)),
           *peers = NULL;
    struct target_nodes nodes;
    struct error ignored;

    if (target_resolve(placement->arena, &fault->target, &scope, &nodes, &ignored) != STATUS_OK)
        return false;
    placement->faults[index] = (struct active_fault){nodes.nodes[0], fault->choice->impact, params};
    if (fault->peers.role == NULL)
        return true;
    if (target_peers(placement->arena, &fault->peers, &scope, &nodes, &peers, &ignored) !=
        STATUS_OK)
        return false;
    json_object_set_new(params, "peers", peers);
    target_add_dcs_hosts(&fault->peers, fault->choice->fault->params, params);
    return values_count(values_in((struct values){params}, "peers")) > 0;
}

struct blast_radius placement_radius(const struct placement *placement, unsigned which)
{
    struct active_fault faults[SCHEDULE_MOST];
    size_t count = 0;

    for (size_t i = 0; i < SCHEDULE_MOST; i++)
        if ((which & 1U << i) != 0)
            faults[count++] = placement->faults[i];
    return blast_radius_of(placement->arena, placement->catalog->ha, placement->state, faults,
                           count);
}

bool placement_is_survivable(const struct placement *placement, const struct schedule *schedule)
{
    for (unsigned which = 1; which < 1U << schedule->count; which++)
        if (!placement_radius(placement, which).survivable)
            return false;
    return true;
}

/* ---- two faults on one node ---- */

static bool needs_only_node(const struct choice *choice)
{
    return choice_ends_node(choice) || (choice->impact & IMPACT_LINKS) != 0;
}

static bool exclude(const struct fault *one, const struct fault *other)
{
    return one->excludes != NULL && other->excludes != NULL &&
           strcmp(one->excludes, other->excludes) == 0;
}

/* Only a fault that waits for the end of the other is known to come after it. */
static bool may_follow(const struct choice *first, const struct choice *second, bool afterwards)
{
    if (choice_ends_node(first))
        return false;
    if (!first->fault->reversible)
        return needs_only_node(second) || (first->impact & second->impact) == 0;
    if (afterwards)
        return true;
    return !choice_ends_node(second) && !exclude(first->fault, second->fault);
}

/* A slowdown is measured by the work that the node's server does. */
static bool silences(const struct choice *one, const struct choice *other)
{
    return other->impact == 0 && (one->impact & (IMPACT_SERVER | IMPACT_LINKS)) != 0;
}

static bool get_along(const struct schedule *schedule, size_t first, size_t second)
{
    const struct scheduled *one = &schedule->items[first], *other = &schedule->items[second];
    bool afterwards = other->moment == MOMENT_REJOIN && other->other == (int) first;
    bool in_order = afterwards ||
                    schedule_latest_ms(schedule, first) < schedule_earliest_ms(schedule, second) ||
                    other->other == (int) first;

    if (!afterwards &&
        (silences(one->choice, other->choice) || silences(other->choice, one->choice)))
        return false;
    return may_follow(one->choice, other->choice, afterwards) &&
           (in_order || may_follow(other->choice, one->choice, false));
}

static bool has_allowed_length(const struct catalog *catalog, const struct scheduled *fault)
{
    int64_t hold_ms = fault->until_failover ? catalog->limits.failover_ms : fault->hold_ms;

    return !fault->choice->fault->holds ||
           (hold_ms <= fault->choice->longest_ms &&
            hold_ms > fault_settle_ms(fault->choice->fault, fault->choice->params));
}

bool placement_can_run(const struct placement *placement, const struct schedule *schedule)
{
    for (size_t i = 0; i < schedule->count; i++) {
        if (!has_allowed_length(placement->catalog, &schedule->items[i]))
            return false;
        for (size_t j = 0; j < i; j++)
            if (placement->faults[j].node == placement->faults[i].node &&
                !get_along(schedule, j, i))
                return false;
    }
    return true;
}
