/* SPDX-License-Identifier: MIT */
#include "topologies/ha/blast_radius.h"

#include <string.h>

#include "topologies/ha/quorum.h"

struct situation {
    struct arena *arena;
    const struct topology *topology;
    const struct ha_driver *driver;
    const struct ha_state *state;
    const struct active_fault *faults, *end;
    struct quorum_set set;
    size_t needed; /* standbys, for a commit */
};

/* ---- nodes and links ---- */

static bool suffers(const struct situation *now, const struct topology_node *node, unsigned impact)
{
    for (const struct active_fault *fault = now->faults; fault < now->end; fault++)
        if (fault->node == node && (fault->impact & impact) != 0)
            return true;
    return false;
}

/* `peer` NULL is a DCS host without an agent. */
static bool has_peer(const struct active_fault *fault, const struct topology_node *peer)
{
    const struct values params = {fault->params};

    if (peer == NULL)
        return !values_has(params, "peers") || values_is_true(params, "dcs-hosts");
    return !values_has(params, "peers") || values_lists(params, "peers", peer->name);
}

static bool cuts(const struct active_fault *fault, const struct topology_node *peer, int64_t port)
{
    struct opt_int only = values_int((struct values){fault->params}, "port");

    return (fault->impact & IMPACT_LINKS) != 0 && (!only.known || only.value == port) &&
           has_peer(fault, peer);
}

/* Either may be NULL, as in has_peer(). A link that is cut in one direction carries no TCP. */
static bool linked(const struct situation *now, const struct topology_node *one,
                   const struct topology_node *other, int64_t port)
{
    for (const struct active_fault *fault = now->faults; one != other && fault < now->end; fault++)
        if ((fault->node == one && cuts(fault, other, port)) ||
            (fault->node == other && cuts(fault, one, port)))
            return false;
    return true;
}

static bool is_up(const struct situation *now, const struct ha_member *member)
{
    return member->running && !suffers(now, member->node, IMPACT_SERVER | IMPACT_DATA);
}

static bool replicates(const struct situation *now, const struct ha_member *from,
                       const struct ha_member *to)
{
    return from != to && is_up(now, to) && !suffers(now, to->node, IMPACT_REPLICATION) &&
           !suffers(now, from->node, IMPACT_REPLICATION) &&
           linked(now, from->node, to->node, now->topology->database.port);
}

/* ---- the DCS ---- */

static bool is_dcs_member(const struct situation *now, const struct topology_node *node)
{
    return node == NULL || ((node->roles & ROLE_DCS) != 0 && !suffers(now, node, IMPACT_DCS));
}

static bool has_dcs_quorum(const struct situation *now, const struct topology_node *member)
{
    const struct topology *topology = now->topology;
    size_t all = topology_dcs_hosts(topology), reached = linked(now, member, NULL, 0) ? all : 0;

    for (const struct topology_node *node = topology->nodes;
         node < topology->nodes + topology->node_count; node++) {
        all += (node->roles & ROLE_DCS) != 0;
        reached += is_dcs_member(now, node) && linked(now, member, node, 0);
    }
    return all == 0 || 2 * reached > all;
}

/* Such a fault also cuts the client from the member on its own node. */
static bool has_dcs_link(const struct situation *now, const struct topology_node *client,
                         const struct topology_node *member)
{
    for (const struct active_fault *fault = now->faults; fault < now->end; fault++)
        if (fault->node == client && (fault->impact & IMPACT_DCS_LINK) != 0 &&
            (member == client || has_peer(fault, member)))
            return false;
    return linked(now, client, member, now->topology->ha.dcs_port);
}

static bool serves_dcs(const struct situation *now, const struct topology_node *member,
                       const struct topology_node *client)
{
    return is_dcs_member(now, member) && has_dcs_link(now, client, member) &&
           has_dcs_quorum(now, member);
}

/* A DCS that the topology does not list counts as hosts without an agent. */
static bool reaches_dcs(const struct situation *now, const struct topology_node *node)
{
    const struct topology *topology = now->topology;

    if (!now->driver->uses_dcs)
        return true;
    for (size_t i = 0; i < topology->node_count; i++)
        if (serves_dcs(now, &topology->nodes[i], node))
            return true;
    return (topology_dcs_hosts(topology) > 0 || topology_first(topology, ROLE_DCS) == NULL) &&
           serves_dcs(now, NULL, node);
}

/* A manager drops the other members from its elections and from the synchronous standbys. */
static bool is_managed(const struct situation *now, const struct ha_member *member)
{
    return is_up(now, member) && reaches_dcs(now, member->node) &&
           (now->driver->process == NULL || !suffers(now, member->node, IMPACT_MANAGER));
}

/* ---- clients ---- */

static bool reaches_server(const struct situation *now, const struct topology_node *client,
                           const struct topology_node *server)
{
    const struct topology *topology = now->topology;
    int64_t port = topology->database.port;

    if (topology->endpoint.address == NULL || topology_first(topology, ROLE_PROXY) == NULL)
        return linked(now, client, server, port);
    for (const struct topology_node *proxy = topology->nodes;
         proxy < topology->nodes + topology->node_count; proxy++)
        if ((proxy->roles & ROLE_PROXY) != 0 && !suffers(now, proxy, IMPACT_PROXY) &&
            linked(now, client, proxy, topology->endpoint.port) && linked(now, proxy, server, port))
            return true;
    return false;
}

static bool has_clients(const struct situation *now, const struct ha_member *server)
{
    const struct topology *topology = now->topology;

    for (const struct topology_node *node = topology->nodes;
         node < topology->nodes + topology->node_count; node++)
        if ((node->roles & ROLE_CLIENT) != 0 && reaches_server(now, node, server->node))
            return true;
    return topology_first(topology, ROLE_CLIENT) == NULL;
}

/* ---- standbys ---- */

static bool owns_set(const struct situation *now)
{
    return ha_owns_setting(now->driver, "synchronous_standby_names");
}

static bool is_named(const struct situation *now, const struct ha_member *member)
{
    return quorum_names(&now->set, member->node->application_name);
}

/* A cascading standby confirms nothing, unless its upstream server becomes the primary. */
static bool may_confirm(const struct situation *now, const struct ha_member *member,
                        const struct ha_member *server)
{
    if (member->never_synchronous || (member->cascading && member->upstream != server))
        return false;
    return is_named(now, member) || ((owns_set(now) || member->primary) && !member->delayed);
}

/* Those that can confirm the commits of that server, as the primary. */
static size_t count_standbys(const struct situation *now, const struct ha_member *server)
{
    size_t count = 0;

    for (const struct ha_member *member = now->state->members;
         member < now->state->members + now->state->count; member++)
        count += replicates(now, server, member) && is_managed(now, member) &&
                 may_confirm(now, member, server);
    return count;
}

/* Enough of the synchronous standbys answer that one of them has the last commit. */
static bool can_elect(const struct situation *now, const struct ha_member *primary)
{
    size_t heard = 0, needed = quorum_needed(&now->set, primary->node->application_name);

    for (size_t i = 0; i < now->state->count; i++)
        heard += &now->state->members[i] != primary && is_named(now, &now->state->members[i]) &&
                 is_managed(now, &now->state->members[i]);
    if (now->set.wildcard)
        needed = now->state->count - now->set.k;
    return now->set.k == 0 || heard >= needed;
}

static bool may_be_promoted(const struct situation *now, const struct ha_member *member)
{
    return !member->primary && !member->delayed && !member->never_promoted &&
           (now->set.k == 0 || is_named(now, member));
}

static bool has_successor(const struct situation *now)
{
    for (const struct ha_member *member = now->state->members;
         member < now->state->members + now->state->count; member++)
        if (may_be_promoted(now, member) && is_managed(now, member) && has_clients(now, member) &&
            count_standbys(now, member) >= now->needed)
            return true;
    return false;
}

/* ---- writes ---- */

static bool is_alone(const struct situation *now, const struct ha_member *primary)
{
    for (size_t i = 0; i < now->state->count; i++)
        if (&now->state->members[i] != primary &&
            linked(now, primary->node, now->state->members[i].node, now->topology->database.port))
            return false;
    return !has_clients(now, primary);
}

static bool is_lost(const struct situation *now, const struct ha_member *primary)
{
    return !is_managed(now, primary) || (!now->driver->uses_dcs && is_alone(now, primary));
}

static void conclude(struct blast_radius *radius, enum blast_writes writes, const char *reason)
{
    radius->writes = writes;
    radius->reason = reason;
}

static void judge_primary(const struct situation *now, const struct ha_member *primary,
                          struct blast_radius *radius)
{
    size_t standbys = count_standbys(now, primary);
    const char *count = arena_printf(now->arena, "%zu %s can confirm commits, %zu needed", standbys,
                                     standbys == 1 ? "standby" : "standbys", now->needed);

    if (!has_clients(now, primary))
        conclude(radius, BLAST_STOP, "clients cannot reach the primary");
    else if (now->needed == 0)
        conclude(radius, BLAST_CONTINUE, "commits need no standby");
    else
        conclude(radius, standbys < now->needed ? BLAST_STOP : BLAST_CONTINUE, count);
}

static bool anybody_reaches_dcs(const struct situation *now)
{
    for (size_t i = 0; i < now->state->count; i++)
        if (reaches_dcs(now, now->state->members[i].node))
            return true;
    return false;
}

/* Ordeal's own failover must know which standbys can have confirmed the last commit. */
static bool is_never_safe(const struct situation *now)
{
    return ha_may(now->driver, HA_REPOINT) && !now->topology->ha.allow_loss &&
           (now->set.k == 0 || now->set.wildcard);
}

static void judge_failover(const struct situation *now, const struct ha_member *primary,
                           struct blast_radius *radius)
{
    bool safe = can_elect(now, primary);

    if (is_never_safe(now)) {
        conclude(radius, BLAST_STOP,
                 "promote: safe needs synchronous standbys that are listed by name");
        return;
    }
    if (!anybody_reaches_dcs(now))
        conclude(radius, BLAST_STOP, "no database node reaches a quorum of the DCS");
    else if (!safe)
        conclude(radius, BLAST_STOP, "too few synchronous standbys remain for a safe promotion");
    else if (!has_successor(now))
        conclude(radius, BLAST_STOP,
                 "no standby could serve clients with enough standbys of its own");
    else
        conclude(radius, BLAST_RESUME,
                 now->set.k == 0 ? "a standby can take over, but replication is asynchronous"
                                 : "a standby can take over");
    radius->data_at_risk = now->set.k == 0 || (!safe && now->topology->ha.allow_loss);
}

/* ---- data ---- */

/* The last commit is on the primary and on k of its synchronous standbys. */
static bool loses_all_copies(const struct situation *now, const struct ha_member *primary)
{
    size_t erased = 0;

    for (size_t i = 0; i < now->state->count; i++)
        erased += &now->state->members[i] != primary && is_named(now, &now->state->members[i]) &&
                  suffers(now, now->state->members[i].node, IMPACT_DATA);
    return suffers(now, primary->node, IMPACT_DATA) && erased >= now->set.k;
}

/* ---- all of it ---- */

/* A manager that owns the setting lowers its number: to one, or under a weaker promise to none. */
static size_t standbys_needed(const struct situation *now)
{
    if (!owns_set(now) || now->set.k == 0)
        return now->set.k;
    return strcmp(now->topology->promise.durability, "quorum") == 0 ? 1 : 0;
}

static bool promises_no_loss(const struct topology *topology)
{
    return strcmp(topology->promise.durability, "quorum") == 0 ||
           strcmp(topology->promise.durability, "no-loss") == 0;
}

static void judge(const struct situation *now, const struct ha_member *primary,
                  struct blast_radius *radius)
{
    for (size_t i = 0; i < now->state->count; i++) {
        const struct ha_member *member = &now->state->members[i];

        radius->members[i] = !is_up(now, member)                ? STANDBY_DOWN
                             : replicates(now, primary, member) ? STANDBY_STREAMING
                                                                : STANDBY_BEHIND;
    }
    radius->primary_lost = is_lost(now, primary);
    (radius->primary_lost ? judge_failover : judge_primary)(now, primary, radius);
    if (loses_all_copies(now, primary)) {
        radius->data_at_risk = true;
        radius->reason = "every copy of the latest commits may be erased";
    }
    radius->survivable =
        radius->writes != BLAST_STOP && !(radius->data_at_risk && promises_no_loss(now->topology));
}

struct blast_radius blast_radius_of(struct arena *arena, const struct ha *ha,
                                    const struct ha_state *state, const struct active_fault *faults,
                                    size_t count)
{
    struct situation now = {arena, ha->topology, ha->driver, state, faults, faults + count, {0}, 0};
    struct blast_radius radius = {.writes = BLAST_UNKNOWN,
                                  .primary_lost = true,
                                  .reason = "no single primary answers at this moment",
                                  .members =
                                      arena_array(arena, state->count + 1, sizeof *radius.members)};
    const struct ha_member *primary = ha_primary(state);

    if (primary == NULL || quorum_parse(arena, state->sync_set, &now.set, NULL) != STATUS_OK)
        return radius;
    now.needed = standbys_needed(&now);
    judge(&now, primary, &radius);
    return radius;
}

const char *blast_writes_name(enum blast_writes writes)
{
    static const char *const names[] = {[BLAST_CONTINUE] = "continue",
                                        [BLAST_RESUME] = "resume",
                                        [BLAST_STOP] = "stop",
                                        [BLAST_UNKNOWN] = "unknown"};

    return names[writes];
}

const char *blast_radius_text(struct arena *arena, const struct blast_radius *radius)
{
    static const char *const words[] = {[BLAST_CONTINUE] = "writes continue",
                                        [BLAST_RESUME] =
                                            "writes resume after a failover or restart",
                                        [BLAST_STOP] = "writes stop"};

    if (radius->writes == BLAST_UNKNOWN)
        return arena_printf(arena, "unknown (%s)", radius->reason);
    return arena_printf(arena, "%s, %s (%s)", words[radius->writes],
                        radius->data_at_risk ? "commits can be lost" : "data is kept",
                        radius->reason);
}
