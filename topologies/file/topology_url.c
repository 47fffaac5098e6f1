/* SPDX-License-Identifier: MIT */
/* A topology of a connection string: from the section `connection`, or from the command line. */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/schema/schema.h"
#include "topologies/file/topology_reading.h"

enum { MEMBERS_MAX = 16 };

enum status topology_set_url(struct arena *arena, struct topology *topology, const char *text,
                             struct error *err)
{
    static const struct topology_node node = {.name = TOPOLOGY_URL_NODE,
                                              .application_name = TOPOLOGY_URL_NODE,
                                              .address = "127.0.0.1",
                                              .zone = "unknown",
                                              .roles = ROLE_DATABASE | ROLE_CLIENT};
    static const struct topology_node *hosts[] = {&node};
    struct topology_url *url = arena_alloc(arena, sizeof *url);

    TRY(pg_url_parse(arena, text, &url->url, err));
    *topology = (struct topology){.file = topology->file,
                                  .name = url->url.text,
                                  .kind = "external",
                                  .promise.durability = "no-loss",
                                  .control.via = "direct",
                                  .endpoint = {.count = 1, .hosts = hosts},
                                  .url = url,
                                  .node_count = 1,
                                  .nodes = &node};
    topology_read_ha(&(struct loading){.topology = topology}, NULL);
    return STATUS_OK;
}

enum status topology_add_member(struct arena *arena, struct topology_url *url, const char *text,
                                struct error *err)
{
    struct pg_host member;

    if (!pg_host_parse(arena, text, url->url.items[0].port, &member))
        return error_set(err, STATUS_INVALID, "a member must be HOST or HOST:PORT");
    if (url->members.count == MEMBERS_MAX)
        return error_set(err, STATUS_INVALID, "there are more than %d members", MEMBERS_MAX);
    if (url->url.items[0].address != NULL)
        return error_set(err, STATUS_INVALID,
                         "with hostaddr, libpq would reach the same server for each member");
    EACH (other, url->members)
        if (strcmp(other->name, member.name) == 0)
            return error_set(err, STATUS_INVALID, "member %s is given twice", member.name);
    *LIST_ADD(arena, url->members) = member;
    return STATUS_OK;
}

json_t *topology_member_labels(const struct topology_url *url)
{
    OWNED_ARENA struct arena *arena = arena_new();
    json_t *labels = json_array();

    for (size_t i = 0; i < url->members.count; i++)
        json_array_append_new(labels,
                              json_string(pg_host_label(arena, url->members.items[i].name, i)));
    return labels;
}

struct section {
    const char *url;
    const char *const *password_command, *const *members;
    int64_t max_connections;
    bool moves_disk;
};

const struct yaml_field topology_connection_fields[] = {
    {.name = "url",
     .type = YAML_TEXT,
     .offset = offsetof(struct section, url),
     .required = true,
     .help = "as --url"},
    {.name = "password-command",
     .type = YAML_COMMAND,
     .offset = offsetof(struct section, password_command),
     .help = "as --password-command"},
    {.name = "members",
     .type = YAML_TEXTS,
     .offset = offsetof(struct section, members),
     .help = "as --member"},
    {.name = "max-connections",
     .type = YAML_INTEGER,
     .offset = offsetof(struct section, max_connections),
     .minimum = 1,
     .maximum = 1000000,
     .help = "as --max-connections"},
    {.name = "moves-disk",
     .type = YAML_BOOLEAN,
     .offset = offsetof(struct section, moves_disk),
     .help = "as --moves-disk"},
    {.type = YAML_END},
};

void topology_read_connection(struct loading *loading, const struct yaml_node *root)
{
    static const char *const of_agents[] = {"boot-time", "ha",    "control", "ssh",  "database",
                                            "endpoint",  "power", "archive", "logs", "nodes"};
    const struct yaml_node *at = yaml_get(root, "connection");
    struct section section = {0};
    struct error error = {0};

    for (size_t i = 0; i < countof(of_agents); i++)
        if (yaml_get(root, of_agents[i]) != NULL)
            yaml_complain(loading->errors, yaml_get(root, of_agents[i]),
                          "%s is for clusters with agents, and cannot be combined with connection",
                          of_agents[i]);
    yaml_read(at, topology_connection_fields, &section, loading->errors);
    if (section.url == NULL)
        return;
    if (topology_set_url(loading->arena, loading->topology, section.url, &error) != STATUS_OK) {
        yaml_complain(loading->errors, yaml_get(at, "url"), "%s", error.message);
        return;
    }
    struct topology_url *url = loading->topology->url;
    url->password_command = section.password_command;
    url->max_connections = section.max_connections;
    url->moves_disk = section.moves_disk;
    for (const char *const *text = section.members; text != NULL && *text != NULL; text++)
        if (topology_add_member(loading->arena, url, *text, &error) != STATUS_OK)
            yaml_complain(loading->errors, yaml_get(at, "members"), "%s", error.message);
}
