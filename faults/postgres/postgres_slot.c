/* SPDX-License-Identifier: MIT */
/*
 * postgres.slot: a replication slot that nobody reads, as a standby or a subscriber leaves that is
 * gone: the server keeps all WAL for it, until the volume is full or the cap is reached.
 */
#include <inttypes.h>
#include <string.h>

#include "faults/common/local_server.h"
#include "faults/postgres/own_slot.h"
#include "lib/base/kill_point.h"
#include "lib/data/json.h"

enum { SETTLE_MS = 1000 };

static const struct param params[] = {
    {.name = "kind",
     .type = PARAM_CHOICE,
     .choices = "physical|logical",
     .fallback = "physical",
     .help = "a logical slot also prevents vacuum from removing catalog rows"},
    {0},
};

static bool is_logical(const json_t *values)
{
    return strcmp(json_text(values, "kind", ""), "logical") == 0;
}

static enum status supported(const struct fault_context *context, const json_t *values,
                             struct error *err)
{
    return own_slot_supported(context, is_logical(values), err);
}

static enum status prepare(const struct fault_context *context, const json_t *values,
                           json_t **ret_record, struct error *err)
{
    return own_slot_prepare(context, is_logical(values), ret_record, err);
}

static enum status inject(const struct fault_context *context, const json_t *record,
                          struct error *err)
{
    KILL_POINT("inside-inject");
    return own_slot_make(record, context->deadline_ns, err);
}

static enum status undo(const struct fault_context *context, const json_t *record,
                        struct error *err)
{
    KILL_POINT("inside-undo");
    return own_slot_drop(record, context->deadline_ns, err);
}

static enum status observe(const struct fault_context *context, const json_t *record,
                           struct observation *ret_observation, struct error *err)
{
    struct own_slot slot;
    struct error why = {0};
    enum status status = own_slot_look(record, context->deadline_ns, &slot, &why);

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
    .loses = "nothing, as long as the volume has space for the WAL",
    .excludes = "postgres-slot",
    .params = params,
    .example = {.target = "n1", .hold_ms = 5000},
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .settle_ms = SETTLE_MS,
};
