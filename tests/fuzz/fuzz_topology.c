/* SPDX-License-Identifier: MIT */
/* Input: a topology. What is accepted is also converted for the agents and for the journal. */
/* Reaches: topology_json topology_session */
#include "lib/base/owned.h"
#include "orchestrator/record/topology_json.h"
#include "tests/fuzz/harness.h"
#include "topologies/topology.h"

static void use(const struct topology *topology)
{
    OWNED_JSON json_t *recorded = topology_json(topology, ha_of(topology, false));

    assert(recorded != NULL);
    for (size_t i = 0; i < topology->node_count; i++) {
        const struct topology_node *node = &topology->nodes[i];
        OWNED_JSON json_t *session = topology_session(topology, node, "run", 1000);

        assert(session != NULL && topology_node(topology, node->name) == node);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = fuzz_write(arena, "input.yaml", data, size);
    struct yaml_errors errors = {.arena = arena};
    struct topology *topology = NULL;
    struct error err = {0};

    if (topology_load(arena, path, &topology, &errors, &err) == STATUS_OK)
        use(topology);
    else
        assert(errors.count > 0 || err.message[0] != '\0');
    return 0;
}
