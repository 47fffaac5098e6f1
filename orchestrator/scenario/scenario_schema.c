/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/scenario_schema.h"

#include "lib/data/yaml_schema.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/scenario/scenario.h"

json_t *scenario_schema_repeat(void)
{
    return yaml_schema_or_scalar(yaml_schema_of_fields(scenario_repeat_fields));
}

json_t *scenario_schema_workload(void)
{
    return yaml_schema_of_params(scenario_workload_params, NULL);
}

json_t *scenario_schema_probes(void)
{
    return yaml_schema_of_params(scenario_probe_params, NULL);
}

static json_t *name_with_summary(const char *name, const char *summary)
{
    return json_pack("{s:s, s:s}", "const", name, "description", summary);
}

json_t *scenario_schema_probe_name(void)
{
    json_t *names = json_array();

    for (const struct probe *const *probe = probe_list(); *probe != NULL; probe++)
        json_array_append_new(names, name_with_summary((*probe)->name, (*probe)->summary));
    return json_pack("{s:o}", "anyOf", names);
}

const struct yaml_field scenario_query_fields[] = {
    {.name = PROMETHEUS_KEY,
     .type = YAML_NODE,
     .required = true,
     .fields = prometheus_query_fields,
     .help = "a query in place of a condition"},
    {.type = YAML_END},
};

json_t *scenario_schema_stop(void)
{
    return json_pack("{s:[o, o]}", "anyOf", yaml_schema_of_fields(scenario_stop_fields),
                     yaml_schema_of_fields(scenario_query_fields));
}

json_t *scenario_schema_fault_name(void)
{
    json_t *names = json_array();

    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++)
        json_array_append_new(names, name_with_summary((*fault)->name, (*fault)->summary));
    return json_pack("{s:o}", "anyOf", names);
}

json_t *scenario_schema_target(void)
{
    return json_pack("{s:[o, {s:[sss]}]}", "anyOf", yaml_schema_of_fields(scenario_target_fields),
                     "type", "string", "number", "array");
}

/* The keys under `with` depend on the fault. */
json_t *scenario_schema_step(void)
{
    json_t *schema = yaml_schema_of_fields(scenario_step_fields), *cases = json_array();

    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++)
        json_array_append_new(
            cases,
            json_pack("{s:{s:{s:{s:s}}, s:[s]}, s:{s:{s:o}}}", "if", "properties", "fault", "const",
                      (*fault)->name, "required", "fault", "then", "properties", "with",
                      yaml_schema_of_params((*fault)->params, scenario_schema_target)));
    json_object_set_new(schema, "allOf", cases);
    return schema;
}

json_t *scenario_schema_checks(void)
{
    json_t *checks = json_object();

    for (const struct check *const *check = check_list(); *check != NULL; check++) {
        json_t *schema = yaml_schema_of_params((*check)->params, NULL);

        json_object_set_new(schema, "description", json_string((*check)->summary));
        json_object_set_new(checks, (*check)->name, schema);
    }
    return yaml_schema_of_mapping(checks);
}
