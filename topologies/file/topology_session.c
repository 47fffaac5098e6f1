/* SPDX-License-Identifier: MIT */
/* The topology as an agent gets it (session.open). */
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/rpc/rpc.h"
#include "topologies/archive/archiver.h"
#include "topologies/ha/ha.h"
#include "topologies/topology.h"

static json_t *text_or_null(const char *text)
{
    return text != NULL ? json_string(text) : json_null();
}

static json_t *node_json(const struct topology_node *node)
{
    json_t *volumes = json_object();

    for (size_t i = 0; i < node->volume_count; i++)
        json_object_set_new(volumes, node->volumes[i].name, json_string(node->volumes[i].path));
    return json_pack("{s:s, s:s, s:b, s:o, s:o}", "name", node->name, "address", node->address,
                     "serves_database", (node->roles & ROLE_DATABASE) != 0, "cgroup",
                     text_or_null(node->cgroup), "volumes", volumes);
}

static json_t *peers_json(const struct topology *topology)
{
    json_t *peers = json_array();

    for (size_t i = 0; i < topology->node_count; i++) {
        const struct topology_node *node = &topology->nodes[i];

        json_array_append_new(peers,
                              json_pack("{s:s, s:s, s:s*, s:b}", "name", node->name, "address",
                                        node->address, "application_name", node->application_name,
                                        "dcs", (node->roles & ROLE_DCS) != 0));
    }
    return peers;
}

static json_t *api_json(const struct topology_api *api, const struct topology_node *node)
{
    bool has_key = node->api.key != NULL;

    if (api->port == 0)
        return NULL;
    return json_pack("{s:I, s:b, s:s*, s:s*, s:s*, s:s*, s:s*}", "port", (json_int_t) api->port,
                     "tls", api->tls, "ca", node->api.ca != NULL ? node->api.ca : api->ca,
                     "certificate", has_key ? node->api.certificate : api->certificate, "key",
                     has_key ? node->api.key : api->key, "user", api->user, "password_file",
                     api->password_file);
}

static json_t *ha_json(const struct topology *topology, const struct topology_node *node)
{
    const struct ha_driver *driver = ha_of(topology, false);

    return json_pack("{s:b, s:s*, s:o*, s:o, s:I}", "may_restart", ha_may(driver, HA_STOP_SERVER),
                     "process", driver->process, "api", api_json(&topology->ha.api, node), "dcs",
                     json_from_argv(topology->ha.dcs), "dcs_port",
                     (json_int_t) topology->ha.dcs_port);
}

static json_t *credential_json(const struct topology_credential *credential)
{
    return json_pack("{s:s, s:o, s:s}", "user", credential->user, "password_file",
                     text_or_null(credential->password_file), "database",
                     credential->database != NULL ? credential->database : "postgres");
}

static json_t *replication_json(const struct topology *topology)
{
    if (topology->database.replication_user == NULL)
        return json_null();
    return json_pack("{s:s, s:o}", "user", topology->database.replication_user, "password_file",
                     text_or_null(topology->database.replication_password_file));
}

static json_t *database_json(const struct topology *topology)
{
    if (topology->database.data == NULL)
        return json_null();
    return json_pack(
        "{s:I, s:I, s:s, s:s, s:o, s:o, s:o, s:o, s:o, s:o}", "version",
        (json_int_t) topology->database.version, "port", (json_int_t) topology->database.port,
        "data", topology->database.data, "bin", topology->database.bin, "start",
        json_from_argv(topology->database.start), "stop", json_from_argv(topology->database.stop),
        "superuser", credential_json(&topology->database.superuser), "workload",
        credential_json(&topology->database.workload), "replication", replication_json(topology),
        "ssl_root", text_or_null(topology->database.ssl_root));
}

/* Only the power agent is told how to take nodes away. */
static json_t *power_json(const struct topology *topology, const struct topology_node *node)
{
    if ((node->roles & ROLE_POWER) == 0 || topology->power.off == NULL)
        return json_null();
    return json_pack("{s:o, s:o, s:o}", "off", json_from_argv(topology->power.off), "cut",
                     json_from_argv(topology->power.cut), "on", json_from_argv(topology->power.on));
}

static json_t *endpoint_json(const struct topology *topology)
{
    json_t *hosts = json_array();

    for (size_t i = 0; i < topology->endpoint.count; i++)
        json_array_append_new(hosts, json_string(topology->endpoint.hosts[i]->name));
    return json_pack("{s:o, s:b, s:s*, s:I}", "hosts", hosts, "managed", topology->endpoint.managed,
                     "address", topology->endpoint.address, "port",
                     (json_int_t) topology->endpoint.port);
}

/* Where in a repository its parts are is the archiver's way. */
static json_t *archive_json(const struct topology *topology)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archiver *archiver =
        topology->archive.tool != NULL ? archiver_find(topology->archive.tool) : NULL;
    const struct archive_use use = archiver_use(topology);

    if (archiver == NULL)
        return json_null();
    return json_pack(
        "{s:s, s:s, s:o, s:s, s:s, s:o, s:o*, s:s, s:b, s:b}", "tool", archiver->name, "config",
        archiver_store_config(&use), "files", text_or_null(topology->archive.files), "wal",
        archiver_text(arena, archiver->wal_folder, &use), "backups",
        archiver_text(arena, archiver->backup_folder, &use), "back_up",
        archiver_argv(archiver->backup, &use), "show",
        archiver->show != NULL ? archiver_argv(archiver->show, &use) : NULL, "push",
        archiver_command(arena, archiver->archive_command, &use), "stages_tablespaces",
        archiver->stages_tablespaces, "ignores_pgoptions", archiver->ignores_pgoptions);
}

static json_t *url_json(const struct topology *topology)
{
    if (topology->url == NULL)
        return NULL;
    json_t *members = json_array();
    EACH (member, topology->url->members)
        json_array_append_new(members, json_string(member->name));
    return json_pack("{s:I, s:o}", "version", (json_int_t) topology->database.version, "members",
                     members);
}

json_t *topology_session(const struct topology *topology, const struct topology_node *node,
                         const char *run, int64_t lease_ms)
{
    return json_pack("{s:i, s:s, s:I, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:{s:s*, s:s*}, s:o*}",
                     "protocol", RPC_PROTOCOL, "run", run, "lease_ms", (json_int_t) lease_ms,
                     "node", node_json(node), "peers", peers_json(topology), "database",
                     database_json(topology), "power", power_json(topology, node), "endpoint",
                     endpoint_json(topology), "archive", archive_json(topology), "ha",
                     ha_json(topology, node), "logs", "postgresql", topology->logs.postgresql,
                     "patroni", topology->logs.patroni, "url", url_json(topology));
}
