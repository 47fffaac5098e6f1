/* SPDX-License-Identifier: MIT */
#include "orchestrator/audit/risk_gate.h"

#include "orchestrator/audit/rebuild.h"
#include "orchestrator/scenario/data_risk.h"
#include "orchestrator/scenario/owners.h"
#include "orchestrator/scenario/plan.h"

struct consent {
    const struct topology *topology;
    const struct step *step;
    struct error refusal; /* the first */
};

static void note_refusal(void *argument, const struct owner_refusal *refusal)
{
    struct consent *consent = argument;
    const struct topology_node *node = topology_node(consent->topology, refusal->node);

    if (consent->refusal.code != STATUS_OK || !risk_affects(consent->step, consent->topology, node))
        return;
    error_set(&consent->refusal, STATUS_REFUSED, "%s: %s", refusal->node, refusal->text);
    error_hint(&consent->refusal, "%s", refusal->hint);
}

/* Of the nodes that the step affects from any target. */
static enum status ask_consent(const struct facts *facts, struct step step, struct error *err)
{
    struct consent consent = {.topology = facts->topology, .step = &step};

    if (step.kind != STEP_FAULT || fault_cost(step.fault, step.params) < COST_APPLICATION_DATA)
        return STATUS_OK;
    owners_ask(facts->arena, facts->ha->cluster, facts->topology,
               &(struct scenario){.step_count = 1, .steps = &step}, note_refusal, &consent);
    *err = consent.refusal;
    return err->code;
}

static const char *with_node(struct arena *arena, const struct rebuild_obstacle *found)
{
    return found->node != NULL ? arena_printf(arena, "%s: %s", found->node, found->text)
                               : found->text;
}

static enum status check_rebuild(const struct facts *facts, const struct scenario *scenario,
                                 struct buffer *text, struct error *err)
{
    const struct rebuild_obstacle found = rebuild_obstacle(facts, scenario);
    const struct rebuild_warnings warnings = rebuild_warnings(facts, scenario);

    if (found.text != NULL)
        return error_set(err, STATUS_REFUSED, "%s", with_node(facts->arena, &found));
    EACH (warning, warnings)
        buffer_printf(text, "warning: %s\n", with_node(facts->arena, warning));
    return STATUS_OK;
}

void risk_gate_text(const struct facts *facts, const struct scenario *scenario, struct buffer *text)
{
    struct error why = {0};

    for (const struct step *step = scenario->steps; step < scenario->steps + scenario->step_count;
         step++)
        if (ask_consent(facts, *step, &why) != STATUS_OK)
            buffer_printf(text, "cannot     step %s affects %s: %s\n", step->name, why.message,
                          step->optional ? "the step is skipped" : "the run is refused");
    if (check_rebuild(facts, scenario, text, &why) != STATUS_OK)
        buffer_printf(text, "cannot     %s: the run is refused\n", why.message);
}

static enum status check_data(struct facts *facts, struct step step,
                              const struct target_nodes *targets, struct buffer *text,
                              struct error *err)
{
    const char *refusal = risk_step_refusal(facts->arena, &step, facts->topology);

    if (refusal != NULL)
        return error_set(err, STATUS_REFUSED, "%s", refusal);
    if (risk_takes_last_copy(&step, targets, &facts->state, NULL) &&
        risk_needs_option(COST_EVERY_COPY, facts->topology))
        return error_set(err, STATUS_REFUSED,
                         "%s could destroy the data on all nodes: no %s would be left", step.name,
                         plan_needs_power(&step) ? "member" : "healthy member");
    if (!risk_takes_copy(&step) || plan_needs_power(&step))
        return STATUS_OK;
    facts_ask_servers(facts);
    return check_rebuild(
        facts, &(struct scenario){.step_count = 1, .steps = &step, .recovery_ms = INT64_MAX}, text,
        err);
}

enum status risk_gate_single(struct facts *facts, struct step step,
                             const struct target_nodes *targets, bool risk_all_data,
                             struct buffer *text, struct error *err)
{
    const char **names = arena_array(facts->arena, targets->count + 1, sizeof *names);

    for (size_t i = 0; i < targets->count; i++)
        names[i] = targets->nodes[i]->name;
    step.target = (struct target){.nodes = names};
    TRY(ask_consent(facts, step, err));
    if (risk_all_data || check_data(facts, step, targets, text, err) == STATUS_OK)
        return STATUS_OK;
    error_hint(err, RISK_OPTION_HINT);
    return STATUS_REFUSED;
}
