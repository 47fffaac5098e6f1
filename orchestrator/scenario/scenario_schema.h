/* SPDX-License-Identifier: MIT */
/* The tables of a scenario's keys, and the parts of its JSON schema that a table cannot say. */
#ifndef ORDEAL_ORCHESTRATOR_SCENARIO_SCHEMA_H
#define ORDEAL_ORCHESTRATOR_SCENARIO_SCHEMA_H

#include "lib/data/yaml.h"

extern const struct yaml_field scenario_file_fields[], profile_file_fields[];
extern const struct yaml_field scenario_repeat_fields[], scenario_baseline_fields[],
    scenario_recovery_fields[], scenario_ha_fields[], scenario_steady_fields[],
    scenario_stop_fields[], scenario_query_fields[], scenario_step_fields[],
    scenario_expect_fields[], scenario_load_fields[], scenario_target_fields[];
extern const struct param scenario_probe_params[];

json_t *scenario_schema_repeat(void);
json_t *scenario_schema_workload(void);
json_t *scenario_schema_probes(void);
json_t *scenario_schema_probe_name(void);
json_t *scenario_schema_stop(void);
json_t *scenario_schema_step(void);
json_t *scenario_schema_fault_name(void);
json_t *scenario_schema_target(void);
json_t *scenario_schema_checks(void);

#endif
