/* SPDX-License-Identifier: MIT */
#include "orchestrator/audit/site.h"

#include <inttypes.h>
#include <string.h>

#include "lib/data/json.h"
#include "lib/data/list.h"
#include "orchestrator/audit/audit.h"
#include "orchestrator/audit/haproxy.h"
#include "orchestrator/audit/member.h"
#include "topologies/ha/quorum.h"
#include "topologies/topology_names.h"

static bool has_role(const struct topology_node *node, unsigned roles)
{
    return (node->roles & roles) != 0;
}

static const struct node_facts_reply *host_of(const struct facts *facts,
                                              const struct node_facts *node)
{
    return REPLY_OF(facts->arena, node_facts, node->facts[FACT_HOST].json);
}

static struct texts lines_of(struct arena *arena, const struct daemon_config *config)
{
    struct texts lines = {0};

    EACH (line, config->lines)
        LIST_ADD(arena, lines, *line);
    return lines;
}

static bool lacks_proxy_agent(const struct topology *topology)
{
    return topology->endpoint.address != NULL && topology_first(topology, ROLE_PROXY) == NULL;
}

static bool lacks_dcs_agent(const struct ha *ha)
{
    return topology_dcs_hosts(ha->topology) > 0 ||
           (ha->driver->uses_dcs && topology_first(ha->topology, ROLE_DCS) == NULL);
}

/* ---- zones ---- */

/* In `zone`, or with NULL in all. A manager that owns the setting may name any standby there. */
static int64_t count_voters(const struct facts *facts, const char *zone)
{
    bool any = ha_owns_setting(facts->ha->driver, "synchronous_standby_names") ||
               facts->state.sync_set[0] == '\0';
    int64_t count = 0;

    for (size_t i = 0; i < facts->state.count; i++) {
        const struct ha_member *member = &facts->state.members[i];
        bool votes = any ? !member->delayed && !member->never_synchronous
                         : member->sync || member->potential;

        count +=
            (member->primary || votes) && (zone == NULL || strcmp(member->node->zone, zone) == 0);
    }
    return count;
}

/* Such a manager lowers the number of synchronous standbys, under the promise quorum to one. */
int64_t site_spare_members(const struct facts *facts)
{
    struct quorum_set set = {0};

    if (ha_owns_setting(facts->ha->driver, "synchronous_standby_names"))
        set.k = strcmp(facts->topology->promise.durability, "quorum") == 0;
    else if (quorum_parse(facts->arena, facts->state.sync_set, &set, NULL) != STATUS_OK)
        return 0;
    return count_voters(facts, NULL) - 1 - (int64_t) set.k;
}

static bool survives(const struct ha_member *member, const char *zone)
{
    return strcmp(member->node->zone, zone) != 0;
}

/* Without a site of its own, a primary takes any standby. */
static bool may_confirm(const struct facts *facts, const struct ha_member *primary,
                        const struct ha_member *standby)
{
    enum ha_sync_sites sites = facts->ha->settings.sync_sites;

    if (standby == primary || standby->delayed || standby->never_synchronous)
        return false;
    if (primary->site == NULL || (sites != SYNC_SAME_SITE && sites != SYNC_OTHER_SITES))
        return true;
    return standby->site != NULL &&
           (strcmp(standby->site, primary->site) == 0) == (sites == SYNC_SAME_SITE);
}

size_t site_fewest_standbys(const struct facts *facts)
{
    const struct ha_member *first = facts->state.members, *end = first + facts->state.count;
    size_t fewest = facts->state.count;

    for (const struct ha_member *primary = first; primary < end; primary++) {
        size_t count = 0;

        for (const struct ha_member *standby = first; standby < end; standby++)
            count += may_confirm(facts, primary, standby) && !standby->cascading;
        if (member_may_lead(primary) && count < fewest)
            fewest = count;
    }
    return fewest;
}

/* A successor needs the last commits, and the standbys that have confirmed them may all be lost. */
static bool has_successor(const struct facts *facts, const char *zone)
{
    struct quorum_set set = {0};
    size_t lost = 0;

    for (size_t i = 0; i < facts->state.count; i++)
        lost += facts->state.members[i].sync && !survives(&facts->state.members[i], zone);
    return survives(ha_primary(&facts->state), zone) ||
           quorum_parse(facts->arena, facts->state.sync_set, &set, NULL) != STATUS_OK ||
           set.k == 0 || lost < set.k;
}

/* Of the primary after the loss: the present one, or any synchronous standby that is left. */
static bool lacks_allowed_site(const struct facts *facts, const char *zone)
{
    const struct ha_member *first = facts->state.members, *end = first + facts->state.count;
    bool keeps_primary = survives(ha_primary(&facts->state), zone);

    for (const struct ha_member *primary = first; primary < end; primary++) {
        bool confirmed = false;

        for (const struct ha_member *standby = first; standby < end; standby++)
            confirmed |= survives(standby, zone) && may_confirm(facts, primary, standby);
        if (!confirmed && survives(primary, zone) &&
            (keeps_primary ? primary->primary : primary->sync && !primary->never_promoted))
            return true;
    }
    return false;
}

/* Why the members that are left would acknowledge no commit, or NULL. */
static const char *members_effect(const struct facts *facts, const char *zone)
{
    int64_t lost = count_voters(facts, zone);

    if (lost > 0 && lost > site_spare_members(facts))
        return "too few standbys for a commit";
    if (lost == 0 || !ha_owns_setting(facts->ha->driver, "synchronous_standby_names"))
        return NULL;
    if (!has_successor(facts, zone))
        return "no standby that is sure to have the last commits, so that none is promoted";
    return strcmp(facts->topology->promise.durability, "quorum") == 0 &&
                   lacks_allowed_site(facts, zone)
               ? "no standby in a site that synchronous_cross_site allows to confirm commits"
               : NULL;
}

/* The nodes with the role, in `zone` or with NULL in all. */
static size_t count_nodes(const struct topology *topology, unsigned role, const char *zone)
{
    size_t count = 0;

    for (size_t i = 0; i < topology->node_count; i++)
        count += has_role(&topology->nodes[i], role) &&
                 (zone == NULL || strcmp(topology->nodes[i].zone, zone) == 0);
    return count;
}

static void check_zone(const struct audit *audit, const char *zone)
{
    const struct facts *facts = audit->facts;
    const struct topology *topology = audit->topology;
    size_t dcs = topology_dcs_members(topology), lost_dcs = count_nodes(topology, ROLE_DCS, zone);
    size_t proxies = count_nodes(topology, ROLE_PROXY, NULL);
    const char *members = members_effect(facts, zone);
    struct texts effects = {0};

    if (lost_dcs > 0 && 2 * lost_dcs >= dcs)
        LIST_ADD(facts->arena, effects,
                 arena_printf(facts->arena, "no DCS majority (%zu of %zu members)", dcs - lost_dcs,
                              dcs));
    if (topology->endpoint.address != NULL && proxies > 0 &&
        count_nodes(topology, ROLE_PROXY, zone) == proxies)
        LIST_ADD(facts->arena, effects, "no proxy");
    if (members != NULL)
        LIST_ADD(facts->arena, effects, members);
    if (effects.count > 0)
        audit_found(audit, "the loss of zone %s would leave %s", zone,
                    texts_join(facts->arena, effects, " and "));
}

/* The servers that have no zone or one of the roles `also`, and those that have no agent. */
static const char *unplaced_text(struct arena *arena, const struct ha *ha, unsigned also)
{
    const struct topology *topology = ha->topology;
    struct texts names = {0};

    for (size_t i = 0; i < topology->node_count; i++) {
        const struct topology_node *node = &topology->nodes[i];

        if (has_role(node, ROLE_DATABASE | ROLE_DCS | ROLE_PROXY) &&
            (node->zone[0] == '\0' || has_role(node, also)))
            LIST_ADD(arena, names, node->name);
    }
    if (lacks_dcs_agent(ha))
        LIST_ADD(arena, names, "the DCS hosts without an agent");
    if (lacks_proxy_agent(topology))
        LIST_ADD(arena, names, "what serves the endpoint's address");
    return names.count > 0 ? texts_join(arena, names, ", ") : NULL;
}

const char *site_spared_text(struct arena *arena, const struct ha *ha)
{
    const char *names = unplaced_text(arena, ha, ROLE_CLIENT | ROLE_POWER);

    return names == NULL ? NULL
                         : arena_printf(arena, "the loss of a zone spares, in any zone: %s", names);
}

static void zone_loss(const struct audit *audit)
{
    const struct facts *facts = audit->facts;
    const char *unknown = unplaced_text(facts->arena, facts->ha, 0);
    struct texts zones = {0};

    if (unknown != NULL)
        audit_unchecked(audit, "the topology gives no zone for %s", unknown);
    for (size_t i = 0; i < audit->topology->node_count; i++)
        texts_include(facts->arena, &zones, audit->topology->nodes[i].zone);
    for (size_t i = 0; facts->state.primary != NULL && i < zones.count; i++)
        check_zone(audit, zones.items[i]);
}

/* ---- proxies ---- */

static bool same_host_name(const char *host, const char *name)
{
    size_t length = strcspn(host, ".");

    return topology_is_host_name(host) && length == strcspn(name, ".") &&
           strncasecmp(host, name, length) == 0;
}

static bool is_server_of(const struct proxy_server *server, const struct topology_node *node)
{
    const char *host = server->host;

    if (server->node != NULL)
        return strcmp(server->node, node->name) == 0;
    return strcmp(host, node->address) == 0 || same_host_name(host, node->address) ||
           same_host_name(host, node->name) || same_host_name(host, node->application_name);
}

struct backend {
    size_t count;
    struct proxy_server *items;
};

static struct backend running_backend(struct arena *arena, const struct proxy_state *state,
                                      const char *name)
{
    struct backend backend = {0};

    EACH (server, state->servers)
        if (text_equals(server->backend, name))
            *LIST_ADD(arena, backend) = *server;
    return backend;
}

/* A server that is no member's, as far as the topology shows; or NULL. */
static const char *unknown_host(const struct ha_state *state, struct backend backend)
{
    EACH (server, backend) {
        bool known = false;

        for (size_t i = 0; i < state->count; i++)
            known = known || is_server_of(server, state->members[i].node);
        if (!known)
            return server->host;
    }
    return NULL;
}

/* Otherwise it may be the backend of another service, which need not have all members. */
static bool has_primary(const struct ha_state *state, struct backend backend, bool must_be_up)
{
    EACH (server, backend)
        if (state->primary != NULL && is_server_of(server, state->primary) &&
            (server->up || !must_be_up))
            return true;
    return false;
}

/* Why the member would get no connections as the primary, or NULL. Sets *ret_doubt if unknown. */
static const char *route_obstacle(const struct facts *facts, struct backend backend,
                                  const struct ha_member *member, const char **ret_doubt)
{
    const char *unknown = unknown_host(&facts->state, backend), *doubt = NULL;
    const char *obstacle = "it has no server for it";

    if (!member_may_lead(member))
        return NULL;
    EACH (server, backend) {
        if (!is_server_of(server, member->node))
            continue;
        if (server->obstacle == NULL && server->doubt == NULL)
            return NULL;
        *(server->obstacle != NULL && member->running ? &obstacle : &doubt) =
            arena_printf(facts->arena, "server %s/%s %s", server->backend, server->name,
                         server->obstacle != NULL ? server->obstacle : server->doubt);
    }
    if (doubt == NULL && unknown != NULL)
        doubt = arena_printf(facts->arena, "%s may be its address", unknown);
    *ret_doubt = doubt;
    return doubt == NULL ? obstacle : NULL;
}

static const struct daemon_config *haproxy_of(const struct audit *audit)
{
    const struct node_facts_reply *host =
        REPLY_OF(audit->facts->arena, node_facts, audit->fact->json);

    return has_role(audit->node, ROLE_PROXY) ? host->haproxy : NULL;
}

static void proxy_routes(const struct audit *audit)
{
    const struct facts *facts = audit->facts;
    const struct daemon_config *haproxy = haproxy_of(audit);

    if (haproxy == NULL)
        return;
    const struct proxy_state *state = haproxy->state;
    if (state == NULL || state->backend == NULL) {
        audit_unchecked(audit, "%s",
                        state != NULL && state->unknown != NULL ? state->unknown
                                                                : "the agent did not ask HAProxy");
        return;
    }
    const struct backend backend = running_backend(facts->arena, state, state->backend);
    if (!has_primary(&facts->state, backend, true)) {
        audit_unchecked(audit, "HAProxy's backend %s is not known to lead to the primary",
                        state->backend);
        return;
    }
    for (size_t i = 0; i < facts->state.count; i++) {
        const struct ha_member *member = &facts->state.members[i];
        const char *doubt = NULL, *obstacle = route_obstacle(facts, backend, member, &doubt);

        if (obstacle != NULL)
            audit_found_with(audit, member->node, NULL,
                             "HAProxy on %s never routes to it through port %" PRId64 ": %s",
                             audit->node->name, audit->topology->endpoint.port, obstacle);
        else if (doubt != NULL)
            audit_unchecked(audit, "HAProxy's route to %s: %s", member->node->name, doubt);
    }
}

/* Where the backend was not observed, the files name it. They also stand in for its servers. */
static void proxy_files(const struct audit *audit)
{
    const struct facts *facts = audit->facts;
    const struct daemon_config *haproxy = haproxy_of(audit);

    if (haproxy == NULL || (haproxy->state != NULL && haproxy->state->backend != NULL))
        return;
    const struct texts lines = lines_of(facts->arena, haproxy);
    const struct haproxy_checks files = haproxy_checks_read(
        facts->arena, &lines, audit->topology->endpoint.address, audit->topology->endpoint.port);
    struct backend backend = {0};

    if (haproxy->state != NULL && haproxy->state->servers.count > 0)
        backend = running_backend(facts->arena, haproxy->state, files.backend);
    else
        EACH (host, files.hosts)
            *LIST_ADD(facts->arena, backend) = (struct proxy_server){.host = *host};
    for (size_t i = 0; has_primary(&facts->state, backend, false) && i < facts->state.count; i++) {
        const struct ha_member *member = &facts->state.members[i];
        const char *doubt = NULL, *obstacle = route_obstacle(facts, backend, member, &doubt);

        if (obstacle != NULL)
            audit_found_with(audit, member->node, NULL,
                             "by its files, HAProxy on %s would not route to it through port "
                             "%" PRId64 ": %s",
                             audit->node->name, audit->topology->endpoint.port, obstacle);
    }
}

static bool has_proxy(const struct facts *facts)
{
    return facts->topology->endpoint.address != NULL && !lacks_proxy_agent(facts->topology);
}

/* ---- the description ---- */

static void set_lines(struct arena *arena, json_t *services, const char *name, struct texts lines)
{
    json_object_set_new(services, name, json_string(texts_join(arena, lines, "\n")));
}

json_t *site_services_json(const struct facts *facts, const struct node_facts *node)
{
    struct arena *arena = facts->arena;
    const struct node_facts_reply *host = host_of(facts, node);

    if (host == NULL)
        return json_null();
    json_t *services = json_object();
    if (has_role(node->node, ROLE_PROXY) && host->haproxy != NULL) {
        const struct texts lines = lines_of(arena, host->haproxy);

        set_lines(arena, services, "lines.haproxy", haproxy_with_sections(arena, &lines));
        if (host->haproxy->digest != NULL)
            json_object_set_new(services, "haproxy.other_lines",
                                json_pack("s?", member_hidden(facts, host->haproxy->digest)));
    }
    if (has_role(node->node, ROLE_DCS) && host->etcd != NULL)
        set_lines(arena, services, "lines.etcd", lines_of(arena, host->etcd));
    return services;
}

struct texts site_undescribed(const struct facts *facts)
{
    struct texts texts = {0};

    if (lacks_proxy_agent(facts->topology))
        LIST_ADD(facts->arena, texts, "the proxy: no node of the topology has that role");
    if (lacks_dcs_agent(facts->ha))
        LIST_ADD(facts->arena, texts, "the DCS on the hosts where no agent runs");
    for (size_t i = 0; i < facts->topology->node_count; i++) {
        const struct topology_node *node = facts->nodes[i].node;
        const struct node_facts_reply *host = host_of(facts, &facts->nodes[i]);

        if (host != NULL && has_role(node, ROLE_PROXY) && host->haproxy == NULL)
            LIST_ADD(facts->arena, texts,
                     arena_printf(facts->arena, "the proxy on %s: it is not HAProxy", node->name));
        if (host != NULL && has_role(node, ROLE_DCS) && host->etcd == NULL)
            LIST_ADD(facts->arena, texts,
                     arena_printf(facts->arena, "the DCS on %s: it is not etcd", node->name));
    }
    return texts;
}

const struct audit_rule site_rules[] = {
    {.id = "proxy-routes",
     .when = "The running HAProxy would lead no client to a member that can be promoted.",
     .source = FACT_HOST,
     .severity = AUDIT_ERROR,
     .takeover = TAKEOVER_FAILS,
     .why = "A failover can promote this member at any time.",
     .fix = "Give it an enabled server that HAProxy can reach and check, and reload HAProxy.",
     .check = proxy_routes,
     .applies = has_proxy},
    {.id = "proxy-files",
     .when = "HAProxy's files show what proxy-routes could not check.",
     .source = FACT_HOST,
     .risk = RISK_OUTAGE,
     .why = "A failover can promote this member at any time.",
     .fix =
         "Give it an enabled server and reload HAProxy. The scenario each-member tries the route.",
     .check = proxy_files,
     .applies = has_proxy},
    {.id = "zone-loss",
     .when = "The loss of a zone would leave no DCS majority, proxy, successor or standby for a "
             "commit; not checked without a zone.",
     .source = FACT_MEMBERS,
     .risk = RISK_PROMISE,
     .why = "Writes stop until that zone is back.",
     .fix = "Spread the members, the DCS and the proxies over three zones, and give each node its "
            "`zone` in the topology.",
     .check = zone_loss},
    {0},
};
