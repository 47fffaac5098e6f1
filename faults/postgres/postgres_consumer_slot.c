/* SPDX-License-Identifier: MIT */
/*
 * postgres.consumer-slot: one member's part in a logical slot that survives failovers. The check
 * change-stream injects it on every member, so that each has an undo record for its own copy.
 */
#include <signal.h>

#include "faults/common/local_server.h"
#include "faults/database.h"
#include "faults/manager.h"
#include "faults/postgres/own_slot.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"
#include "lib/pg/pg_processes.h"

enum { ID_MAX = 40, DROP_MS = 20000, DROP_POLL_MS = 100 };

PARAMS(
    DEFAULT(CHOICE, copies, "none", .choices = "none|native|manager",
            .help = "what copies the slot to the standbys: nothing, PostgreSQL or the HA manager"),
    OPTIONAL(STRING, id, .help = "the slot is named ordeal_ID; by default the fault's UID"),
    /* the agent passes a parameter of this name on to the guardian */
    FIELD(OPTIONAL, DURATION, boot_lease, "boot-lease", .minimum = 1000, .maximum = 60000,
          .help = "after a boot, keep the slot for so long, in which the lease may be renewed"));

RECORD(EMBEDDED(slot_record, slot, UNDO_PART), REQUIRED(TEXT, copies));

static enum status validate(const struct fault_params *params, struct error *err)
{
    const char *id = params->id;

    if (id == NULL)
        return STATUS_OK;
    size_t length = strspn(id, "abcdefghijklmnopqrstuvwxyz0123456789_");

    if (length == 0 || length > ID_MAX || id[length] != '\0')
        return error_set(err, STATUS_INVALID, "id must have 1 to %d of a-z, 0-9 and _", ID_MAX);
    return STATUS_OK;
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    OWNED_PG PGconn *connection = NULL;

    TRY(own_slot_supported(context, false, err));
    if (choice_is(params->copies, "native") && context->database->version < 17)
        return error_set(err, STATUS_UNSUPPORTED, "failover slots need PostgreSQL 17 or later");
    if (choice_is(params->copies, "manager") &&
        node_manager_find(context->ha.process)->prepare_permanent_slot == NULL)
        return error_set(err, STATUS_UNSUPPORTED, "the HA manager has no permanent slots");
    if (local_server_open(context, &connection, NULL) != STATUS_OK)
        return STATUS_OK;
    return own_slot_check_wal_level(context, connection, err);
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    const struct node_manager *manager = node_manager_find(context->ha.process);
    const char *name =
        own_slot_name(context->arena, params->id != NULL ? params->id : context->uid);
    json_t *change = NULL;

    TRY(supported(context, params, err));
    if (choice_is(params->copies, "manager"))
        TRY(manager->prepare_permanent_slot(context, name, &change, err));
    else if (manager->prepare_slot != NULL)
        TRY(manager->prepare_slot(context, name, &change, err));
    record->slot = own_slot_record(context, name, true, change);
    record->copies = params->copies;
    return STATUS_OK;
}

static enum status query(const struct undo_record *record, const char *sql, int64_t deadline_ns,
                         PGresult **ret_result, struct error *err)
{
    const char *name = record->slot.name;
    OWNED_PG PGconn *connection = NULL;

    TRY(local_server_connect(&record->slot.server, deadline_ns, &connection, err));
    return pg_query_params(connection, sql, 1, &name, deadline_ns, ret_result, err);
}

#define CREATE_SLOT(options)                                                                       \
    "SELECT pg_create_logical_replication_slot($1, 'pgoutput'" options ")"                         \
    " WHERE NOT pg_is_in_recovery()"

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    const json_t *change = NULL;
    const struct node_manager *manager = manager_of_record(&record->slot.managed, &change);
    const char *name = record->slot.name;
    OWNED_PG PGconn *connection = NULL;

    if (!choice_is(record->copies, "manager"))
        TRY(before_change(context, local_server_connect(&record->slot.server, context->deadline_ns,
                                                        &connection, err)));
    if (change != NULL)
        TRY(manager->apply(change, context->deadline_ns, err));
    KILL_POINT("inside-inject");
    if (connection == NULL)
        return STATUS_OK;
    return pg_query_params(connection,
                           choice_is(record->copies, "native") ? CREATE_SLOT(", failover => true")
                                                               : CREATE_SLOT(""),
                           1, &name, context->deadline_ns, NULL, err);
}

/* ---- observe ---- */

enum { EXISTS, PROBLEM, WORKER };

/* Columns that not all versions have are read from the row's JSON. */
#define STATE_SQL(more)                                                                            \
    "SELECT slot_name IS NOT NULL, CASE"                                                           \
    " WHEN wal_status = 'lost' OR to_json(slot)->>'conflicting' = 'true'"                          \
    " OR to_json(slot)->>'invalidation_reason' IS NOT NULL THEN 'has been invalidated'"            \
    " WHEN temporary THEN 'is still temporary'"                                                    \
    " WHEN confirmed_flush_lsn IS NULL THEN 'is being created, and waits for open transactions'"   \
    " WHEN pg_is_in_recovery() AND to_json(slot)->>'failover' = 'true'"                            \
    " AND to_json(slot)->>'synced' = 'false'"                                                      \
    " THEN 'is left from when this standby was primary, which stops slot synchronization' END,"    \
    " (SELECT min(pid) FROM pg_stat_activity WHERE backend_type = 'slotsync worker')" more         \
    " FROM (SELECT) AS one LEFT JOIN pg_replication_slots AS slot ON slot_name = $1"

/* A new copy waits for the next list of running transactions, which is logged only every 15 s. */
static const char native_sql[] =
    STATE_SQL(", CASE WHEN active AND NOT pg_is_in_recovery() THEN pg_log_standby_snapshot() END");

/* An idle slotsync worker sleeps for up to 30 s. SIGUSR1 only sets its latch. */
static void wake_worker(const struct undo_record *record, const char *pid)
{
    struct process_id worker;

    if (pid[0] != '\0' &&
        process_identify(pg_host_pid(record->slot.data_directory, (pid_t) strtol(pid, NULL, 10)),
                         &worker, NULL) == STATUS_OK &&
        process_parent(worker) == pg_postmaster(record->slot.data_directory))
        kill(worker.pid, SIGUSR1);
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    OWNED_PG_RESULT PGresult *state = NULL;
    struct error why = {0};

    if (!local_server_runs(record->slot.data_directory)) {
        observation_set(ret_observation, EFFECT_ABSENT, json_pack("{s:b}", "over", true),
                        "PostgreSQL is down");
        return STATUS_OK;
    }
    enum status status =
        query(record, choice_is(record->copies, "native") ? native_sql : STATE_SQL(""),
              context->deadline_ns, &state, &why);
    if (status != STATUS_OK)
        return local_server_observed(status, &why, ret_observation, err);
    if (choice_is(record->copies, "native"))
        wake_worker(record, PQgetvalue(state, 0, WORKER));
    if (PQgetvalue(state, 0, EXISTS)[0] != 't')
        observation_set(ret_observation, EFFECT_ABSENT, NULL, "the slot does not exist");
    else if (!PQgetisnull(state, 0, PROBLEM))
        observation_set(ret_observation, EFFECT_PARTIAL, NULL, "the slot %s",
                        PQgetvalue(state, 0, PROBLEM));
    else
        observation_set(ret_observation, EFFECT_ACTIVE, NULL, "the slot can be used");
    return STATUS_OK;
}

/* ---- undo ---- */

/* A synchronized copy cannot be dropped by SQL. It goes when the primary's slot has gone. */
static enum status drop(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    int64_t deadline_ns = deadline_within_ms(context->deadline_ns, DROP_MS);
    enum status status;

    do {
        OWNED_PG_RESULT PGresult *state = NULL;

        if (choice_is(record->copies, "native") &&
            query(record, native_sql, deadline_ns, &state, NULL) == STATUS_OK)
            wake_worker(record, PQgetvalue(state, 0, WORKER));
        status = own_slot_drop_here(&record->slot, context->deadline_ns, err);
    } while (status == STATUS_DATABASE && wait_more(deadline_ns, DROP_POLL_MS));
    return status;
}

/* The manager would create a permanent slot again, so its entry goes first. */
static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    const json_t *change = NULL;
    const struct node_manager *manager = manager_of_record(&record->slot.managed, &change);
    enum status status =
        change != NULL ? manager->revert(change, context->deadline_ns, err) : STATUS_OK;

    KILL_POINT("inside-undo");
    if (record->slot.damaged)
        return status;
    /* Even without the DCS, the WAL is released. The undo is repeated until both have worked. */
    enum status dropped = drop(context, record, status == STATUS_OK ? err : NULL);
    return status == STATUS_OK ? dropped : status;
}

const struct fault fault_postgres_consumer_slot = {
    .abi = FAULT_ABI,
    .name = "postgres.consumer-slot",
    .summary =
        "create a pgoutput slot that can survive a failover, as the check change-stream does",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves =
        "a replication slot that retains WAL, and its entry in the HA manager's configuration",
    .loses = "nothing, as long as the volume has space for the WAL",
    .excludes = "postgres-consumer-slot",
    FAULT_TABLES,
    .paths = PATHS_SLOTS,
    .manual = {.effect =
                   "The primary gets the slot, and each standby an undo record for its copy. The "
                   "check change-stream injects this fault by itself, with a boot-lease of 60 s. "
                   "The slot retains WAL and catalog rows until a consumer has confirmed them.",
               .verified = "It is partial while the slot cannot be used.",
               .requires = "Under Patroni, the same access as patroni.config, to add the slot to "
                           "slots or ignore_slots.",
               .undo = "Patroni's entry is removed, and then the slot. PostgreSQL drops a "
                       "synchronized copy itself, as long as sync_replication_slots is on.",
               .models = "a consumer's slot that a failover loses"},
    .example = {.target = "n1", .hold_ms = 3000},
    .needs = NEEDS_LOGICAL_SLOTS,
    .validate = validate,
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
};
