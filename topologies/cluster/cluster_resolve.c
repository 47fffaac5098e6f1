/* SPDX-License-Identifier: MIT */
/*
 * Host names of nodes and DCS hosts, resolved once when the cluster is opened. Connections and
 * agents get numeric addresses: a fault may cut a node off from its name server, and a firewall
 * rule takes no name. The endpoint's address stays a name, which clients resolve as they connect.
 */
#include "faults/common/tcp_probe.h"
#include "lib/os/host_lookup.h"
#include "topologies/cluster/cluster_link.h"

enum { LOOKUP_MS = 6000, PROBE_MS = 1000 }; /* the resolver tries its second server after 5 s */

static const char resolve_hint[] = "Correct the name, or give an IP address in the topology file.";

/* Of the names with several addresses; the order is that of the lookups. */
static size_t list_probes(const struct cluster *cluster, const struct host_lookup *lookups,
                          struct tcp_probe *probes)
{
    size_t count = 0;

    for (size_t i = 0; i < cluster->count; i++)
        for (size_t j = 0; lookups[i].count > 1 && j < lookups[i].count; j++)
            probes[count++] = (struct tcp_probe){.address = lookups[i].addresses[j],
                                                 .port = (int) cluster->links[i].node->agent_port};
    return count;
}

/* Moves the first address at which the agent accepts a connection to the front. */
static void prefer(struct host_lookup *lookup, const struct tcp_probe *probes)
{
    for (size_t i = 0; i < lookup->count; i++)
        if (probes[i].outcome == TCP_CONNECTED) {
            lookup->addresses[i] = lookup->addresses[0];
            lookup->addresses[0] = probes[i].address;
            return;
        }
}

static enum status prefer_answering(struct cluster *cluster, struct host_lookup *lookups,
                                    struct error *err)
{
    size_t room = 1;
    struct error ignored = {0};

    for (size_t i = 0; i < cluster->count; i++)
        room += lookups[i].count;
    struct tcp_probe *probes = arena_array(cluster->arena, room, sizeof *probes);
    size_t count = list_probes(cluster, lookups, probes);
    if (count == 0 || cluster_is_via(cluster, "ssh"))
        return STATUS_OK;
    TRY(cluster_enter_network(cluster, err));
    /* on a host without IPv6 that family cannot be probed, and the lookup's order stands */
    bool probed = tcp_probe_all(probes, count, PROBE_MS, &ignored) == STATUS_OK;
    for (size_t i = 0; probed && i < cluster->count; i++)
        if (lookups[i].count > 1) {
            prefer(&lookups[i], probes);
            probes += lookups[i].count;
        }
    return cluster_leave_network(cluster, err);
}

static void set_node(struct link *link, struct topology_node *node,
                     const struct host_lookup *lookup)
{
    if (lookup->count > 0) {
        node->address = lookup->addresses[0];
        return;
    }
    error_set(&link->unresolved, STATUS_UNREACHABLE, "could not resolve host name %s: %s",
              lookup->host, lookup->problem);
    error_hint(&link->unresolved, "%s", resolve_hint);
    link->reason = link->unresolved;
}

static const char *const *dcs_addresses(struct cluster *cluster, const struct host_lookup *lookups,
                                        size_t count)
{
    size_t room = 1, length = 0;

    for (size_t i = 0; i < count; i++)
        room += lookups[i].count;
    const char **addresses = arena_array(cluster->arena, room, sizeof *addresses);
    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < lookups[i].count; j++)
            addresses[length++] = lookups[i].addresses[j];
        if (lookups[i].count > 0)
            continue;
        error_set(&cluster->misaddressed, STATUS_UNREACHABLE,
                  "ha.dcs: could not resolve host name %s: %s", lookups[i].host,
                  lookups[i].problem);
        error_hint(&cluster->misaddressed, "%s", resolve_hint);
    }
    return addresses;
}

/*
 * Debian maps a host's own name to 127.0.1.1. With that address the other nodes would connect to
 * themselves, and a partition would cut nothing.
 */
static void refuse_loopback(struct cluster *cluster, const struct host_lookup *lookups,
                            size_t count)
{
    bool remote = false;

    for (size_t i = 0; i < cluster->count; i++)
        remote |= lookups[i].count > 0 && !host_is_loopback(lookups[i].addresses[0]);
    for (size_t i = 0; remote && i < count; i++) {
        if (lookups[i].count == 0 || host_is_numeric(lookups[i].host) ||
            !host_is_loopback(lookups[i].addresses[0]))
            continue;
        error_set(&cluster->misaddressed, STATUS_UNREACHABLE,
                  "%s: host name %s resolves to the loopback address %s, which the other nodes "
                  "cannot use",
                  i < cluster->count ? cluster->links[i].node->name : "ha.dcs", lookups[i].host,
                  lookups[i].addresses[0]);
        error_hint(&cluster->misaddressed,
                   "Correct /etc/hosts on this host, or give an IP address in the topology file.");
    }
}

enum status cluster_resolve(struct cluster *cluster, struct error *err)
{
    const struct topology *given = cluster->topology;
    struct topology_node *nodes = arena_array(cluster->arena, cluster->count + 1, sizeof *nodes);
    size_t dcs_count = 0;

    while (given->ha.dcs != NULL && given->ha.dcs[dcs_count] != NULL)
        dcs_count++;
    size_t count = cluster->count + dcs_count;
    struct host_lookup *lookups = arena_array(cluster->arena, count + 1, sizeof *lookups);
    for (size_t i = 0; i < count; i++)
        lookups[i].host =
            i < cluster->count ? given->nodes[i].address : given->ha.dcs[i - cluster->count];
    host_lookup_all(cluster->arena, lookups, count, deadline_in_ms(LOOKUP_MS));
    TRY(prefer_answering(cluster, lookups, err));
    cluster->resolved = *given;
    cluster->resolved.nodes = nodes;
    for (size_t i = 0; i < cluster->count; i++) {
        nodes[i] = given->nodes[i];
        set_node(&cluster->links[i], &nodes[i], &lookups[i]);
        cluster->links[i].resolved = &nodes[i];
    }
    if (dcs_count > 0)
        cluster->resolved.ha.dcs = dcs_addresses(cluster, lookups + cluster->count, dcs_count);
    refuse_loopback(cluster, lookups, count);
    return STATUS_OK;
}

const char *cluster_address(const struct cluster *cluster, const char *node)
{
    const struct link *link = cluster_link(cluster, node);

    return link != NULL && link->unresolved.code == STATUS_OK ? link->resolved->address : NULL;
}
