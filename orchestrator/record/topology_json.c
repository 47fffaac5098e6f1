/* SPDX-License-Identifier: MIT */
#include "orchestrator/record/topology_json.h"

#include <stdlib.h>

#include "lib/base/owned.h"
#include "orchestrator/record/events.h"

static json_t *nodes_json(const struct topology *topology)
{
    json_t *nodes = json_array();

    for (size_t i = 0; i < topology->node_count; i++) {
        const struct topology_node *node = &topology->nodes[i];

        json_array_append_new(nodes, json_pack("{s:s, s:s, s:s, s:s*, s:o}", "name", node->name,
                                               "address", node->address, "zone", node->zone,
                                               "application_name", node->application_name, "roles",
                                               topology_role_names(node->roles)));
    }
    return nodes;
}

static json_t *endpoint_json(const struct topology *topology)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct texts hosts = {0};
    struct pg_host host = {.host = topology->endpoint.address,
                           .port = (int) topology->endpoint.port};

    for (size_t i = 0; i < topology->endpoint.count; i++)
        LIST_ADD(arena, hosts, topology->endpoint.hosts[i]->name);
    if (topology->url != NULL && topology->url->url.count == 1)
        host = topology->url->url.items[0];
    return JSON_OF(run_endpoint, .hosts = hosts, .managed = topology->endpoint.managed,
                   .address = host.host, .port = {host.port, host.host != NULL});
}

/* Checks ask what Ordeal did itself under the manager, never for the manager's name. */
static json_t *ha_json(const struct topology *topology, const struct ha_driver *driver)
{
    return JSON_OF(run_ha, .manager = topology->ha.manager, .fence = topology->ha.fence,
                   .allow_loss = topology->ha.allow_loss, .detect_ms = topology->ha.detect_ms,
                   .ordeal_repoints = ha_may(driver, HA_REPOINT), .uses_dcs = driver->uses_dcs);
}

static json_t *connection_json(const struct topology_url *url)
{
    return url == NULL ? NULL
                       : json_pack("{s:s, s:o, s:o*}", "server", url->url.text, "members",
                                   topology_member_labels(url), "moves_disk",
                                   url->moves_disk ? json_true() : NULL);
}

static json_t *load_json(const struct topology *topology)
{
    const struct yaml_node *programs = topology->load.programs;

    if (!topology->load.stated)
        return NULL;
    json_t *names = json_array();
    for (size_t i = 0; programs != NULL && i < programs->count; i++)
        if (yaml_get(programs->items[i], "name") != NULL)
            json_array_append_new(names, json_string(yaml_get(programs->items[i], "name")->text));
    return json_pack("{s:I, s:b, s:o}", "wal_bytes_per_second",
                     (json_int_t) topology->load.wal_rate, "running", topology->load.running,
                     "programs", names);
}

static json_t *service_json(const struct service_promise *service)
{
    if (service->stated == NULL)
        return NULL;
    return JSON_OF(run_service_promise, .rate_percent = service->rate_percent,
                   .p99_ms = {service->p99_ms, service->p99_ms > 0},
                   .within_ms = service->within_ms);
}

static json_t *stated_ms(int64_t ms)
{
    return ms > 0 ? json_integer(ms) : NULL;
}

/* A promise that says nothing about consumers is described as in earlier releases. */
static json_t *promise_json(const struct topology *topology)
{
    const struct consumer_promise *more = &topology->consumers;

    return json_pack("{s:s, s:I, s:s*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*}",
                     "durability", topology->promise.durability, "failover_ms",
                     (json_int_t) topology->promise.failover_ms, "slots", more->slots,
                     "allow_phantoms", more->slots != NULL ? json_boolean(more->phantoms) : NULL,
                     "stream_delay_ms", stated_ms(more->stream_delay_ms), "staleness_ms",
                     more->has_staleness ? json_integer(more->staleness_ms) : NULL, "load",
                     load_json(topology), "service", service_json(&topology->service),
                     "logins_per_second",
                     topology->service.logins > 0 ? json_real(topology->service.logins) : NULL,
                     "archive_outage_ms", stated_ms(topology->service.archive_outage_ms),
                     "recovery_ms", stated_ms(topology->service.recovery_ms));
}

json_t *topology_json(const struct topology *topology, const struct ha_driver *driver)
{
    OWNED_MEMORY char *path = realpath(topology->file, NULL);

    return json_pack("{s:s, s:s, s:s, s:{s:I}, s:o, s:o, s:o, s:o, s:o*}", "name", topology->name,
                     "kind", topology->kind, "file", path != NULL ? path : topology->file,
                     "database", "version", (json_int_t) topology->database.version, "promise",
                     promise_json(topology), "ha", ha_json(topology, driver), "endpoint",
                     endpoint_json(topology), "nodes", nodes_json(topology), "connection",
                     connection_json(topology->url));
}
