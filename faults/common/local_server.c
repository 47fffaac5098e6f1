/* SPDX-License-Identifier: MIT */
#include "faults/common/local_server.h"

#include "faults/common/needs.h"
#include "faults/database.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg_processes.h"

enum { CONNECT_MS = 3000, EITHER_WAY_MS = 5000, TURN_MS = 10 };

enum status needs_local_server(const struct fault_context *context, struct error *err)
{
    TRY(needs_database(context, err));
    if (!local_server_of(context).damaged)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "no PostgreSQL superuser is configured for node %s",
              context->node);
    error_hint(err, "Name one under \"database: superuser\" of the topology.");
    return STATUS_UNSUPPORTED;
}

struct local_server local_server_of(const struct fault_context *context)
{
    const struct fault_database *database = context->database;
    const char *address = context_address(context, context->node);

    if (context->data_directory == NULL || database == NULL || address == NULL ||
        database->superuser.user == NULL)
        return (struct local_server){.damaged = true};
    return (struct local_server){.address = address,
                                 .port = database->port,
                                 .user = database->superuser.user,
                                 .password_file = database->superuser.password_file,
                                 .ssl_root = database->ssl_root};
}

enum status local_server_connect(const struct local_server *server, int64_t deadline_ns,
                                 PGconn **ret_connection, struct error *err)
{
    int64_t limit_ns = deadline_within_ms(deadline_ns, CONNECT_MS);
    struct pg_target target = {
        .host = server->address,
        .port = (int) server->port,
        .user = server->user,
        .password_file = server->password_file,
        .database = server->database,
        .ssl_root = server->ssl_root,
        .application = "ordeal-fault",
    };

    if (server->damaged || server->port == 0)
        return error_set(err, STATUS_INVALID, "record: no PostgreSQL connection parameters");
    if (target.ssl_root != NULL)
        target.sslmode = "verify-ca";
    return pg_connect(&target, limit_ns, ret_connection, err);
}

enum status local_server_open(const struct fault_context *context, PGconn **ret_connection,
                              struct error *err)
{
    const struct local_server server = local_server_of(context);

    return local_server_connect(&server, context->deadline_ns, ret_connection, err);
}

enum status local_server_json_query(PGconn *connection, const char *sql, int count,
                                    const char *const *values, int64_t deadline_ns,
                                    json_t **ret_json, struct error *err)
{
    OWNED_PG_RESULT PGresult *result = NULL;

    TRY(pg_query_params(connection, sql, count, values, deadline_ns, &result, err));
    if (PQntuples(result) != 1 || PQnfields(result) != 1)
        return error_set(err, STATUS_INTERNAL, "a query for one JSON value returned %d rows",
                         PQntuples(result));
    return json_parse_text(PQgetvalue(result, 0, 0), (size_t) PQgetlength(result, 0, 0), ret_json,
                           err);
}

bool local_server_runs(const char *data_directory)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_processes all = {0};

    return pg_postmaster(data_directory) != 0 ||
           (pg_processes_list(arena, data_directory, &all, NULL) == STATUS_OK && all.count > 0);
}

enum status local_server_either_way(
    const char *data_directory,
    enum status (*by_server)(const void *argument, int64_t deadline_ns, struct error *err),
    enum status (*on_disk)(const void *argument, int64_t deadline_ns, struct error *err),
    const void *argument, int64_t deadline_ns, struct error *err)
{
    int64_t limit_ns = deadline_within_ms(deadline_ns, EITHER_WAY_MS);

    for (;;) {
        bool running = local_server_runs(data_directory);
        enum status status =
            running ? by_server(argument, deadline_ns, err) : on_disk(argument, limit_ns, err);
        if (status == STATUS_OK && local_server_runs(data_directory) == running)
            return STATUS_OK;
        if (status == STATUS_INVALID || !wait_more(limit_ns, TURN_MS))
            return status == STATUS_OK
                       ? error_set(err, STATUS_TIMEOUT, "PostgreSQL keeps restarting")
                       : status;
    }
}

enum status local_server_observed(enum status status, const struct error *why,
                                  struct observation *ret_observation, struct error *err)
{
    if (status == STATUS_UNREACHABLE || status == STATUS_TIMEOUT || status == STATUS_DATABASE) {
        observation_set(ret_observation, EFFECT_UNKNOWN, NULL, "could not query PostgreSQL: %s",
                        why->message);
        return STATUS_OK;
    }
    if (status != STATUS_OK && err != NULL)
        *err = *why;
    return status;
}
