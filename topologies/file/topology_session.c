/* SPDX-License-Identifier: MIT */
/* The topology as an agent gets it (session.open). */
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/rpc/rpc.h"
#include "topologies/archive/archiver.h"
#include "topologies/ha/ha.h"
#include "topologies/node_mark.h"
#include "topologies/topology.h"

static struct opened_node describe_node(struct arena *arena, const struct topology_node *node)
{
    json_t *volumes = json_own(arena, json_object());

    for (size_t i = 0; i < node->volume_count; i++)
        json_object_set_new(volumes, node->volumes[i].name, json_string(node->volumes[i].path));
    return (struct opened_node){.name = node->name,
                                .address = node->address,
                                .serves_database = (node->roles & ROLE_DATABASE) != 0,
                                .cgroup = node->cgroup,
                                .volumes = {volumes}};
}

static const struct opened_api *describe_api(struct arena *arena, const struct topology_api *api,
                                             const struct topology_node *node)
{
    struct opened_api *opened = arena_alloc(arena, sizeof *opened);
    bool has_key = node->api.key != NULL;

    if (api->port == 0)
        return NULL;
    *opened = (struct opened_api){.port = api->port,
                                  .tls = api->tls,
                                  .ca = node->api.ca != NULL ? node->api.ca : api->ca,
                                  .certificate = has_key ? node->api.certificate : api->certificate,
                                  .key = has_key ? node->api.key : api->key,
                                  .user = api->user,
                                  .password_file = api->password_file};
    return opened;
}

static struct opened_ha describe_ha(struct arena *arena, const struct topology *topology,
                                    const struct topology_node *node)
{
    const struct ha_driver *driver = ha_of(topology, false);

    return (struct opened_ha){.may_restart = ha_may(driver, HA_STOP_SERVER),
                              .process = driver->process,
                              .api = describe_api(arena, &topology->ha.api, node),
                              .dcs = texts_of_argv(topology->ha.dcs),
                              .dcs_port = KNOWN(topology->ha.dcs_port)};
}

static struct opened_login describe_login(const struct topology_credential *login)
{
    return (struct opened_login){.user = login->user,
                                 .password_file = login->password_file,
                                 .database =
                                     login->database != NULL ? login->database : "postgres"};
}

static struct opened_database describe_database(struct arena *arena,
                                                const struct topology *topology)
{
    struct opened_login *replication = arena_alloc(arena, sizeof *replication);

    replication->user = topology->database.replication_user;
    replication->password_file = topology->database.replication_password_file;
    return (struct opened_database){.version = topology->database.version,
                                    .port = topology->database.port,
                                    .data = topology->database.data,
                                    .container_data = topology->database.container_data,
                                    .bin = topology->database.bin,
                                    .start = texts_of_argv(topology->database.start),
                                    .stop = texts_of_argv(topology->database.stop),
                                    .ssl_root = topology->database.ssl_root,
                                    .superuser = describe_login(&topology->database.superuser),
                                    .workload = describe_login(&topology->database.workload),
                                    .replication = replication->user != NULL ? replication : NULL};
}

static struct opened_endpoint describe_endpoint(struct arena *arena,
                                                const struct topology *topology)
{
    struct opened_endpoint endpoint = {.managed = topology->endpoint.managed,
                                       .address = topology->endpoint.address,
                                       .port = KNOWN(topology->endpoint.port)};

    for (size_t i = 0; i < topology->endpoint.count; i++)
        LIST_ADD(arena, endpoint.hosts, topology->endpoint.hosts[i]->name);
    return endpoint;
}

/* The archiver determines the layout of the repository. */
static const struct opened_archive *describe_archive(struct arena *arena,
                                                     const struct topology *topology)
{
    struct opened_archive *opened = arena_alloc(arena, sizeof *opened);
    const struct archive_use use = archiver_use(topology);
    const struct archiver *archiver = use.archiver;

    if (archiver == NULL || topology->archive.list_only)
        return NULL;
    *opened = (struct opened_archive){
        .tool = archiver->name,
        .config = archiver_store_config(&use),
        .files = topology->archive.files,
        .wal = archiver_text(arena, archiver->wal_folder, &use),
        .backups = archiver_text(arena, archiver->backup_folder, &use),
        .back_up = texts_of_json(arena, archiver_argv(archiver->backup, &use)),
        .push = archiver_command(arena, archiver->archive_command, &use),
        .stages_tablespaces = archiver->stages_tablespaces,
        .ignores_pgoptions = archiver->ignores_pgoptions};
    if (archiver->show != NULL)
        opened->show = texts_of_json(arena, archiver_argv(archiver->show, &use));
    return opened;
}

static const struct opened_url *describe_url(struct arena *arena, const struct topology *topology)
{
    struct opened_url *opened = arena_alloc(arena, sizeof *opened);

    if (topology->url == NULL)
        return NULL;
    opened->version = topology->database.version;
    EACH (member, topology->url->members)
        LIST_ADD(arena, opened->members, member->name);
    return opened;
}

json_t *topology_session(const struct topology *topology, const struct topology_node *node,
                         const char *run, int64_t lease_ms)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *logs = json_pack("{s:s*, s:s*}", "postgresql", topology->logs.postgresql,
                                        "patroni", topology->logs.patroni);
    const struct topology *local = topology_on(arena, topology, node->name);
    const struct opened_database database = describe_database(arena, local);
    const struct opened_ha ha = describe_ha(arena, topology, node);
    const struct opened_power power = {.off = texts_of_argv(topology->power.off),
                                       .cut = texts_of_argv(topology->power.cut),
                                       .on = texts_of_argv(topology->power.on)};
    struct session_open_request request = {
        .protocol = RPC_PROTOCOL,
        .run = run,
        .lease_ms = lease_ms,
        .node = describe_node(arena, node),
        .database = database.data != NULL ? &database : NULL,
        .url = describe_url(arena, topology),
        /* only the power agent gets the commands that switch nodes off */
        .power = (node->roles & ROLE_POWER) != 0 && topology->power.off != NULL ? &power : NULL,
        .endpoint = describe_endpoint(arena, topology),
        .archive = describe_archive(arena, local),
        .ha = &ha,
        .logs = {logs}};

    for (size_t i = 0; i < topology->node_count; i++) {
        const struct topology_node *peer = &topology->nodes[i];

        LIST_ADD(arena, request.peers, .name = peer->name, .address = peer->address,
                 .application_name = peer->application_name, .dcs = (peer->roles & ROLE_DCS) != 0,
                 .lacks_database = (peer->roles & ROLE_DATABASE) == 0);
    }
    return JSON_FROM(session_open_request, &request);
}
