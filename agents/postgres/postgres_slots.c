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
    TRY(drop_if_lost(connection, name, deadline_ns, err));
    return create(connection, name, true, deadline_ns, err);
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

static enum status drop_others(PGconn *connection, struct texts keep, int64_t deadline_ns,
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
        if (texts_has(keep, name))
            continue;
        status = drop(connection, name, deadline_ns, err);
        if (status == STATUS_OK)
            json_array_append_new(dropped, json_string(name));
    }
    return status;
}

static enum status update(const struct method_call *call, json_t *dropped, json_t **ret_slots,
                          struct error *err)
{
    const struct postgres_slots_request *request = call->request;
    OWNED_PG PGconn *connection = NULL;

    TRY(postgres_connect(call->session, NULL, NULL, call->deadline_ns, &connection, err));
    EACH (name, request->ensure)
        TRY(postgres_slot_ensure(connection, *name, call->deadline_ns, err));
    EACH (name, request->unreserved)
        TRY(create(connection, *name, false, call->deadline_ns, err));
    EACH (name, request->drop)
        TRY(drop(connection, *name, call->deadline_ns, err));
    if (request->drop_others)
        TRY(drop_others(connection, request->ensure, call->deadline_ns, dropped, err));
    return postgres_query_json(
        connection,
        "SELECT coalesce(json_agg(json_build_object('name', slot_name, 'active', active,"
        " 'restart_lsn', restart_lsn::text) ORDER BY slot_name), '[]') FROM pg_replication_slots",
        call->deadline_ns, ret_slots, err);
}

enum status postgres_slots(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_JSON json_t *dropped = json_array(), *slots = NULL;

    if (update(call, dropped, &slots, err) != STATUS_OK)
        return error_context(err, "could not update the replication slots on %s",
                             call->session->node);
    *ret_result = json_pack("{s:O, s:O}", "slots", slots, "dropped", dropped);
    return STATUS_OK;
}
