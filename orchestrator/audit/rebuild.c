/* SPDX-License-Identifier: MIT */
#include "orchestrator/audit/rebuild.h"

#include <inttypes.h>
#include <string.h>

#include "lib/base/units.h"
#include "orchestrator/scenario/data_risk.h"
#include "orchestrator/scenario/plan.h"

static constexpr int64_t MIB = 1048576;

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

/* A named timeout is extended while the copy makes progress. */
static struct rebuild_obstacle lack_of_time(const struct facts *facts,
                                            const struct scenario *scenario)
{
    int64_t recovery_ms = scenario->recovery_ms;
    int64_t given_ms = facts->topology->ha.rebuild_ms, mib = rebuild_largest_mib(facts);
    int64_t copy_ms = given_ms > 0 ? given_ms : mib / COPY_MIB_PER_SECOND * 1000;
    char copy[32], recovery[32];

    if (scenario->recovery.name != LIMIT_NONE || copy_ms <= recovery_ms)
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
        .hint = "Use recovery-limit as the scenario's recovery timeout."};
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
                         "step %s can destroy the data volume, but leaves %s, on which "
                         "pg_basebackup fails: %s could not rebuild this member",
                         step->name, server->layout.outside.items[0], facts->ha->driver->whose);
        found.hint = "Move it to the data volume, or leave this scenario out.";
    } else if (server->layout.obstacles.count > 0) {
        found.id = "not-copyable";
        found.text =
            arena_printf(facts->arena,
                         "step %s can destroy a member's data, and no member could be rebuilt "
                         "from this one: %s",
                         step->name, server->layout.obstacles.items[0]);
        found.hint = "Move it out of the data directory, or leave this scenario out.";
    }
    return found;
}

/* It may cost the copy of a member, and not by a loss of power. */
static bool is_disk_fault(const struct facts *facts, const struct step *step)
{
    for (size_t i = 0; i < facts->topology->node_count; i++)
        if ((facts->nodes[i].node->roles & ROLE_DATABASE) != 0 &&
            target_may_be(&step->target, facts->nodes[i].node))
            return risk_takes_copy(step) && !plan_needs_power(step);
    return false;
}

/* The built-in failover may rebuild a member after any fault. */
static struct rebuild_obstacle of_step(const struct facts *facts, const struct scenario *scenario,
                                       const struct step *step)
{
    bool by_ordeal = ha_may(facts->ha->driver, HA_REPOINT);
    struct rebuild_obstacle found = {0};

    if (step->kind == STEP_PAUSE || !(by_ordeal || is_disk_fault(facts, step)))
        return found;
    for (size_t i = 0; !by_ordeal && found.text == NULL && i < facts->topology->node_count; i++)
        found = left_to_manager(facts, step, &facts->nodes[i]);
    return found.text == NULL && (by_ordeal || risk_erases(step)) ? lack_of_time(facts, scenario)
                                                                  : found;
}

struct rebuild_obstacle rebuild_obstacle(const struct facts *facts, const struct scenario *scenario)
{
    struct rebuild_obstacle found = {0};

    for (size_t i = 0; found.text == NULL && i < scenario->step_count; i++)
        found = of_step(facts, scenario, &scenario->steps[i]);
    return found;
}

static void warn_of_links(const struct facts *facts, const struct topology_node *node,
                          struct rebuild_warnings *warnings)
{
    const struct postgres_preflight_reply *server = facts_preflight(facts, node);

    for (size_t i = 0; server != NULL && i < server->layout.links.count; i++)
        LIST_ADD(facts->arena, *warnings, .id = "rebuild-layout", .node = node->name,
                 .text = arena_printf(facts->arena,
                                      "%s is a symbolic link, and may be a plain directory after "
                                      "%s has rebuilt this member",
                                      server->layout.links.items[i], facts->ha->driver->whose),
                 .hint = "For pg_wal, give pg_basebackup the option waldir, and move the old WAL "
                         "aside first, as in docs/recommended.md. Check the layout after the run.");
}

struct rebuild_warnings rebuild_warnings(const struct facts *facts, const struct scenario *scenario)
{
    const struct rebuild_obstacle slow = lack_of_time(facts, scenario);
    struct rebuild_warnings warnings = {0};
    bool may_rebuild = false;

    for (size_t i = 0; i < scenario->step_count; i++)
        may_rebuild = may_rebuild || is_disk_fault(facts, &scenario->steps[i]);
    if (!may_rebuild || ha_may(facts->ha->driver, HA_REPOINT))
        return warnings;
    if (slow.text != NULL)
        LIST_ADD(facts->arena, warnings, .id = slow.id, .text = slow.text, .hint = slow.hint);
    for (size_t i = 0; i < facts->topology->node_count; i++)
        warn_of_links(facts, facts->nodes[i].node, &warnings);
    return warnings;
}
