/* SPDX-License-Identifier: MIT */
#include "orchestrator/input/kinds.h"

#include <string.h>

#include "faults/policy_file.h"
#include "lib/base/buffer.h"
#include "lib/base/owned.h"
#include "orchestrator/scenario/lacks.h"
#include "orchestrator/scenario/scenario.h"
#include "orchestrator/scenario/scenario_reading.h"
#include "orchestrator/scenario/scenario_schema.h"
#include "topologies/lab/lab.h"
#include "topologies/redfish_file.h"

static void check_scenario(struct input_file *file)
{
    struct scenario_file read = {0};

    scenario_read(file->errors.arena, file->path, file->root, file->topology, &file->errors, &read);
    if (file->topology == NULL || file->errors.count > 0)
        return;
    if (read.scenario != NULL)
        lacks_complain(read.scenario, file->topology, &file->errors);
    for (size_t i = 0; read.profile != NULL && i < read.profile->count; i++)
        lacks_complain(read.profile->scenarios[i], file->topology, &file->errors);
}

static void check_topology(struct input_file *file)
{
    const struct topology *topology =
        topology_read(file->errors.arena, file->path, file->root, &file->errors);

    if (topology == NULL)
        return;
    scenario_check_programs(topology, &file->errors);
    file->topology = topology;
}

static void check_lab(struct input_file *file)
{
    lab_spec_read(file->errors.arena, file->path, file->root, NULL, &file->errors);
}

static void check_policy(struct input_file *file)
{
    struct policy policy = policy_default(file->path);

    policy_file_read(file->root, &policy, &file->errors);
}

static void check_redfish(struct input_file *file)
{
    redfish_file_read(file->root, "", &(struct redfish){0}, &file->errors);
}

const struct input_kind input_kinds[] = {
    {"scenario", "ordeal/scenario-1", scenario_file_fields, check_scenario},
    {"profile", "ordeal/profile-1", profile_file_fields, check_scenario},
    {"topology", "ordeal/topology-1", topology_file_fields, check_topology},
    {"lab", "ordeal/lab-1", lab_file_fields, check_lab},
    {"policy", POLICY_SCHEMA, policy_file_fields, check_policy},
    {"redfish", "ordeal/redfish-1", redfish_file_fields, check_redfish},
    {0},
};

void input_check(struct input_file *file)
{
    const struct yaml_node *schema = yaml_get(file->root, "schema");
    OWNED_BUFFER struct buffer known = BUFFER(1024);

    for (const struct input_kind *kind = input_kinds; kind->name != NULL; kind++) {
        if (schema != NULL && strcmp(schema->text, kind->format) == 0) {
            kind->check(file);
            return;
        }
        buffer_printf(&known, "%s%s", kind == input_kinds ? "" : ", ", kind->format);
    }
    if (schema == NULL)
        yaml_complain(&file->errors, file->root, "missing key schema, expected one of: %s",
                      buffer_text(&known));
    else
        yaml_complain(&file->errors, schema, "unknown schema %s, expected one of: %s", schema->text,
                      buffer_text(&known));
}
