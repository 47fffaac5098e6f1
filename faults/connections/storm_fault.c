/* SPDX-License-Identifier: MIT */
#include "faults/connections/storm_fault.h"

#include "faults/common/needs.h"
#include "faults/connections/storm_sources.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum status storm_can_hold(const struct storm_plan *plan, struct error *err)
{
    TRY(storm_can_open(plan->clients, err));
    for (size_t i = 0; i < plan->host_count; i++)
        TRY(storm_has_ports(&plan->hosts[i], plan->clients, err));
    return STATUS_OK;
}

enum status storm_prepare(const struct fault_context *context, const json_t *values,
                          json_t **ret_record, struct error *err)
{
    json_t *burden = NULL;

    TRY(burden_record(context, BURDEN_NODE, &burden, err));
    *ret_record = json_pack("{s:o, s:O}", "burden", burden, "params", values);
    return STATUS_OK;
}

enum status storm_parts(const struct fault_context *context, const json_t *record,
                        const json_t **ret_burden, const json_t **ret_values, struct error *err)
{
    TRY(json_read(record, "record", err, "{s:o, s:o}", "burden", ret_burden, "params", ret_values));
    return needs_endpoint(context, err);
}

enum status storm_look(const json_t *record, int64_t ret_numbers[BURDEN_NUMBERS],
                       struct observation *ret_observation, struct error *err)
{
    enum status status = burden_look(json_object_get(record, "burden"), ret_numbers, err);

    ret_observation->effect = EFFECT_UNKNOWN;
    if (status != STATUS_NOT_FOUND)
        return status;
    error_clear(err);
    observation_set(ret_observation, EFFECT_ABSENT, NULL, "no client of the fault is running");
    return STATUS_OK;
}

static enum status plan_clients(struct arena *arena, const struct storm_fault *fault,
                                const struct fault_context *context, const json_t *values,
                                struct storm_clients *ret_clients, struct error *err)
{
    *ret_clients = (struct storm_clients){.target = storm_target_read(arena, context, values),
                                          .plan = fault->plan(values),
                                          .values = values};
    return storm_aim(arena, &ret_clients->target, &ret_clients->plan, err);
}

enum status storm_fault_supported(const struct storm_fault *fault,
                                  const struct fault_context *context, const json_t *values,
                                  struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct storm_clients clients;

    TRY(needs_endpoint(context, err));
    TRY(plan_clients(arena, fault, context, values, &clients, err));
    return storm_can_hold(&clients.plan, err);
}

enum status storm_fault_inject(const struct storm_fault *fault, const struct fault_context *context,
                               const json_t *record, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const json_t *burden = NULL, *values = NULL;
    struct storm_clients clients;

    TRY(storm_parts(context, record, &burden, &values, err));
    TRY(plan_clients(arena, fault, context, values, &clients, err));
    return burden_start(burden, fault->name, fault->run, &clients, context->deadline_ns, err);
}

enum status storm_fault_observe(const struct storm_fault *fault, const json_t *record,
                                struct observation *ret_observation, struct error *err)
{
    const json_t *values = json_object_get(record, "params");
    int64_t numbers[BURDEN_NUMBERS] = {0};
    OWNED_BUFFER struct buffer text = BUFFER(sizeof ret_observation->text);

    TRY(storm_look(record, numbers, ret_observation, err));
    if (ret_observation->effect == EFFECT_ABSENT)
        return STATUS_OK;
    fault->describe(values, numbers, &text);
    observation_set(ret_observation, fault->effect(values, numbers),
                    fault->numbers(values, numbers), "%s", buffer_text(&text));
    return STATUS_OK;
}
