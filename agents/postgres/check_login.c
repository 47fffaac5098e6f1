/* SPDX-License-Identifier: MIT */
#include "agents/postgres/check_login.h"

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"

enum { LOGIN_MS = 8000 };

static enum status read_target(const json_t *json, struct pg_target *target, struct error *err)
{
    int replication = 0, pooled = 0;
    enum status status =
        json_read(json, "login", err, "{s:s, s:i, s:s, s?s, s?s, s?s, s?b, s?b !}", "host",
                  &target->host, "port", &target->port, "user", &target->user, "password_file",
                  &target->password_file, "database", &target->database, "ssl_root",
                  &target->ssl_root, "replication", &replication, "pooled", &pooled);

    target->sslmode = target->ssl_root != NULL ? "verify-ca" : NULL;
    target->application = "ordeal-check-login";
    target->replication = replication;
    target->pooled = pooled;
    return status;
}

/* A pooler may accept a client before it has logged in to the server. */
static enum status log_in(const struct pg_target *target, int64_t deadline_ns, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    enum status status = pg_connect(target, deadline_ns, &connection, err);

    if (status != STATUS_OK || !target->pooled ||
        pg_query(connection, "SELECT 1", deadline_ns, NULL, err) == STATUS_OK)
        return status;
    return error_context(err, "could not run a query through %s port %d as %s", target->host,
                         target->port, target->user);
}

/* `silent` has the errors of the servers that timed out, which are not waited for again. */
static json_t *result_of(struct arena *arena, const struct pg_target *target, json_t *silent)
{
    const char *server = arena_printf(arena, "%s %d", target->host, target->port);
    int64_t deadline_ns = deadline_in_ms(LOGIN_MS);
    struct error error = {0};

    if (json_object_get(silent, server) != NULL)
        return json_incref(json_object_get(silent, server));
    if (log_in(target, deadline_ns, &error) == STATUS_OK)
        return json_null();
    json_t *result = json_from_error(&error);
    if (deadline_passed(deadline_ns))
        json_object_set(silent, server, result);
    return result;
}

enum status check_logins(FILE *input, FILE *output, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *logins = json_loadf(input, 0, NULL);
    OWNED_JSON json_t *results = json_array();
    OWNED_JSON json_t *silent = json_object();

    if (!json_is_array(logins))
        return error_set(err, STATUS_USAGE, "--check-login reads a JSON array from stdin");
    for (size_t i = 0; i < json_array_size(logins); i++) {
        struct pg_target target = {0};

        TRY(read_target(json_array_get(logins, i), &target, err));
        json_array_append_new(results, result_of(arena, &target, silent));
    }
    if (json_dumpf(results, output, JSON_COMPACT) != 0 || fputc('\n', output) == EOF ||
        fflush(output) != 0)
        return error_system(err, "could not write the results");
    return STATUS_OK;
}
