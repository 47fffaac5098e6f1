/* SPDX-License-Identifier: MIT */
/* Sets of faults are bit masks of their indexes in the schedule, as for placement_radius(). */
#include "orchestrator/explore/effect.h"

#include <assert.h>
#include <string.h>

#include "topologies/ha/quorum.h"

/* All but the fault itself and those that are timed from it, which wait for its effect. */
static unsigned possibly_before(const struct schedule *schedule, size_t index)
{
    unsigned later = 1U << index;

    for (size_t i = index + 1; i < schedule->count; i++)
        if (schedule->items[i].other >= 0 && (later & 1U << schedule->items[i].other) != 0)
            later |= 1U << i;
    return ((1U << schedule->count) - 1) & ~later;
}

static bool has_peer(const struct active_fault *fault, const struct topology_node *node)
{
    const struct values params = {fault->params};

    return !values_has(params, "peers") || values_lists(params, "peers", node->name);
}

static enum standby_condition condition_of(const struct placement *placement, unsigned which,
                                           const struct topology_node *node)
{
    const struct ha_member *member = ha_member_of(placement->state, node);

    return placement_radius(placement, which).members[member - placement->state->members];
}

/* ---- nodes and processes ---- */

/* Without a DCS, a primary is also replaced when a running standby cannot confirm its commits. */
static bool may_fail_over(const struct placement *placement, unsigned which)
{
    const struct blast_radius radius = placement_radius(placement, which);
    bool behind = false;

    for (size_t i = 0; i < placement->state->count; i++)
        behind |= !placement->state->members[i].primary && radius.members[i] == STANDBY_BEHIND;
    return radius.primary_lost ||
           (behind && radius.writes == BLAST_STOP && !placement->catalog->ha->driver->uses_dcs);
}

static bool may_be_off(const struct placement *placement, const struct schedule *schedule,
                       unsigned which, const struct topology_node *node)
{
    const char *fence = placement->catalog->ha->topology->ha.fence;

    for (size_t i = 0; i < schedule->count; i++)
        if ((which & 1U << i) != 0 && placement->faults[i].node == node &&
            choice_ends_node(schedule->items[i].choice))
            return true;
    return node == placement->state->primary && fence != NULL &&
           (strcmp(fence, "power") == 0 || strcmp(fence, "script") == 0) &&
           may_fail_over(placement, which);
}

/* A failover fences or demotes the primary's server, unless only its own manager has failed. */
static bool finds_server(const struct placement *placement, const struct schedule *schedule,
                         size_t index, unsigned before)
{
    const struct scheduled *fault = &schedule->items[index];
    const struct topology_node *node = placement->faults[index].node;

    for (size_t i = 0; i < schedule->count; i++)
        if (placement->faults[i].node == node && placement->faults[i].impact == IMPACT_MANAGER)
            before &= ~(1U << i);
    if (node == placement->state->primary && may_fail_over(placement, before))
        return false;
    assert(fault->moment != MOMENT_REJOIN || fault->other >= 0);
    if (fault->moment == MOMENT_REJOIN && schedule->items[fault->other].choice->fault->reversible)
        before &= ~(1U << fault->other);
    return condition_of(placement, before, node) != STANDBY_DOWN;
}

/* ---- links ---- */

static bool is_cut(const struct placement *placement, unsigned which,
                   const struct topology_node *one, const struct topology_node *other)
{
    for (size_t i = 0; i < SCHEDULE_MOST; i++) {
        const struct active_fault *fault = &placement->faults[i];

        if ((which & 1U << i) != 0 && (fault->impact & IMPACT_LINKS) != 0 &&
            ((fault->node == one && has_peer(fault, other)) ||
             (fault->node == other && has_peer(fault, one))))
            return true;
    }
    return false;
}

/* A fault on incoming packets is verified by the answers of all its peers. */
static bool finds_peers(const struct placement *placement, const struct schedule *schedule,
                        size_t index, unsigned before)
{
    const struct topology *topology = placement->catalog->ha->topology;
    const struct active_fault *fault = &placement->faults[index];
    const struct values params = {fault->params};
    const char *direction = values_text(params, "direction");
    bool incoming = direction != NULL && strcmp(direction, "in") == 0;
    size_t needed = incoming ? values_count(values_in(params, "peers")) : 1;
    size_t answering = 0;

    for (const struct topology_node *peer = topology->nodes;
         peer < topology->nodes + topology->node_count; peer++)
        answering += has_peer(fault, peer) && !is_cut(placement, before, fault->node, peer) &&
                     !may_be_off(placement, schedule, before, peer);
    return answering >= needed;
}

/* Whether WAL streams between the fault's node and one of its peers; without peers, any node. */
static bool finds_stream(const struct placement *placement, size_t index, unsigned which)
{
    const struct active_fault *fault = &placement->faults[index];
    const struct blast_radius radius = placement_radius(placement, which);

    for (size_t i = 0; i < placement->state->count; i++) {
        const struct ha_member *standby = &placement->state->members[i];
        const struct topology_node *upstream =
            standby->cascading ? standby->upstream->node : placement->state->primary;

        if (radius.members[i] == STANDBY_STREAMING &&
            ((fault->node == standby->node && has_peer(fault, upstream)) ||
             (fault->node == upstream && has_peer(fault, standby->node))))
            return !may_fail_over(placement, which);
    }
    return false;
}

/* ---- load ---- */

/* Commits also wait while a failed synchronous standby is being replaced. */
static bool commits_flow(const struct placement *placement, unsigned which)
{
    const struct blast_radius radius = placement_radius(placement, which);
    struct quorum_set set = {0};
    size_t confirming = 0;

    for (size_t i = 0; i < placement->state->count; i++)
        confirming += placement->state->members[i].sync &&
                      !placement->state->members[i].potential &&
                      radius.members[i] == STANDBY_STREAMING;
    return radius.writes == BLAST_CONTINUE &&
           quorum_parse(placement->arena, placement->state->sync_set, &set, NULL) == STATUS_OK &&
           confirming >= set.k;
}

static bool serves_clients(const struct placement *placement, const struct active_fault *fault)
{
    const struct topology *topology = placement->catalog->ha->topology;
    const struct topology_node *proxy = topology_first(topology, ROLE_PROXY);
    const struct topology_node *client = proxy != NULL && topology->endpoint.address != NULL
                                             ? proxy
                                             : topology_first(topology, ROLE_CLIENT);

    return fault->node == placement->state->primary && client != NULL && has_peer(fault, client);
}

/*
 * What is slowed down already may leave too little load, so it counts as failed. A link shows its
 * effect with the first packets; a node's use of a limit is averaged until the fault ends.
 */
static bool finds_load(const struct placement *placement, const struct schedule *schedule,
                       size_t index, unsigned before)
{
    struct placement worst = *placement;
    unsigned which = choice_has_peers(schedule->items[index].choice)
                         ? before
                         : ((1U << schedule->count) - 1) & ~(1U << index);

    for (size_t i = 0; i < schedule->count; i++)
        if ((before & 1U << i) != 0 && worst.faults[i].impact == 0)
            worst.faults[i].impact =
                choice_has_peers(schedule->items[i].choice) ? IMPACT_LINKS : IMPACT_SERVER;
    return commits_flow(&worst, which) &&
           (finds_stream(&worst, index, which) || serves_clients(&worst, &worst.faults[index]));
}

/* ---- all of it ---- */

static bool takes_effect(const struct placement *placement, const struct schedule *schedule,
                         size_t index)
{
    const struct choice *choice = schedule->items[index].choice;
    unsigned before = possibly_before(schedule, index);

    if (may_be_off(placement, schedule, before, placement->faults[index].node))
        return false;
    if ((choice->fault->needs & (NEEDS_WRITE_LOAD | NEEDS_CPU_LOAD)) != 0)
        return finds_load(placement, schedule, index, before);
    if (choice_has_peers(choice))
        return finds_peers(placement, schedule, index, before);
    if ((choice->impact & IMPACT_REPLICATION) != 0)
        return finds_stream(placement, index, before);
    return choice_ends_node(choice) || (choice->impact & IMPACT_SERVER) == 0 ||
           finds_server(placement, schedule, index, before);
}

bool effect_is_expected(const struct placement *placement, const struct schedule *schedule)
{
    for (size_t i = 0; i < schedule->count; i++)
        if (!takes_effect(placement, schedule, i))
            return false;
    return true;
}
