/* SPDX-License-Identifier: MIT */
#include "faults/connections/storm_fault.h"

#include "faults/common/needs.h"
#include "faults/connections/storm_sources.h"
#include "lib/data/json.h"

enum status storm_can_hold(const struct storm_plan *plan, struct error *err)
{
    enum status status = storm_can_open(plan->clients, err);

    for (size_t i = 0; i < plan->host_count && status == STATUS_OK; i++)
        status = storm_has_ports(&plan->hosts[i], plan->clients, err);
    return status;
}

enum status storm_prepare(const struct fault_context *context, const json_t *values,
                          json_t **ret_record, struct error *err)
{
    json_t *burden = NULL;
    enum status status = burden_record(context, BURDEN_NODE, &burden, err);

    if (status == STATUS_OK)
        *ret_record = json_pack("{s:o, s:O}", "burden", burden, "params", values);
    return status;
}

enum status storm_undo(const struct fault_context *context, const json_t *record, struct error *err)
{
    return burden_end(json_object_get(record, "burden"), context->deadline_ns, err);
}

enum status storm_parts(const struct fault_context *context, const json_t *record,
                        const json_t **ret_burden, const json_t **ret_values, struct error *err)
{
    enum status status =
        json_read(record, "record", err, "{s:o, s:o}", "burden", ret_burden, "params", ret_values);

    return status == STATUS_OK ? needs_endpoint(context, err) : status;
}

enum status storm_look(const json_t *record, int64_t ret_numbers[BURDEN_NUMBERS],
                       struct observation *ret_observation, struct error *err)
{
    enum status status = burden_look(json_object_get(record, "burden"), ret_numbers, err);

    ret_observation->effect = EFFECT_UNKNOWN;
    if (status != STATUS_NOT_FOUND)
        return status;
    error_clear(err);
    observation_set(ret_observation, EFFECT_ABSENT, NULL, "no client of it runs");
    return STATUS_OK;
}
