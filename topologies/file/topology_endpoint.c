/* SPDX-License-Identifier: MIT */
/* The section `endpoint` of a topology file: a list of database nodes, or one address. */
#include <string.h>

#include "topologies/file/topology_reading.h"

struct endpoint_section {
    const char *const *hosts;
    const char *routing, *address;
    int64_t port, check_interval_ms, fast_interval_ms, rise;
};

#define ENDPOINT(key, kind, member, ...)                                                           \
    {.name = key, .type = kind, .offset = offsetof(struct endpoint_section, member), __VA_ARGS__}

const struct yaml_field topology_endpoint_fields[] = {
    ENDPOINT("hosts", YAML_TEXTS, hosts, .help = "members, in place of an address"),
    ENDPOINT(
        "routing", YAML_CHOICE, routing, .choices = "hosts|manager",
        .help =
            "hosts (default) is like target_session_attrs=read-write; manager is for ha: manual"),
    ENDPOINT("address", YAML_TEXT, address, .help = "a proxy, a virtual IP or a DNS name"),
    ENDPOINT("port", YAML_INTEGER, port, .minimum = 1, .maximum = 65535,
             .help = "default database.port"),
    ENDPOINT("check-interval", YAML_DURATION, check_interval_ms, .minimum = 1, .maximum = 600000,
             .help =
                 "for predictions: HAProxy's downinter or inter, or the time to move a virtual IP"),
    ENDPOINT("fast-interval", YAML_DURATION, fast_interval_ms, .minimum = 1, .maximum = 600000,
             .help = "HAProxy's fastinter; default check-interval"),
    ENDPOINT("rise", YAML_INTEGER, rise, .minimum = 1, .maximum = 100,
             .help = "HAProxy's rise, or 1 for a virtual IP; default 2"),
    {.type = YAML_END},
};

static void complain_node(struct loading *loading, const struct yaml_node *at, const char *name)
{
    const char *words[NODES_MAX + 1] = {NULL};

    for (size_t i = 0; i < loading->topology->node_count; i++)
        words[i] = loading->topology->nodes[i].name;
    yaml_complain_unknown(loading->errors, at, "node", name, words);
}

static const struct topology_node *read_host(struct loading *loading, const struct yaml_node *at,
                                             const char *name)
{
    const struct topology_node *node = topology_node(loading->topology, name);

    if (loading->topology->node_count == 0)
        return NULL; /* the list of nodes was refused */
    if (node == NULL)
        complain_node(loading, at, name);
    else if ((node->roles & ROLE_DATABASE) == 0)
        yaml_complain(loading->errors, at, "endpoint host %s does not have the role database",
                      name);
    return node;
}

/* Without an endpoint section the application may use every database node. */
static void default_endpoint(struct loading *loading)
{
    struct topology *topology = loading->topology;
    const struct topology_node **hosts =
        arena_array(loading->arena, topology->node_count + 1, sizeof(struct topology_node *));

    for (size_t i = 0; i < topology->node_count; i++)
        if ((topology->nodes[i].roles & ROLE_DATABASE) != 0)
            hosts[topology->endpoint.count++] = &topology->nodes[i];
    topology->endpoint.hosts = hosts;
}

static void refuse_keys(struct loading *loading, const struct yaml_node *section,
                        const char *const *keys, const char *why)
{
    for (; *keys != NULL; keys++)
        if (yaml_get(section, *keys) != NULL)
            yaml_complain(loading->errors, yaml_get(section, *keys), "%s %s", *keys, why);
}

static void read_address(struct loading *loading, const struct yaml_node *section,
                         const struct endpoint_section *endpoint)
{
    enum { HAPROXY_RISE = 2 };
    struct topology *topology = loading->topology;

    refuse_keys(loading, section, (const char *[]){"hosts", "routing", NULL},
                "cannot be combined with address: give either a list of hosts or one address");
    if (endpoint->check_interval_ms == 0)
        refuse_keys(loading, section, (const char *[]){"fast-interval", "rise", NULL},
                    "needs the key check-interval");
    topology_want_address(loading, yaml_get(section, "address"), endpoint->address);
    default_endpoint(loading);
    topology->endpoint.address = endpoint->address;
    topology->endpoint.port = endpoint->port != 0 ? endpoint->port : topology->database.port;
    topology->endpoint.check_interval_ms = endpoint->check_interval_ms;
    topology->endpoint.fast_interval_ms =
        endpoint->fast_interval_ms != 0 ? endpoint->fast_interval_ms : endpoint->check_interval_ms;
    topology->endpoint.rise = endpoint->rise != 0 ? endpoint->rise : HAPROXY_RISE;
}

void topology_read_endpoint(struct loading *loading, const struct yaml_node *section)
{
    struct topology *topology = loading->topology;
    struct endpoint_section endpoint = {.routing = "hosts"};
    size_t count = 0;

    if (section == NULL) {
        default_endpoint(loading);
        return;
    }
    yaml_read(section, topology_endpoint_fields, &endpoint, loading->errors);
    if (endpoint.address != NULL) {
        read_address(loading, section, &endpoint);
        return;
    }
    refuse_keys(loading, section,
                (const char *[]){"port", "check-interval", "fast-interval", "rise", NULL},
                "needs the key address");
    if (section->kind == YAML_MAPPING && yaml_get(section, "hosts") == NULL)
        yaml_complain(loading->errors, section, "missing key hosts or address");
    topology->endpoint.managed = strcmp(endpoint.routing, "manager") == 0;
    while (endpoint.hosts != NULL && endpoint.hosts[count] != NULL)
        count++;
    const struct yaml_node *list = yaml_get(section, "hosts");
    if (endpoint.hosts != NULL && count == 0)
        yaml_complain(loading->errors, list, "hosts must list at least one database node");
    const struct topology_node **hosts =
        arena_array(loading->arena, count + 1, sizeof(struct topology_node *));
    for (size_t i = 0; i < count; i++)
        hosts[i] = read_host(loading, list->kind == YAML_SEQUENCE ? list->items[i] : list,
                             endpoint.hosts[i]);
    topology->endpoint.count = count;
    topology->endpoint.hosts = hosts;
}
