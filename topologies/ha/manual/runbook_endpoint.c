/* SPDX-License-Identifier: MIT */
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "topologies/ha/manual/runbook.h"

enum { ROUTE_TIMEOUT_MS = 2000 };

static size_t count_absent_clients(const struct ha *ha)
{
    size_t count = 0;

    for (size_t i = 0; i < ha->topology->node_count; i++)
        count += (ha->topology->nodes[i].roles & ROLE_CLIENT) != 0 &&
                 !cluster_connected(ha->cluster, ha->topology->nodes[i].name);
    return count;
}

/*
 * Routes all connected client nodes at once. STATUS_NOT_FOUND means that no workload runs there, so
 * no client needs the route yet.
 */
static enum status route(struct runbook *runbook, const struct topology_node *node,
                         struct error *err)
{
    const struct topology *topology = runbook->ha->topology;
    OWNED_ARENA struct arena *arena = arena_new();
    struct cluster_request *requests = arena_array(arena, topology->node_count, sizeof *requests);
    enum status status = STATUS_OK;
    size_t count = 0;

    for (size_t i = 0; i < topology->node_count; i++)
        if ((topology->nodes[i].roles & ROLE_CLIENT) != 0 &&
            cluster_connected(runbook->ha->cluster, topology->nodes[i].name))
            requests[count++] = (struct cluster_request){
                .node = topology->nodes[i].name,
                REQUEST_OF(load_route, .run = runbook_run(runbook), .open = node != NULL,
                           .host = node != NULL ? node->name : NULL),
                .timeout_ms = ROUTE_TIMEOUT_MS};
    runbook->unrouted = count_absent_clients(runbook->ha);
    if (count > 0)
        cluster_call_all(runbook->ha->cluster, requests, count);
    for (size_t i = 0; i < count; i++) {
        json_decref(requests[i].result);
        if (requests[i].status == STATUS_OK || requests[i].status == STATUS_NOT_FOUND ||
            status != STATUS_OK)
            continue;
        status = requests[i].status;
        if (err != NULL)
            *err = requests[i].error;
        error_context(err, "endpoint on client node %s", requests[i].node);
    }
    return status;
}

void runbook_route_returned(struct runbook *runbook)
{
    size_t unrouted = runbook->unrouted;

    if (count_absent_clients(runbook->ha) < unrouted &&
        route(runbook, runbook->routed, NULL) != STATUS_OK)
        runbook->unrouted = unrouted;
}

enum status runbook_close_endpoint(struct runbook *runbook, struct error *err)
{
    if (!runbook->ha->topology->endpoint.managed)
        return STATUS_OK;
    runbook->routed = NULL;
    return route(runbook, NULL, err);
}

enum status runbook_open_endpoint(struct runbook *runbook, const struct topology_node *node,
                                  struct error *err)
{
    if (runbook->ha->topology->endpoint.managed)
        TRY(route(runbook, node, err));
    runbook->routed = node;
    runbook->opened_ns = clock_boot_ns();
    return STATUS_OK;
}
