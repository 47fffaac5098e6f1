/* SPDX-License-Identifier: MIT */
#include "agents/core/session.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "agents/core/fault_cluster.h"
#include "faults/allow_list.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/owner.h"
#include "lib/pg/pg_version.h"
#include "lib/protocol/protocol.h"
#include "lib/rpc/rpc.h"

enum { RUN_LENGTH_MAX = 64, PEERS_MAX = 256 };

enum status session_check_protocol(int64_t protocol, struct error *err)
{
    if (protocol == RPC_PROTOCOL)
        return STATUS_OK;
    error_set(err, STATUS_PROTOCOL,
              "the orchestrator uses protocol version %lld, but this agent uses version %d",
              (long long) protocol, RPC_PROTOCOL);
    error_hint(err, "Install the same version of ordeal and ordeald.");
    return STATUS_PROTOCOL;
}

static enum status check_run(const char *run, struct error *err)
{
    size_t length = strlen(run);
    bool fine =
        length > 0 && length <= RUN_LENGTH_MAX && run[0] != '.' && run[0] != '-' &&
        strspn(run, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") == length;

    if (!fine)
        return error_set(err, STATUS_INVALID,
                         "invalid run name '%s': use 1 to %d letters, digits, '.', '_' and '-'",
                         run, RUN_LENGTH_MAX);
    return STATUS_OK;
}

/* A command may be absent, but not empty. */
static enum status read_command(struct texts words, const char *what, const char *const **ret_argv,
                                struct error *err)
{
    if (words.items != NULL && words.count == 0)
        return error_set(err, STATUS_INVALID, "session.open: %s is empty", what);
    *ret_argv = words.items;
    return STATUS_OK;
}

static enum status read_peers(struct session *session, const struct session_open_request *request,
                              struct error *err)
{
    struct fault_peer *list = arena_array(session->arena, request->peers.count, sizeof *list);

    if (request->peers.count == 0 || request->peers.count > PEERS_MAX)
        return error_set(err, STATUS_INVALID, "session.open: peers is not a list of 1 to %d nodes",
                         PEERS_MAX);
    session->peers = list;
    EACH (peer, request->peers)
        list[session->peer_count++] = (struct fault_peer){
            .name = peer->name,
            .address = peer->address,
            .application_name =
                peer->application_name != NULL ? peer->application_name : peer->name,
            .dcs = peer->dcs,
            .lacks_database = peer->lacks_database};
    if (session_peer(session, session->node) == NULL)
        return error_set(err, STATUS_INVALID, "session.open: node '%s' is not among the peers",
                         session->node);
    return STATUS_OK;
}

static enum status read_endpoint(struct session *session, const struct opened_endpoint *endpoint,
                                 struct error *err)
{
    struct fault_peer *list = arena_array(session->arena, endpoint->hosts.count, sizeof *list);

    EACH (host, endpoint->hosts) {
        const struct fault_peer *peer = session_peer(session, *host);

        if (peer == NULL)
            return error_set(err, STATUS_INVALID,
                             "session.open: endpoint host '%s' is not among the peers", *host);
        list[session->endpoint_count++] = *peer;
    }
    session->endpoint = list;
    session->endpoint_managed = endpoint->managed;
    session->endpoint_address = endpoint->address;
    session->endpoint_port = (int) endpoint->port.value;
    return STATUS_OK;
}

static enum status check_database(const struct session_database *database, struct error *err)
{
    if (database->version < 10 || database->version > PG_NEWEST_VALID)
        return error_set(err, STATUS_INVALID, "session.open: invalid database.version %d",
                         database->version);
    if (database->port < 1 || database->port > UINT16_MAX)
        return error_set(err, STATUS_INVALID, "session.open: invalid database.port %d",
                         database->port);
    if (database->data[0] != '/' || database->bin[0] != '/')
        return error_set(err, STATUS_INVALID,
                         "session.open: database.data and database.bin must be absolute paths");
    return STATUS_OK;
}

static enum status read_database(struct session *session,
                                 const struct session_open_request *request, struct error *err)
{
    const struct opened_database *given = request->database;
    const struct opened_login *replication = given->replication;

    session->database = (struct session_database){
        .version = (int) given->version,
        .port = (int) given->port,
        .data = given->data,
        .container_data = request->node.serves_database ? given->container_data : NULL,
        .bin = given->bin,
        .owner = owner_of(session->arena, given->data),
        .superuser = given->superuser.user,
        .superuser_password_file = given->superuser.password_file,
        .superuser_database = given->superuser.database,
        .workload = given->workload.user,
        .workload_password_file = given->workload.password_file,
        .workload_database = given->workload.database,
        .replication = replication != NULL ? replication->user : NULL,
        .replication_password_file = replication != NULL ? replication->password_file : NULL,
        .ssl_root = given->ssl_root};
    if (session->database.container_data != NULL)
        session->database.owner = owner_in_container(session->arena, given->data);
    session->has_database = true;
    session->is_database = request->node.serves_database;
    TRY(check_database(&session->database, err));
    TRY(read_command(given->start, "database.start", &session->database.start, err));
    return read_command(given->stop, "database.stop", &session->database.stop, err);
}

static enum status read_url(struct session *session, const struct opened_url *given,
                            struct error *err)
{
    const struct pg_url *url = pg_url_inherited();

    if (url == NULL)
        return error_set(err, STATUS_INVALID, "session.open: this agent has no connection string");
    session->url = url;
    session->members = given->members;
    session->has_database = true;
    session->database = (struct session_database){.version = (int) given->version,
                                                  .port = url->items[0].port,
                                                  .bin = "",
                                                  .superuser = url->user,
                                                  .superuser_database = url->database,
                                                  .workload = url->user,
                                                  .workload_database = url->database};
    return STATUS_OK;
}

static enum status read_power(struct session *session, const struct opened_power *power,
                              struct error *err)
{
    TRY(read_command(power->off, "power.off", &session->power_off, err));
    TRY(read_command(power->cut, "power.cut", &session->power_cut, err));
    return read_command(power->on, "power.on", &session->power_on, err);
}

static enum status read_session(struct session *session, struct values params, struct error *err)
{
    const void *read = NULL;

    TRY(protocol_read_request(session->arena, &protocol_methods[METHOD_session_open], params.json,
                              &read, err));
    const struct session_open_request *request = read;
    TRY(session_check_protocol(request->protocol, err));
    if (request->lease_ms < LEASE_MIN_MS || request->lease_ms > LEASE_MAX_MS)
        return error_set(err, STATUS_INVALID,
                         "session.open: lease_ms %lld is not between %d and %d",
                         (long long) request->lease_ms, LEASE_MIN_MS, LEASE_MAX_MS);
    TRY(check_run(request->run, err));
    session->run = request->run;
    session->lease_ms = request->lease_ms;
    session->production = request->production;
    session->node = request->node.name;
    session->address = request->node.address;
    session->volumes = request->node.volumes.json;
    session->archive = values_in(params, "archive").json;
    session->ha_json = values_in(params, "ha").json;
    TRY(read_peers(session, request, err));
    TRY(read_endpoint(session, &request->endpoint, err));
    if (request->database != NULL)
        TRY(read_database(session, request, err));
    if (request->url != NULL)
        TRY(read_url(session, request->url, err));
    session->database.cgroup = request->node.cgroup;
    if (request->power != NULL)
        TRY(read_power(session, request->power, err));
    if (request->logs.json != NULL)
        TRY(json_read(request->logs.json, "session.open: logs", err, "{s?s, s?s !}", "postgresql",
                      &session->postgresql_log, "patroni", &session->patroni_log));
    return fault_ha_read(session->arena, session->ha_json, &session->ha, err);
}

static enum status make_folder(const char *path, struct error *err)
{
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return error_system(err, "could not create directory %s", path);
    return STATUS_OK;
}

enum status session_new(const char *state_folder, const json_t *params,
                        struct session **ret_session, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct session *session = arena_alloc(arena, sizeof *session);
    json_t *copy = json_own(arena, json_deep_copy(params));
    json_t *entries = json_own(arena, json_array());

    session->arena = arena;
    TRY(read_session(session, (struct values){copy}, err));
    allow_list_add(entries, "session.open", copy);
    session->entries = entries;
    session->spool = arena_printf(arena, "%s/runs/%s", state_folder, session->run);
    TRY(make_folder(arena_printf(arena, "%s/runs", state_folder), err));
    TRY(make_folder(session->spool, err));
    arena = NULL; /* the session has it */
    *ret_session = session;
    return STATUS_OK;
}

void session_free(struct session *session)
{
    if (session != NULL)
        arena_free(session->arena);
}
