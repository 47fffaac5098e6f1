/* SPDX-License-Identifier: MIT */
/*
 * postgres.logical-lag: a subscriber that stays so far behind. The server decodes for it, keeps the
 * WAL from there on, and old rows of the catalog.
 */
#include <signal.h>

#include "faults/common/burden.h"
#include "faults/common/local_server.h"
#include "faults/postgres/own_slot.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"

enum { SETTLE_MS = 2000, READ_EVERY_MS = 200, READ_MS = 60000, REACHED_PERCENT = 80 };

PARAMS(
    DEFAULT(SIZE, behind, "64MiB", .minimum = 0, .maximum = INT64_C(1) << 50,
            .help = "amount of WAL that the subscriber leaves unconfirmed; it consumes older WAL"));

RECORD(REQUIRED(A(burden), burden, UNDO_PART), REQUIRED(A(slot_record), slot, UNDO_PART),
       REQUIRED(BITS(51), behind));

static enum status supported(const struct fault_context *context, const struct fault_params *,
                             struct error *err)
{
    TRY(own_slot_supported(context, true, err));
    return burden_supported(context, BURDEN_NODE, err);
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    record->behind = params->behind;
    TRY(own_slot_prepare(context, true, &record->slot, err));
    return burden_record(context, BURDEN_NODE, &record->burden, err);
}

/* --- the subscriber -------------------------------------------------------------------------- */

struct subscriber {
    const struct slot_record *slot;
    int64_t behind;
};

/* What reading confirms ends with a whole record, which may be larger than the lag: so it is read
 * first, and then confirmed to the byte. */
static const char decode_sql[] =
    "SELECT count(*) FROM pg_logical_slot_peek_binary_changes($1, $2, NULL)";
static const char confirm_sql[] =
    "SELECT pg_replication_slot_advance(slot_name, $2) FROM pg_replication_slots"
    " WHERE slot_name = $1 AND confirmed_flush_lsn < $2";

/* Confirm what is older than that. */
static enum status read_on(const struct subscriber *subscriber, PGconn *connection)
{
    int64_t deadline_ns = deadline_in_ms(READ_MS);
    char now[PG_LSN_TEXT_SIZE] = "", until[PG_LSN_TEXT_SIZE];
    const char *values[] = {subscriber->slot->name, until};
    enum status status = pg_query_text(connection, "SELECT pg_current_wal_lsn()", deadline_ns, now,
                                       sizeof now, NULL);
    uint64_t lsn = pg_lsn_parse(now), behind = (uint64_t) subscriber->behind;

    if (status != STATUS_OK || lsn <= behind)
        return status;
    pg_lsn_text(lsn - behind, until);
    TRY(pg_query_params(connection, decode_sql, 2, values, deadline_ns, NULL, NULL));
    return pg_query_params(connection, confirm_sql, 2, values, deadline_ns, NULL, NULL);
}

/* A server that was gone for a while is asked again. */
static int subscribe(void *argument, struct burden_board *)
{
    const struct subscriber *subscriber = argument;
    PGconn *connection = NULL;

    if (signal(SIGPIPE, SIG_IGN) == SIG_ERR)
        return 1;
    for (;;) {
        int64_t next_ns = deadline_in_ms(READ_EVERY_MS);
        enum status status = STATUS_OK;
        if (connection == NULL)
            status = local_server_connect(&subscriber->slot->server, deadline_in_ms(READ_MS),
                                          &connection, NULL);
        if (status != STATUS_OK || read_on(subscriber, connection) != STATUS_OK) {
            PQfinish(connection);
            connection = NULL;
        }
        sleep_until(next_ns);
    }
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    struct subscriber subscriber = {.slot = &record->slot, .behind = record->behind};

    TRY(own_slot_make(context, &record->slot, err));
    KILL_POINT("inside-inject");
    return burden_start(&record->burden, "postgres.logical-lag", subscribe, &subscriber,
                        context->deadline_ns, err);
}

static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    if (!record->burden.damaged)
        TRY(burden_end(&record->burden, context->deadline_ns, err));
    KILL_POINT("inside-undo");
    return record->slot.damaged ? STATUS_OK
                                : own_slot_drop(&record->slot, context->deadline_ns, err);
}

/* --- observe --------------------------------------------------------------------------------- */

static void describe(const struct undo_record *record, const struct own_slot *slot,
                     struct observation *observation)
{
    int64_t behind = record->behind;
    bool reached = 100 * slot->behind_bytes >= REACHED_PERCENT * behind;
    json_t *numbers =
        json_pack("{s:I, s:I, s:I}", "behind_bytes", (json_int_t) slot->behind_bytes, "held_bytes",
                  (json_int_t) slot->held_bytes, "spilled_bytes", (json_int_t) slot->spilled_bytes);

    observation_set(observation, slot->behind_bytes > 0 && reached ? EFFECT_ACTIVE : EFFECT_PARTIAL,
                    numbers,
                    "the subscriber is %.1f MiB behind (target %.1f MiB); the server retains %.1f "
                    "MiB of WAL for it",
                    (double) slot->behind_bytes / 0x1p20, (double) behind / 0x1p20,
                    (double) slot->held_bytes / 0x1p20);
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    struct own_slot slot;
    struct error why = {0};
    enum status status = own_slot_observe(&record->slot, context->deadline_ns, &slot, &why);

    if (status == STATUS_OK && !slot.there)
        observation_set(ret_observation, EFFECT_ABSENT, json_pack("{s:b}", "over", slot.down),
                        slot.down ? "PostgreSQL is down" : "the subscriber does not exist");
    else if (status == STATUS_OK)
        describe(record, &slot, ret_observation);
    return local_server_observed(status, &why, ret_observation, err);
}

const struct fault fault_postgres_logical_lag = {
    .abi = FAULT_ABI,
    .name = "postgres.logical-lag",
    .summary = "keep a logical replication subscriber a fixed amount of WAL behind",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "a replication slot that retains WAL, and its reader in the fault's cgroup",
    .loses = "nothing, as long as the volume has space for the WAL",
    .excludes = "postgres-slot",
    FAULT_TABLES,
    .paths = PATHS_SLOTS,
    .manual = {.effect = "The server retains the WAL, and cannot vacuum old catalog rows.",
               .verified = "It is partial until the lag reaches 80% of behind.",
               .requires = "As for a logical postgres.slot.",
               .models = "a subscriber that has a slow disk or waits for a lock"},
    .example = {.target = "n1", .with = "behind=1KiB", .hold_ms = 5000},
    .needs = NEEDS_LOGICAL_SLOTS | NEEDS_WRITE_LOAD,
    .tests = {.quick = "behind=0B"},
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .settle_ms = SETTLE_MS,
};
