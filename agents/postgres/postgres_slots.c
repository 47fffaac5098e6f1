/* SPDX-License-Identifier: MIT */
/*
 * postgres.slots: the physical slots that this server should have. A slot that nobody uses keeps
 * WAL for ever, and an old primary keeps those that it had: `drop` names such slots.
 * `drop_others` drops every physical slot that is not in `ensure`.
 */
#include <string.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/postgres/postgres_slots.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

static bool same_state(enum status status, const struct error *err, const char *sqlstate)
{
    return status == STATUS_DATABASE && strcmp(err->detail, sqlstate) == 0;
}

static enum status create(PGconn *connection, const char *name, bool reserve, int64_t deadline_ns,
                          struct error *err)
{
    const char *values[] = {name, reserve ? "true" : "false"};
    enum status status =
        pg_query_params(connection,
                        "SELECT pg_create_physical_replication_slot($1, $2) WHERE NOT EXISTS"
                        " (SELECT FROM pg_replication_slots WHERE slot_name = $1)",
                        2, values, deadline_ns, NULL, err);

    if (same_state(status, err, "42710")) /* somebody was faster */
        return STATUS_OK;
    if (status != STATUS_OK)
        return error_context(err, "could not create slot %s", name);
    return STATUS_OK;
}

/* From PostgreSQL 18 on, nobody can stream from an invalidated slot. */
static enum status drop_if_lost(PGconn *connection, const char *name, int64_t deadline_ns,
                                struct error *err)
{
    const char *values[] = {name};
    enum status status = pg_query_params(
        connection,
        "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = $1"
        " AND slot_type = 'physical' AND wal_status = 'lost' AND NOT active",
        1, values, deadline_ns, NULL, err);

    if (status == STATUS_OK || same_state(status, err, "55006") || same_state(status, err, "42704"))
        return STATUS_OK; /* or it was taken or dropped meanwhile */
    return error_context(err, "could not drop the invalidated slot %s", name);
}

/* The position is reserved at once, so that WAL is kept before the standby connects. */
enum status postgres_slot_ensure(PGconn *connection, const char *name, int64_t deadline_ns,
                                 struct error *err)
{
    enum status status = drop_if_lost(connection, name, deadline_ns, err);

    return status == STATUS_OK ? create(connection, name, true, deadline_ns, err) : status;
}

static enum status create_unreserved(PGconn *connection, const char *name, int64_t deadline_ns,
                                     struct error *err)
{
    return create(connection, name, false, deadline_ns, err);
}

/* A slot in use (55006) is free when its walsender has ended: wait for that. */
static enum status drop(PGconn *connection, const char *name, int64_t deadline_ns,
                        struct error *err)
{
    const char *values[] = {name};
    bool in_use = false;
    enum status status;

    for (;;) {
        status = pg_query_params(connection, "SELECT pg_drop_replication_slot($1)", 1, values,
                                 deadline_ns, NULL, err);
        bool over = status == STATUS_TIMEOUT && in_use; /* the deadline fell into the last try */
        if (!over && !same_state(status, err, "55006"))
            break;
        in_use = true;
        if (over || !postgres_wait_turn(deadline_ns) || deadline_passed(deadline_ns))
            return error_set(err, STATUS_TIMEOUT, "slot %s is still in use", name);
    }
    if (status != STATUS_OK && !same_state(status, err, "42704")) /* gone already */
        return error_context(err, "could not drop slot %s", name);
    return STATUS_OK;
}

static bool contains(const json_t *names, const char *name)
{
    size_t i;
    const json_t *item;

    json_array_foreach(names, i, item)
    {
        if (strcmp(json_string_value(item), name) == 0)
            return true;
    }
    return false;
}

typedef enum status slot_action(PGconn *connection, const char *name, int64_t deadline_ns,
                                struct error *err);

/* For each name in the parameter `key`. */
static enum status for_each(const struct method_call *call, PGconn *connection, const char *key,
                            slot_action *action, struct error *err)
{
    const json_t *names = json_object_get(call->params, key);
    enum status status = STATUS_OK;
    size_t i;
    const json_t *item;

    json_array_foreach(names, i, item)
    {
        if (!json_is_string(item))
            return error_set(err, STATUS_INVALID, "%s[%zu] is not a valid slot name", key, i);
    }
    json_array_foreach(names, i, item)
    {
        if (status == STATUS_OK)
            status = action(connection, json_string_value(item), call->deadline_ns, err);
    }
    return status;
}

static enum status drop_others(PGconn *connection, const json_t *keep, int64_t deadline_ns,
                               json_t *dropped, struct error *err)
{
    OWNED_PG_RESULT PGresult *result = NULL;
    enum status status =
        pg_query(connection,
                 "SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'physical'"
                 " AND NOT temporary ORDER BY slot_name",
                 deadline_ns, &result, err);

    for (int i = 0; status == STATUS_OK && i < PQntuples(result); i++) {
        const char *name = PQgetvalue(result, i, 0);
        if (contains(keep, name))
            continue;
        status = drop(connection, name, deadline_ns, err);
        if (status == STATUS_OK)
            json_array_append_new(dropped, json_string(name));
    }
    return status;
}

enum status postgres_slots(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const json_t *ensure = json_object_get(call->params, "ensure");
    OWNED_JSON json_t *dropped = json_array();
    OWNED_JSON json_t *slots = NULL;
    OWNED_PG PGconn *connection = NULL;
    enum status status =
        postgres_connect(call->session, NULL, NULL, call->deadline_ns, &connection, err);

    if (status == STATUS_OK)
        status = for_each(call, connection, "ensure", postgres_slot_ensure, err);
    if (status == STATUS_OK)
        status = for_each(call, connection, "unreserved", create_unreserved, err);
    if (status == STATUS_OK)
        status = for_each(call, connection, "drop", drop, err);
    if (status == STATUS_OK && json_flag(call->params, "drop_others", false))
        status = drop_others(connection, ensure, call->deadline_ns, dropped, err);
    if (status == STATUS_OK)
        status = postgres_query_json(
            connection,
            "SELECT coalesce(json_agg(json_build_object('name', slot_name, 'active', active,"
            " 'restart_lsn', restart_lsn::text) ORDER BY slot_name), '[]')"
            " FROM pg_replication_slots",
            call->deadline_ns, &slots, err);
    if (status != STATUS_OK)
        return error_context(err, "could not update the replication slots on %s",
                             call->session->node);
    *ret_result = json_pack("{s:O, s:O}", "slots", slots, "dropped", dropped);
    return STATUS_OK;
}
