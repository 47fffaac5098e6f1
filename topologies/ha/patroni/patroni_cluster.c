/* SPDX-License-Identifier: MIT */
#include "topologies/ha/patroni/patroni_cluster.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/buffer.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

static const json_t *find(const json_t *cluster, const char *key, const char *value)
{
    const json_t *members = json_object_get(cluster, "members");

    for (size_t i = 0; i < json_array_size(members); i++)
        if (strcmp(json_text(json_array_get(members, i), key, ""), value) == 0)
            return json_array_get(members, i);
    return NULL;
}

static bool has_tag(const json_t *member, const char *name)
{
    const json_t *tag = json_object_get(json_object_get(member, "tags"), name);

    return tag != NULL && !json_is_false(tag) && !json_is_null(tag);
}

/* Where both tags are set, Patroni goes by the flag. */
static bool opts_out(const json_t *member, const char *flag, const char *priority)
{
    const json_t *tags = json_object_get(member, "tags"), *given = json_object_get(tags, flag);

    return given != NULL && !json_is_null(given) ? has_tag(member, flag)
                                                 : patroni_number(tags, priority, 1) <= 0;
}

bool patroni_may_lead(const json_t *member)
{
    return !opts_out(member, "nofailover", "failover_priority");
}

/* From 5.0 on, the holder of the lock is "promoted" until its server has left recovery. */
const char *patroni_leader(const json_t *cluster)
{
    return json_text(find(cluster, "role", "leader"), "name",
                     json_text(find(cluster, "role", "promoted"), "name", NULL));
}

static enum status refuse_node(const json_t *cluster, const struct topology_node *node,
                               struct error *err)
{
    OWNED_BUFFER struct buffer names = BUFFER(512);
    const json_t *members = json_object_get(cluster, "members");

    for (size_t i = 0; i < json_array_size(members); i++)
        buffer_printf(&names, "%s%s", i > 0 ? ", " : "",
                      json_text(json_array_get(members, i), "name", "?"));
    error_set(err, STATUS_REFUSED, "Patroni has no member %s; its members are: %s",
              node->application_name, buffer_text(&names));
    error_hint(
        err, "Start Patroni on %s, or set that node's application-name to its Patroni member name.",
        node->name);
    return STATUS_REFUSED;
}

enum status patroni_match_members(const json_t *cluster, const struct topology *topology,
                                  struct error *err)
{
    const json_t *members = json_object_get(cluster, "members");

    for (size_t i = 0; i < topology->node_count; i++)
        if ((topology->nodes[i].roles & ROLE_DATABASE) != 0 &&
            find(cluster, "name", topology->nodes[i].application_name) == NULL)
            return refuse_node(cluster, &topology->nodes[i], err);
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        const char *name = json_text(member, "name", "?");
        const struct topology_node *node = topology_member(topology, name);

        if ((node != NULL && (node->roles & ROLE_DATABASE) != 0) || !patroni_may_lead(member))
            continue;
        error_set(err, STATUS_REFUSED,
                  "Patroni may promote its member %s, which is not a database node of the topology",
                  name);
        error_hint(err, "Add it to the topology, or give it the tag nofailover.");
        return STATUS_REFUSED;
    }
    return STATUS_OK;
}

/* Releases before 3.0.4 say running of a standby that streams. */
static bool follows(const json_t *member)
{
    const char *state = json_text(member, "state", "");

    return strcmp(state, "streaming") == 0 || strcmp(state, "running") == 0;
}

static bool may_be_synchronous(const json_t *member)
{
    return patroni_may_lead(member) && !opts_out(member, "nosync", "sync_priority") &&
           !has_tag(member, "replicatefrom") && !has_tag(member, "nostream");
}

void patroni_read_tags(const json_t *cluster, struct ha_state *state)
{
    for (struct ha_member *member = state->members; member < state->members + state->count;
         member++) {
        const json_t *entry = find(cluster, "name", member->node->application_name);

        member->never_promoted = !patroni_may_lead(entry);
        member->never_synchronous = !may_be_synchronous(entry);
        member->site = json_text(entry, "site", NULL);
    }
}

static bool is_synchronous(const json_t *member)
{
    const char *role = json_text(member, "role", "");

    return strcmp(role, "sync_standby") == 0 || strcmp(role, "quorum_standby") == 0;
}

/* Which standbys it takes from which site is for Patroni to say: those that it has named count. */
const char *patroni_problem(struct arena *arena, const json_t *cluster,
                            const struct patroni_config *config, bool by_site,
                            const struct ha_state *state)
{
    const char *leader = patroni_leader(cluster);
    int64_t wanted = 0, named = 0, synchronous = 0;

    if (json_flag(cluster, "pause", false))
        return "Patroni is paused";
    if (leader == NULL || strcmp(leader, state->primary->application_name) != 0)
        return arena_printf(arena, "%s is primary, but %s holds Patroni's leader lock",
                            state->primary->name, leader != NULL ? leader : "no member");
    for (size_t i = 0; i < state->count; i++) {
        const struct topology_node *node = state->members[i].node;
        const json_t *member = find(cluster, "name", node->application_name);

        if (state->members[i].holding &&
            !state->members[i].sync) /* Patroni cannot make it stream, or count on it */
            continue;
        if (!follows(member))
            return arena_printf(arena, "%s: Patroni reports it as %s", node->name,
                                json_text(member, "state", "no member"));
        if (node == state->primary)
            continue;
        wanted += may_be_synchronous(member) && !state->members[i].cascading;
        named += is_synchronous(member) || state->members[i].sync;
        /* only a standby that the DCS and the primary both count can be promoted safely */
        synchronous += is_synchronous(member) && state->members[i].sync;
    }
    if (by_site)
        wanted = MIN(wanted, MAX(named, 1));
    if (config->synchronous_mode == PATRONI_SYNC_ON && wanted > config->synchronous_node_count)
        wanted = config->synchronous_node_count;
    if (config->synchronous_mode == PATRONI_SYNC_OFF || synchronous >= wanted)
        return NULL;
    return arena_printf(arena, "Patroni has made %d of %d standbys synchronous", (int) synchronous,
                        (int) wanted);
}
