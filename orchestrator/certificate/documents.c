/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/documents.h"

#include <string.h>

#include "orchestrator/base/exit_code.h"

#define DOCUMENT OBJECT
#define SCHEMA_FILE "orchestrator/certificate/documents.def"
#include "lib/schema/schema_tables.def"

/* A table cannot describe the members of a map. */
static enum status check_maps(struct arena *arena, const char *file, struct values nodes,
                              struct values unfinished, struct error *err)
{
    struct certified_node node;
    struct certified_server server;
    struct unfinished_run run;

    EACH_KEY (name, nodes) {
        const char *what = arena_printf(arena, "%s: node %s", file, name);
        const json_t *json = values_in(nodes, name).json;

        TRY(schema_load(arena, certified_node_schema(), json, what, false, &node, err));
        if ((node.roles & 1U << NODE_DATABASE) != 0)
            TRY(schema_load(arena, certified_server_schema(), json, what, false, &server, err));
    }
    EACH_KEY (name, unfinished)
        TRY(schema_load(arena, unfinished_run_schema(), values_in(unfinished, name).json,
                        arena_printf(arena, "%s: %s", file, name), false, &run, err));
    return STATUS_OK;
}

enum status certificate_load(struct arena *arena, json_t *json, struct certificate *ret_certificate,
                             struct error *err)
{
    const struct values all = {json}, scenarios = values_in(all, "scenarios");
    const char *schema = values_text(all, "schema");
    struct certified_run run;

    if (schema != NULL && strcmp(schema, CERTIFICATE_SCHEMA) != 0)
        return error_set(err, STATUS_UNSUPPORTED, "its schema is %s, not " CERTIFICATE_SCHEMA,
                         schema);
    TRY(schema_load(arena, certificate_schema(), json, CERTIFICATE_JSON, false, ret_certificate,
                    err));
    ret_certificate->source = json;
    for (size_t i = 0; i < ret_certificate->scenarios.count; i++) {
        const struct certified_scenario *scenario = &ret_certificate->scenarios.items[i];

        if (scenario->verdict == TEST_PASS || scenario->run != NULL || scenario->rpo != NULL)
            TRY(schema_load(arena, certified_run_schema(), values_at(scenarios, i).json,
                            arena_printf(arena, CERTIFICATE_JSON ": scenarios[%zu]", i), false,
                            &run, err));
    }
    return check_maps(arena, CERTIFICATE_JSON, ret_certificate->cluster.nodes,
                      ret_certificate->unfinished, err);
}

enum status saved_state_load(struct arena *arena, const json_t *json, struct saved_state *ret_state,
                             struct error *err)
{
    TRY(schema_load(arena, saved_state_schema(), json, CERTIFICATE_STATE, false, ret_state, err));
    if (ret_state->started_s <= 0)
        return error_set(err, STATUS_INVALID, CERTIFICATE_STATE ": \"started_s\" is out of range");
    return check_maps(arena, CERTIFICATE_STATE, ret_state->cluster.nodes, ret_state->unfinished,
                      err);
}

const struct certified_scenario *certificate_longest(const struct certificate *certificate)
{
    const struct certified_scenario *longest = NULL;

    EACH (scenario, certificate->scenarios)
        if (scenario->rto != NULL && !scenario->imposed_outage &&
            scenario->rto->ms > (longest != NULL ? longest->rto->ms : 0))
            longest = scenario;
    return longest;
}

const struct certified_scenario *certificate_slowest_rebuild(const struct certificate *certificate)
{
    const struct certified_scenario *slowest = NULL;

    EACH (scenario, certificate->scenarios)
        if (scenario->redundancy != NULL &&
            (slowest == NULL || scenario->redundancy->ms > slowest->redundancy->ms))
            slowest = scenario;
    return slowest;
}

enum load_level certified_load(const struct certified_scenario *scenario)
{
    return scenario->conditions != NULL ? scenario->conditions->load : load_level_is_absent;
}

int certificate_exit_code(const struct certificate *certificate)
{
    if (certificate->verdict == CERTIFIED_PASS)
        return EXIT_PASS;
    return certificate->verdict == CERTIFIED_FAIL ? EXIT_FAIL : EXIT_INCONCLUSIVE;
}
