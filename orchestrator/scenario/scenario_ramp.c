/* SPDX-License-Identifier: MIT */
/* The key `ramp` of a step, and its levels. */
#include <math.h>
#include <stddef.h>

#include "lib/base/owned.h"
#include "orchestrator/scenario/scenario_reading.h"

enum { LEVEL_MIN_MS = 3000, BETWEEN_MS = 1500 };

struct ramp_fields {
    const char *of, *to;
    double by;
    int64_t p99;
};

#define KEY(key, kind) .name = #key, .type = (kind), .offset = offsetof(struct ramp_fields, key)

const struct yaml_field scenario_ramp_fields[] = {
    {KEY(of, YAML_TEXT), .help = "the fault's parameter that changes", .required = true},
    {KEY(to, YAML_TEXT), .help = "its last value, which may be relative", .required = true},
    {KEY(by, YAML_PERCENT), .help = "step between two levels; default 40%", .minimum = 5,
     .maximum = 1000},
    {KEY(p99, YAML_DURATION), .help = "commit latency at which a level gives way; default 250ms",
     .minimum = 1, .maximum = 60000},
    {.type = YAML_END},
};

static const struct fault_ramp *find_ramp(const struct fault *fault, const char *param)
{
    for (const struct fault_ramp *ramp = fault->ramps; ramp != NULL && ramp->param != NULL; ramp++)
        if (strcmp(ramp->param, param) == 0)
            return ramp;
    return NULL;
}

static enum status check_ramp(const struct scenario *scenario, struct step *step, const char *param,
                              struct error *err)
{
    if (step->ramp.of == NULL)
        return error_set(err, STATUS_INVALID, "%s has no ramp of %s", step->fault->name, param);
    const char *kind = step->ramp.of->kind;
    if (kind != NULL && !choice_is(values_text((struct values){step->params}, "kind"), kind))
        return error_set(err, STATUS_INVALID, "of: %s needs kind: %s", param, kind);
    if (!values_has((struct values){step->params}, param))
        return error_set(err, STATUS_INVALID, "`with` must give the first level of %s", param);
    if (step->hold_ms < LEVEL_MIN_MS || step->end->is_open_ended)
        return error_set(err, STATUS_INVALID, "`for` must be a duration of at least 3s");
    for (const struct step *other = scenario->steps; other < step; other++)
        if (other->ramp.of != NULL)
            return error_set(err, STATUS_INVALID, "a scenario can have only one");
    return scenario_resolve_ramp(step, &capacity_assumed, err);
}

void scenario_read_ramp(struct scenario_reading *reading, const struct yaml_node *node,
                        struct step *step)
{
    struct ramp_fields fields = {.by = 40, .p99 = 250};
    size_t before = reading->errors->count;
    struct error error = {0};

    yaml_read(node, scenario_ramp_fields, &fields, reading->errors);
    if (reading->errors->count > before || fields.of == NULL)
        return;
    step->ramp = (struct step_ramp){.of = find_ramp(step->fault, fields.of),
                                    .to = fields.to,
                                    .by_percent = fields.by,
                                    .p99_ms = fields.p99};
    if (check_ramp(reading->scenario, step, fields.of, &error) == STATUS_OK) {
        step->end = &end_conditions[END_OF_RAMP];
        return;
    }
    yaml_complain(reading->errors, node, "ramp: %s", error.message);
    step->ramp.of = NULL;
}

enum status scenario_resolve_ramp(struct step *step, const struct capacity *capacity,
                                  struct error *err)
{
    struct step_ramp *ramp = &step->ramp;

    if (ramp->of->leaves_memory && !capacity->of[SHARE_MEMORY].known)
        return error_set(err, STATUS_UNSUPPORTED,
                         "a ramp of memory needs the memory size of the members");
    ramp->memory_bytes = capacity->of[SHARE_MEMORY].value;
    return share_resolve(param_find(step->fault->params, ramp->of->param), ramp->to, capacity,
                         &ramp->last, err);
}

json_t *scenario_level(const struct step *step, size_t index)
{
    const struct step_ramp *ramp = &step->ramp;
    double value = values_real((struct values){step->params}, ramp->of->param).value;
    double factor = 1 + ramp->by_percent / 100;
    bool falls = ramp->of->leaves_memory;

    for (size_t i = 0; i < index; i++) {
        if (falls ? value <= ramp->last : value >= ramp->last)
            return NULL;
        value = falls ? floor(value / factor / 0x1p20) * 0x1p20
                      : fmax(round(value * factor), value + 1);
    }
    json_t *params = json_deep_copy(step->params);
    json_object_set_new(params, ramp->of->param,
                        share_json(param_find(step->fault->params, ramp->of->param),
                                   falls ? fmax(value, ramp->last) : fmin(value, ramp->last)));
    return params;
}

int64_t scenario_ramp_ms(const struct step *step)
{
    int64_t ms = 0;

    for (size_t i = 0;; i++) {
        OWNED_JSON json_t *params = scenario_level(step, i);

        if (params == NULL)
            return ms;
        ms += fault_settle_ms(step->fault, params) + step->hold_ms + BETWEEN_MS;
    }
}
