/* SPDX-License-Identifier: MIT */
/* The section `nodes` of a topology file. */
#include <arpa/inet.h>
#include <string.h>

#include "lib/base/path.h"
#include "lib/pg/slot_name.h"
#include "topologies/file/topology_reading.h"
#include "topologies/topology_names.h"

enum { AGENT_PORT = 7432, HOST_NAME_LENGTH = 253 };

struct node_section {
    struct topology_node node;
    const char *const *roles;
    const struct yaml_node *volumes;
};

#define NODE_MEMBER(key, kind, member, ...)                                                        \
    {.name = key, .type = kind, .offset = offsetof(struct node_section, member), __VA_ARGS__}

const struct yaml_field topology_node_fields[] = {
    NODE_MEMBER("name", YAML_TEXT, node.name, .required = true, .help = "unique in the topology"),
    NODE_MEMBER("address", YAML_TEXT, node.address, .required = true,
                .help = "an IP address, or a name that resolves on the orchestrator's host"),
    NODE_MEMBER("application-name", YAML_TEXT, node.application_name,
                .help = "its name in pg_stat_replication and under Patroni; default the name"),
    NODE_MEMBER("agent-port", YAML_INTEGER, node.agent_port, .minimum = 1, .maximum = 65535,
                .help = "default 7432"),
    NODE_MEMBER("ssh", YAML_TEXT, node.ssh, .help = "[USER@]HOST[:PORT]; default the address"),
    NODE_MEMBER("zone", YAML_TEXT, node.zone, .help = "its failure domain"),
    NODE_MEMBER("cgroup", YAML_TEXT, node.cgroup,
                .help = "PostgreSQL's cgroup, if the agent does not find it"),
    NODE_MEMBER("api-ca", YAML_PATH, node.api.ca, .help = "replaces ha.ca on this node"),
    NODE_MEMBER("api-certificate", YAML_PATH, node.api.certificate,
                .help = "replaces ha.certificate on this node"),
    NODE_MEMBER("api-key", YAML_PATH, node.api.key, .help = "replaces ha.key on this node"),
    NODE_MEMBER("roles", YAML_TEXTS, roles, .schema = topology_roles_schema, .required = true,
                .help = "any of database, client, dcs, proxy, archive and power"),
    NODE_MEMBER("volumes", YAML_NODE, volumes,
                .help = "mount points for disk faults, such as { data: /var/lib/postgresql }"),
    {.type = YAML_END},
};

static void read_volumes(struct loading *loading, const struct yaml_node *mapping,
                         struct topology_node *node)
{
    if (mapping == NULL)
        return;
    if (mapping->kind != YAML_MAPPING) {
        yaml_complain(loading->errors, mapping, "volumes must be a mapping of name to path");
        return;
    }
    struct topology_volume *volumes = arena_array(loading->arena, mapping->count, sizeof *volumes);
    for (size_t i = 0; i < mapping->count; i++) {
        volumes[i].name = mapping->keys[i]->text;
        volumes[i].path =
            yaml_path(loading->errors, arena_printf(loading->arena, "volume %s", volumes[i].name),
                      mapping->items[i]);
        topology_want_name(loading, mapping->keys[i], volumes[i].name, "volume");
    }
    node->volume_count = mapping->count;
    node->volumes = volumes;
}

bool topology_is_host_name(const char *name)
{
    /* digits and dots alone are a mistyped IPv4 address */
    return topology_name_is_valid(name, HOST_NAME_LENGTH) && strstr(name, "..") == NULL &&
           name[strspn(name, "0123456789.")] != '\0';
}

void topology_want_address(struct loading *loading, const struct yaml_node *at, const char *address)
{
    unsigned char bytes[sizeof(struct in6_addr)];

    if (address == NULL || inet_pton(AF_INET, address, bytes) == 1 ||
        inet_pton(AF_INET6, address, bytes) == 1)
        return;
    if (!topology_is_host_name(address))
        yaml_complain(loading->errors, at,
                      "address %s is not an IPv4 or IPv6 address or a host name", address);
}

/* PostgreSQL cuts a longer one, and replaces other characters. */
static void want_application_name(struct loading *loading, const struct yaml_node *at,
                                  const char *name)
{
    size_t length = 0;

    while (name != NULL && name[length] >= ' ' && name[length] <= '~')
        length++;
    if (name != NULL && (length == 0 || length > TOPOLOGY_NAME_MAX || name[length] != '\0'))
        yaml_complain(loading->errors, at,
                      "application-name %s must have 1 to %d printable ASCII characters", name,
                      TOPOLOGY_NAME_MAX);
}

/* From the root of the hierarchy; systemctl shows a slash before it, and ls the mount point. */
static const char *relative_cgroup(struct arena *arena, const char *written)
{
    static const char mount[] = "/sys/fs/cgroup/";
    const char *path = path_normalized(arena, written);

    if (strncmp(path, mount, strlen(mount)) == 0)
        return path + strlen(mount);
    return path + (path[0] == '/');
}

static void check_api_files(struct loading *loading, const struct yaml_node *at,
                            const struct topology_node *node)
{
    if ((node->api.certificate == NULL) != (node->api.key == NULL))
        yaml_complain(loading->errors, at, "give both api-certificate and api-key, or neither");
    if ((node->api.ca != NULL || node->api.key != NULL) && !loading->topology->ha.api.tls)
        yaml_complain(loading->errors, at, "api-ca and api-certificate need tls: yes under ha");
}

static struct topology_node read_node(struct loading *loading, const struct yaml_node *at)
{
    struct node_section section = {.node = {.agent_port = AGENT_PORT, .zone = ""}};

    yaml_read(at, topology_node_fields, &section, loading->errors);
    topology_want_name(loading, yaml_get(at, "name"), section.node.name, "node name");
    want_application_name(loading, yaml_get(at, "application-name"), section.node.application_name);
    topology_want_name(loading, yaml_get(at, "zone"),
                       *section.node.zone != '\0' ? section.node.zone : NULL, "zone");
    topology_want_address(loading, yaml_get(at, "address"), section.node.address);
    const struct yaml_node *list = yaml_get(at, "roles");
    for (size_t i = 0; section.roles != NULL && section.roles[i] != NULL; i++)
        section.node.roles |= topology_read_role(
            loading->errors, list->kind == YAML_SEQUENCE ? list->items[i] : list, section.roles[i]);
    if (section.node.cgroup != NULL && section.node.cgroup[0] != '\0')
        section.node.cgroup = relative_cgroup(loading->arena, section.node.cgroup);
    check_api_files(loading, at, &section.node);
    read_volumes(loading, section.volumes, &section.node);
    if (section.node.name == NULL)
        section.node.name = "";
    if (section.node.address == NULL)
        section.node.address = "";
    if (section.node.ssh == NULL)
        section.node.ssh = section.node.address;
    if (section.node.application_name == NULL)
        section.node.application_name = section.node.name;
    return section.node;
}

static void refuse_twins(struct loading *loading, const struct yaml_node *list,
                         const struct topology_node *nodes, size_t index)
{
    for (size_t i = 0; i < index; i++) {
        if (strcasecmp(nodes[i].name, nodes[index].name) == 0 && *nodes[i].name != '\0')
            yaml_complain(loading->errors, list->items[index],
                          "node %s is already defined on line %d", nodes[i].name,
                          list->items[i]->line);
        else if (strcmp(slot_name_of(loading->arena, nodes[i].application_name),
                        slot_name_of(loading->arena, nodes[index].application_name)) == 0 &&
                 *nodes[i].name != '\0')
            yaml_complain(
                loading->errors, list->items[index],
                "nodes %s and %s have the same application name, or the same slot name %s",
                nodes[i].name, nodes[index].name,
                slot_name_of(loading->arena, nodes[i].application_name));
        if (strcmp(nodes[i].address, nodes[index].address) == 0 && *nodes[i].address != '\0' &&
            nodes[i].agent_port == nodes[index].agent_port)
            yaml_complain(loading->errors, list->items[index],
                          "nodes %s and %s have the same address %s and agent port", nodes[i].name,
                          nodes[index].name, nodes[i].address);
    }
}

/* A host under ha.dcs that is a node gets the role instead, so that it is counted once. */
static void adopt_dcs_hosts(struct loading *loading, struct topology_node *nodes)
{
    struct topology *topology = loading->topology;
    size_t count = topology_dcs_hosts(topology), kept = 0;
    const char **others = arena_array(loading->arena, count + 1, sizeof *others);

    for (size_t i = 0; i < count; i++) {
        size_t at = 0;

        while (at < topology->node_count && strcasecmp(nodes[at].address, topology->ha.dcs[i]) != 0)
            at++;
        if (at < topology->node_count)
            nodes[at].roles |= ROLE_DCS;
        else
            others[kept++] = topology->ha.dcs[i];
    }
    if (kept < count)
        topology->ha.dcs = kept > 0 ? others : NULL;
}

void topology_read_nodes(struct loading *loading, const struct yaml_node *list)
{
    struct topology *topology = loading->topology;

    if (list == NULL)
        return;
    if (list->kind != YAML_SEQUENCE || list->count == 0 || list->count > NODES_MAX) {
        yaml_complain(loading->errors, list, "nodes must be a list of 1 to %d nodes", NODES_MAX);
        return;
    }
    struct topology_node *nodes = arena_array(loading->arena, list->count, sizeof *nodes);
    for (size_t i = 0; i < list->count; i++) {
        nodes[i] = read_node(loading, list->items[i]);
        refuse_twins(loading, list, nodes, i);
    }
    topology->node_count = list->count;
    topology->nodes = nodes;
    adopt_dcs_hosts(loading, nodes);
}
