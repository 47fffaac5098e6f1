/* SPDX-License-Identifier: MIT */
/*
 * A recorded scenario as a file again. JSON is YAML in its flow style, so that what is built here
 * as JSON is a scenario file when it is written down.
 */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/scenario/scenario.h"

static json_t *text_of(const struct param *param, const json_t *value)
{
    OWNED_BUFFER struct buffer text = BUFFER(64 * 1024);

    param_text(param, value, &text);
    return json_string(buffer_text(&text));
}

json_t *scenario_duration(int64_t ms)
{
    return json_sprintf("%lldms", (long long) ms);
}

/* Gives each time in a recorded object its unit. */
static void times_file(const struct schema *schema, json_t *object)
{
    for (const struct schema_field *field = schema->fields; field->key != NULL; field++) {
        json_t *value = json_object_get(object, field->key);

        if (field->most == SCHEMA_MOST_MS && json_is_integer(value))
            json_object_set_new(object, field->key, scenario_duration(json_integer_value(value)));
        else if (field->type == SCHEMA_A)
            times_file(field->of(), value);
    }
}

/* Every value by its table; what the table does not know stays as it is, for the reader to refuse.
 */
static json_t *params_file(const struct param *params, const json_t *values)
{
    json_t *file = json_object();
    const char *name;
    json_t *value;

    json_object_foreach((json_t *) (uintptr_t) values, name, value)
    {
        const struct param *param = param_find(params, name);

        json_object_set_new(file, name,
                            param == NULL ? json_deep_copy(value) : text_of(param, value));
    }
    return file;
}

json_t *scenario_rate(const json_t *rate)
{
    static const struct param param = {.name = "rate", .type = PARAM_RATE};

    return json_number_value(rate) > 0 ? text_of(&param, rate) : json_string("max");
}

static json_t *workload_file(const json_t *workload)
{
    json_t *file = params_file(scenario_workload_params, workload);

    json_object_set_new(file, "rate", scenario_rate(json_object_get(workload, "rate")));
    return file;
}

static json_t *load_probes_file(const json_t *probes)
{
    return json_pack("{s:o, s:I, s:o}", "interval",
                     scenario_duration(json_number(probes, "interval_ms", 0)), "connections",
                     (json_int_t) json_number(probes, "connections", 0), "direct-interval",
                     scenario_duration(json_number(probes, "direct_interval_ms", 0)));
}

/* A probe that is yes or no takes no bound in a file, but one is recorded. */
static void bound_file(json_t *use, const char *key)
{
    const struct probe *probe = probe_find(json_text(use, "probe", ""));
    const json_t *value = json_object_get(use, key);

    if (value == NULL || probe == NULL || probe->bound == PARAM_BOOLEAN) {
        json_object_del(use, key);
        return;
    }
    OWNED_JSON json_t *whole = json_integer((json_int_t) json_number_value(value));
    bool real = probe->bound == PARAM_RATE || probe->bound == PARAM_PERCENTAGE;
    struct param param = {.name = key, .type = probe->bound};
    json_object_set_new(use, key, text_of(&param, real ? value : whole));
}

/* `use` may be NULL. */
static void use_file(json_t *use)
{
    if (json_object_get(use, PROMETHEUS_KEY) != NULL)
        json_object_del(use, "probe");
    bound_file(use, "at-least");
    bound_file(use, "at-most");
    times_file(run_condition_schema(), use);
}

static void uses_file(json_t *file, const char *key)
{
    const json_t *uses = json_object_get(file, key);

    for (size_t i = 0; i < json_array_size(uses); i++)
        use_file(json_array_get(uses, i));
    if (json_array_size(uses) == 0)
        json_object_del(file, key);
}

static json_t *checks_file(const json_t *checks)
{
    json_t *file = json_object();
    const char *name;
    json_t *params;

    json_object_foreach((json_t *) (uintptr_t) checks, name, params)
    {
        const struct check *check = check_find(name);

        json_object_set_new(file, name,
                            check == NULL ? json_deep_copy(params)
                                          : params_file(check->params, params));
    }
    return file;
}

json_t *scenario_step_file(const struct run_step *step)
{
    static const char *const left_out[] = {"target", "shares", "ramp", "offset",
                                           "at",     "after",  "or-at"};
    const struct end_condition *end = end_condition_of(step);
    json_t *file = JSON_FROM(run_step, step);

    for (size_t i = 0; i < countof(left_out); i++)
        json_object_del(file, left_out[i]);
    times_file(run_step_schema(), file);
    use_file(json_object_get(file, "wait-for"));
    if (step->flap != NULL)
        json_object_set_new(json_object_get(file, "flap"), "vary",
                            json_sprintf("%g%%", step->flap->vary));
    if (end->value_of != NULL) {
        json_object_del(file, end->word);
        json_object_set_new(file, end->value_of, json_string(end->word));
    }
    return file;
}

json_t *scenario_file_json(const json_t *recorded)
{
    static const char *const left_out[] = {"name", "repeat", "method", "manager-must"};
    json_t *file = json_deep_copy(recorded);

    for (size_t i = 0; i < countof(left_out); i++)
        json_object_del(file, left_out[i]);
    json_object_set_new(file, "workload", workload_file(json_object_get(recorded, "workload")));
    json_object_set_new(file, "probes", load_probes_file(json_object_get(recorded, "probes")));
    json_object_set_new(file, "checks", checks_file(json_object_get(recorded, "checks")));
    schema_with(file, "loads", scenario_loads_file(json_object_get(recorded, "loads")));
    uses_file(file, "steady-state");
    uses_file(file, "stop-conditions");
    if (json_flag(recorded, "manager-must", false))
        json_object_set_new(file, "ha", json_pack("{s:s}", "acts", "no"));
    times_file(run_scenario_schema(), file);
    return file;
}
