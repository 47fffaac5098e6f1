/* SPDX-License-Identifier: MIT */
/* Follows the TCP connections from the clients or the HA manager to the daemons that they use. */
#include "lib/base/text.h"
#include "orchestrator/scenario/target.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"

enum {
    ASK_MS = 5000,
    HOPS_MAX = 3,
    END_SIZE = 320,
    OF_PRIMARY = 1000 /* what its connections weigh */
};

static const char *const proxies[] = {"haproxy", "pgbouncer", NULL};
static const char *const stores[] = {"etcd", "consul", NULL};
static const char *const relays[] = {"haproxy", "pgbouncer", "etcd", "consul", NULL};

static const char *process_of(const struct target *target)
{
    return target->process != NULL ? target->process : target->with_process;
}

static bool means(const struct target *target, const char *role, const char *const *daemons)
{
    return process_of(target) != NULL ? text_is_one_of(process_of(target), daemons)
                                      : target_has_role(target, role);
}

static bool means_dcs(const struct target *target)
{
    return means(target, "dcs", stores);
}

/* `nth` numbers the members of a quorum, and must mean the same node throughout a run. */
bool usage_matters(const struct target *target)
{
    return means(target, "proxy", proxies) || (means_dcs(target) && target->nth == 0);
}

json_t *usage_ask(struct arena *arena, struct cluster *cluster, const struct topology *topology)
{
    struct cluster_request *requests = arena_array(arena, topology->node_count, sizeof *requests);
    json_t *connections = json_own(arena, json_object());

    for (size_t i = 0; i < topology->node_count; i++)
        requests[i] = (struct cluster_request){
            .node = topology->nodes[i].name, .method = "node.connections", .timeout_ms = ASK_MS};
    cluster_call_all(cluster, requests, topology->node_count);
    for (size_t i = 0; i < topology->node_count; i++)
        json_object_set_new(connections, requests[i].node, requests[i].result);
    return connections;
}

const char *usage_process(const struct target *target, const json_t *connections,
                          const struct topology_node *node)
{
    struct values daemons = values_in((struct values){connections}, node->name);

    return process_of(target) != NULL && target_has_role(target, "dcs") && means_dcs(target) &&
                   !values_has(daemons, "etcd") && values_has(daemons, "consul")
               ? "consul"
               : process_of(target);
}

/* ---- the path: a weight for each server's end that the users' connections lead to ---- */

/* `side` is "accepted" or "opened". Empty if the daemon does not run there. */
static struct values ends_of(const struct target_scope *scope, const struct topology_node *node,
                             const char *daemon, const char *side)
{
    return values_in(values_in(values_in((struct values){scope->connections}, node->name), daemon),
                     side);
}

static bool is_primary(const struct target_scope *scope, const struct topology_node *node)
{
    return scope->state != NULL && scope->state->primary == node;
}

/* `port` 0: all of them. */
static void extend(json_t *path, struct values ends, int64_t port, int64_t factor)
{
    for (const char *end = NULL; (end = values_next_key(ends, end)) != NULL;)
        if (port == 0 || strtol(strchrnul(end, ' '), NULL, 10) == port)
            json_object_set_new(path, end,
                                json_integer(values_int((struct values){path}, end).value +
                                             factor * values_int(ends, end).value));
}

static int64_t weight_of(const json_t *path, struct values accepted)
{
    int64_t weight = 0;

    for (const char *end = NULL; (end = values_next_key(accepted, end)) != NULL;)
        weight += values_int((struct values){path}, end).value;
    return weight;
}

#define EACH_NODE(node, scope)                                                                     \
    for (const struct topology_node *node = (scope)->topology->nodes;                              \
         (node) < (scope)->topology->nodes + (scope)->topology->node_count; (node)++)

static bool is_endpoint(const struct topology *topology, const struct topology_node *node)
{
    return topology->endpoint.address != NULL && node->address != NULL &&
           strcmp(topology->endpoint.address, node->address) == 0;
}

/* They have the endpoint's port if that is PostgreSQL's. */
static void drop_direct_probes(const struct target_scope *scope, json_t *path)
{
    char end[END_SIZE];

    EACH_NODE (node, scope) {
        snprintf(end, sizeof end, "%s %" PRId64, node->address, scope->topology->database.port);
        if ((node->roles & ROLE_DATABASE) != 0 && !is_endpoint(scope->topology, node) &&
            json_object_size(path) > 1)
            json_object_del(path, end);
    }
}

static void begin_at_users(const struct target_scope *scope, bool dcs, json_t *path)
{
    const struct topology *topology = scope->topology;
    int64_t port =
        topology->endpoint.address != NULL ? topology->endpoint.port : topology->database.port;
    char endpoint[END_SIZE];

    EACH_NODE (node, scope)
        if (dcs)
            extend(path, ends_of(scope, node, "manager", "opened"), topology->ha.dcs_port,
                   is_primary(scope, node) ? OF_PRIMARY : 1);
        else if ((node->roles & ROLE_CLIENT) != 0)
            extend(path, ends_of(scope, node, "all", "opened"), port, 1);
    if (dcs || topology->endpoint.address == NULL)
        return;
    drop_direct_probes(scope, path);
    snprintf(endpoint, sizeof endpoint, "%s %" PRId64, topology->endpoint.address, port);
    if (json_object_size(path) == 0) /* no workload is running */
        json_object_set_new(path, endpoint, json_integer(1));
}

/* Behind a load balancer that is no node, any connection may be one of the users'. */
static void pass_unknown_hop(const struct target_scope *scope, const char *const *daemons,
                             json_t *path)
{
    EACH_NODE (node, scope)
        if (weight_of(path, ends_of(scope, node, "all", "accepted")) > 0)
            return;
    EACH_NODE (node, scope)
        for (const char *const *daemon = daemons; *daemon != NULL; daemon++)
            extend(path, ends_of(scope, node, *daemon, "accepted"), 0, 1);
}

/* What a DCS member opens is not on behalf of its clients. */
static void pass_relays(const struct target_scope *scope, json_t *path)
{
    EACH_NODE (node, scope)
        for (const char *const *daemon = relays; *daemon != NULL; daemon++)
            if (!((node->roles & ROLE_DCS) != 0 && text_is_one_of(*daemon, stores)) &&
                weight_of(path, ends_of(scope, node, *daemon, "accepted")) > 0)
                extend(path, ends_of(scope, node, *daemon, "opened"), 0, 1);
}

/*
 * One proxy also leads readers to the poolers of standbys, so the primary's comes first. Its Consul
 * comes last: the HA manager can use only the local one, and gives up the lead without it.
 */
static int64_t preferred(const struct target_scope *scope, const struct topology_node *node,
                         const char *daemon, int64_t weight)
{
    if (weight == 0)
        return USAGE_IDLE;
    if (is_primary(scope, node) && strcmp(daemon, "consul") == 0)
        return 1;
    return 1 +
           weight * (is_primary(scope, node) && strcmp(daemon, "pgbouncer") == 0 ? OF_PRIMARY : 1);
}

int64_t usage_of(const struct target *target, const struct target_scope *scope,
                 const struct topology_node *node)
{
    if (!usage_matters(target))
        return USAGE_UNKNOWN;
    if (!values_has((struct values){scope->connections}, node->name))
        return !means_dcs(target) && is_endpoint(scope->topology, node) ? 1 : USAGE_UNKNOWN;
    const char *process = usage_process(target, scope->connections, node);
    const char *const *daemons = means_dcs(target) ? stores : proxies;
    OWNED_JSON json_t *path = json_object();

    begin_at_users(scope, means_dcs(target), path);
    pass_unknown_hop(scope, daemons, path);
    /* a whole node is a proxy by the first hop, whichever program accepts it */
    for (int hop = 0; hop < HOPS_MAX && (process != NULL || means_dcs(target)); hop++)
        pass_relays(scope, path);
    const char *daemon = process != NULL ? process : "all";
    struct values accepted = ends_of(scope, node, daemon, "accepted");
    return !values_is_object(accepted) ? USAGE_NO_DAEMON
                                       : preferred(scope, node, daemon, weight_of(path, accepted));
}

const char *usage_lack(const struct target *target, const struct target_scope *scope,
                       const struct target_nodes *nodes)
{
    bool dcs = means_dcs(target);
    size_t all = dcs ? topology_dcs_hosts(scope->topology) : 0;
    int64_t most = USAGE_IDLE;

    for (size_t i = 0; i < nodes->count; i++)
        most = MAX(most, usage_of(target, scope, nodes->nodes[i]));
    EACH_NODE (node, scope)
        all += (node->roles & (dcs ? ROLE_DCS : ROLE_PROXY)) != 0;
    if (!usage_matters(target) || most > USAGE_UNKNOWN)
        return NULL;
    if (dcs)
        return most == USAGE_UNKNOWN || 2 * nodes->count >= all
                   ? NULL
                   : "the HA manager was not connected to it, and the DCS kept its quorum";
    if (most == USAGE_IDLE)
        return "no connection of the clients led through it";
    return nodes->count >= all || target->nodes != NULL
               ? NULL
               : "its agent did not report whether the clients use it; name the node";
}
