/* SPDX-License-Identifier: MIT */
#include "orchestrator/audit/failover_gate.h"

#include <string.h>

#include "lib/pg/archive_command.h"
#include "orchestrator/audit/member.h"
#include "topologies/archive/archiver.h"
#include "topologies/lab/lab.h"

bool member_archives(const struct facts *facts, const struct topology_node *node)
{
    const struct postgres_preflight_reply *server = facts_preflight(facts, node);

    return server != NULL && member_may_lead(ha_member_of(&facts->state, node)) &&
           strcmp(server->settings.archive_mode, "off") != 0 &&
           !archive_command_discards(server->settings.archive_command);
}

static const struct topology_node *archiving_member(const struct facts *facts)
{
    for (size_t i = 0; i < facts->topology->node_count; i++)
        if (member_archives(facts, facts->nodes[i].node))
            return facts->nodes[i].node;
    return NULL;
}

/* Among all nodes that the target could choose now. */
static bool may_hit_primary_or_dcs(const struct facts *facts, struct target target)
{
    const struct target_scope scope = {
        .topology = facts->topology, .state = &facts->state, .random = &(uint64_t){0}};
    struct target_nodes nodes;

    target.mode = TARGET_ALL;
    if (target_resolve(facts->arena, &target, &scope, &nodes, &(struct error){0}) != STATUS_OK)
        return false;
    for (size_t i = 0; i < nodes.count; i++)
        if (facts->state.primary == NULL || nodes.nodes[i] == facts->state.primary ||
            (nodes.nodes[i]->roles & ROLE_DCS) != 0)
            return true;
    return false;
}

/* An HA manager may fail over although the step expects that it does not. */
static bool may_fail_over(const struct facts *facts, const struct step *step)
{
    if (step->lack != NULL || step->kind == STEP_PAUSE)
        return false;
    if (step->kind == STEP_SWITCHOVER || step->expect.failover == FAILOVER_YES)
        return true;
    if (step->kind == STEP_ACTION)
        return step->expect.failover != FAILOVER_NO;
    return may_hit_primary_or_dcs(facts, step->target.link != NULL
                                             ? target_link_side(facts->arena, &step->target, false)
                                             : step->target);
}

/* Through a connection string, only the user's own command fails over. */
bool failover_gate_applies(const struct facts *facts, const struct step *step)
{
    return facts->topology->url == NULL && archiving_member(facts) != NULL &&
           may_fail_over(facts, step) && !lab_owns(facts->topology);
}

static const char *why_unexamined(const struct facts *facts)
{
    if (archiver_use(facts->topology).archiver == NULL)
        return "the topology has no archive section";
    return facts->facts[FACT_ORIGIN].state == FACT_KNOWN ? facts->archive.unexamined
                                                         : "no node can list it";
}

enum status failover_gate_check(const struct facts *facts, const struct step *step,
                                struct error *err)
{
    const char *why = why_unexamined(facts);

    if (why == NULL || facts->topology->archive.is_own || !failover_gate_applies(facts, step))
        return STATUS_OK;
    error_set(err, STATUS_REFUSED,
              "%s could cause a failover, which adds a timeline to an archive that Ordeal cannot "
              "examine: %s",
              step->name, why);
    error_hint(err, "If this cluster is a copy, its archive may still be the original's. If no "
                    "other cluster uses the archive, add `own-archive: yes` to the topology, or "
                    "pass --own-archive.");
    return STATUS_REFUSED;
}
