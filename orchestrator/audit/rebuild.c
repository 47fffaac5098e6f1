/* SPDX-License-Identifier: MIT */
#include "orchestrator/audit/rebuild.h"

#include <inttypes.h>
#include <string.h>

#include "lib/base/units.h"
#include "orchestrator/scenario/step_outlook.h"

#define MIB INT64_C(1048576)

int64_t rebuild_largest_mib(const struct facts *facts)
{
    int64_t most = 0;

    for (size_t i = 0; i < facts->topology->node_count; i++) {
        const struct postgres_preflight_reply *server =
            facts_preflight(facts, facts->nodes[i].node);

        if (server != NULL && server->data_bytes > most)
            most = server->data_bytes;
    }
    return most / MIB;
}

static struct rebuild_obstacle lack_of_time(const struct facts *facts, int64_t recovery_ms)
{
    int64_t given_ms = facts->topology->ha.rebuild_ms, mib = rebuild_largest_mib(facts);
    int64_t copy_ms = given_ms > 0 ? given_ms : mib / COPY_MIB_PER_SECOND * 1000;
    char copy[32], recovery[32];

    if (copy_ms <= recovery_ms)
        return (struct rebuild_obstacle){0};
    return (struct rebuild_obstacle){
        .id = "rebuild-time",
        .text = arena_printf(
            facts->arena,
            "a member may have to be rebuilt, which takes %s (%s), but the recovery times out "
            "after %s",
            units_duration_text(copy_ms, copy, sizeof copy),
            given_ms > 0 ? "ha.rebuild-time"
                         : arena_printf(facts->arena, "%" PRId64 " MiB at %d MiB/s", mib,
                                        COPY_MIB_PER_SECOND),
            units_duration_text(recovery_ms, recovery, sizeof recovery)),
        .hint = "Set ha.rebuild-time in the topology to the time that a base backup takes, and "
                "use recovery-limit as the scenario's recovery timeout."};
}

/* An HA manager runs pg_basebackup on what the step leaves, and clears nothing outside it. */
static struct rebuild_obstacle left_to_manager(const struct facts *facts, const struct step *step,
                                               const struct node_facts *node)
{
    const struct postgres_preflight_reply *server = facts_preflight(facts, node->node);
    const char *volume = values_text((struct values){step->params}, "volume");
    struct rebuild_obstacle found = {.node = node->node->name};

    if (server == NULL)
        return found;
    if (server->layout.outside.count > 0 && target_may_be(&step->target, node->node) &&
        (volume == NULL || strcmp(volume, "data") == 0)) {
        found.id = "no-rebuild";
        found.text =
            arena_printf(facts->arena,
                         "step %s erases the data volume, but leaves %s, on which "
                         "pg_basebackup fails: %s could not rebuild this member",
                         step->name, server->layout.outside.items[0], facts->ha->driver->whose);
        found.hint = "Move it to the data volume, or leave this scenario out.";
    } else if (server->layout.obstacles.count > 0) {
        found.id = "not-copyable";
        found.text = arena_printf(facts->arena,
                                  "step %s erases a member, and none could be rebuilt from this "
                                  "one: %s",
                                  step->name, server->layout.obstacles.items[0]);
        found.hint = "Move it out of the data directory, or leave this scenario out.";
    }
    return found;
}

/* The built-in failover may rebuild a member after any fault. */
static struct rebuild_obstacle of_step(const struct facts *facts, const struct scenario *scenario,
                                       const struct step *step)
{
    bool by_ordeal = ha_may(facts->ha->driver, HA_REPOINT);
    struct rebuild_obstacle found = {0};

    if (step->kind == STEP_PAUSE || !(by_ordeal || outlook_erases(step)))
        return found;
    for (size_t i = 0; !by_ordeal && found.text == NULL && i < facts->topology->node_count; i++)
        found = left_to_manager(facts, step, &facts->nodes[i]);
    return found.text != NULL ? found : lack_of_time(facts, scenario->recovery_ms);
}

struct rebuild_obstacle rebuild_obstacle(const struct facts *facts, const struct scenario *scenario)
{
    struct rebuild_obstacle found = {0};

    for (size_t i = 0; found.text == NULL && i < scenario->step_count; i++)
        found = of_step(facts, scenario, &scenario->steps[i]);
    return found;
}
