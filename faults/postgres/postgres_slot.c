/* SPDX-License-Identifier: MIT */
/*
 * postgres.slot: a replication slot that nobody reads, as a standby or a subscriber leaves that is
 * gone: the server keeps all WAL for it, until the volume is full or the cap is reached.
 */
#include <inttypes.h>

#include "faults/common/local_server.h"
#include "faults/postgres/own_slot.h"
#include "lib/base/kill_point.h"

enum { SETTLE_MS = 1000 };

PARAMS(DEFAULT(CHOICE, kind, "physical", .choices = "physical|logical",
               .help = "a logical slot also prevents vacuum from removing catalog rows"));

RECORD(EMBEDDED(slot_record, slot, UNDO_NEEDS));

static bool is_logical(const struct fault_params *params)
{
    return choice_is(params->kind, "logical");
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    return own_slot_supported(context, is_logical(params), err);
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    return own_slot_prepare(context, is_logical(params), &record->slot, err);
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    KILL_POINT("inside-inject");
    return own_slot_make(context, &record->slot, err);
}

static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    KILL_POINT("inside-undo");
    return own_slot_drop(&record->slot, context->deadline_ns, err);
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    struct own_slot slot;
    struct error why = {0};
    enum status status = own_slot_observe(&record->slot, context->deadline_ns, &slot, &why);

    if (status == STATUS_OK && !slot.there)
        observation_set(ret_observation, EFFECT_ABSENT, json_pack("{s:b}", "over", slot.down),
                        slot.down ? "PostgreSQL is down" : "the slot does not exist");
    else if (status == STATUS_OK)
        observation_set(
            ret_observation, slot.lost || slot.held_bytes > 0 ? EFFECT_ACTIVE : EFFECT_PARTIAL,
            json_pack("{s:I, s:b}", "held_bytes", (json_int_t) slot.held_bytes, "lost", slot.lost),
            slot.lost ? "the server has removed WAL that the slot needed"
                      : "the slot retains %.1f MiB of WAL",
            (double) slot.held_bytes / 0x1p20);
    return local_server_observed(status, &why, ret_observation, err);
}

const struct fault fault_postgres_slot = {
    .abi = FAULT_ABI,
    .name = "postgres.slot",
    .summary = "create an inactive replication slot, for which the server retains all WAL",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves =
        "a replication slot that retains WAL, and its entry in the HA manager's configuration",
    .loses = "nothing, as long as the volume has space for the WAL",
    .excludes = "postgres-slot",
    FAULT_TABLES,
    .paths = PATHS_SLOTS,
    .manual =
        {.verified = "It is partial if the server writes no WAL.",
         .requires =
             "For a logical slot, test_decoding and, before PostgreSQL 19, wal_level = logical. "
             "Under Patroni, the same access as patroni.config, to add the slot to ignore_slots.",
         .effect = "The server keeps all WAL until the volume is full, or max_slot_wal_keep_size "
                   "invalidates the slot.",
         .undo = "The slot is dropped. If no server process is left, its directory is removed.",
         .models = "the slot of a removed standby"},
    .example = {.target = "n1", .hold_ms = 5000},
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .settle_ms = SETTLE_MS,
};
