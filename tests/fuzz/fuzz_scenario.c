/* SPDX-License-Identifier: MIT */
/* Input: a scenario or a profile. What is accepted is also planned and converted for the journal.
 */
/* Reaches: plan_check plan_text scenario_loads_file */
#include "lib/base/owned.h"
#include "orchestrator/scenario/plan.h"
#include "tests/fuzz/harness.h"

static const struct topology *example_topology(void)
{
    static struct arena *arena;
    static struct topology *topology;

    if (topology == NULL) {
        arena = arena_new();
        struct yaml_errors errors = {.arena = arena};
        enum status status =
            topology_load(arena, fuzz_path(arena, "topology.yaml"), &topology, &errors, NULL);
        assert(status == STATUS_OK);
    }
    return topology;
}

static void use(struct arena *arena, const struct scenario *written)
{
    const struct topology *topology = example_topology();
    const struct scenario *scenario =
        scenario_resolve(arena, written, topology, &(struct ha_settings){0});
    OWNED_BUFFER struct buffer text = BUFFER(1 << 20);
    OWNED_JSON json_t *recorded = scenario_json(scenario);
    OWNED_JSON json_t *file = scenario_file_json(recorded);
    struct error err = {0};

    assert(recorded != NULL && file != NULL);
    if (plan_text(arena, scenario, topology, NULL, 1, &text, &err) != STATUS_OK)
        assert(err.message[0] != '\0');
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = fuzz_write(arena, "input.yaml", data, size);
    struct yaml_errors errors = {.arena = arena};
    struct scenario_file file = {0};
    struct error err = {0};

    if (scenario_load(arena, path, example_topology(), &file, &errors, &err) != STATUS_OK)
        assert(errors.count > 0 || err.message[0] != '\0');
    else if (file.scenario != NULL)
        use(arena, file.scenario);
    return 0;
}
