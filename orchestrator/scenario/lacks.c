/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/lacks.h"

#include <string.h>

#include "faults/common/process_set.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/scenario/plan.h"
#include "orchestrator/scenario/step_outlook.h"

static const char *lack_on_node(struct arena *arena, const struct step *step,
                                const struct topology *topology, const struct topology_node *node)
{
    const char *volume = values_text((struct values){step->params}, "volume");
    const char *process = values_text((struct values){step->params}, "process");

    if (volume != NULL && !topology_has_volume(node, volume))
        return arena_printf(arena, "node %s has no volume \"%s\"", node->name, volume);
    if (process == NULL)
        return NULL;
    if (strcmp(process, "manager") == 0 && ha_of(topology, false)->process == NULL)
        return "the topology's HA manager has no daemon that Ordeal knows";
    if (!process_word_is_daemon(process) && (node->roles & ROLE_DATABASE) == 0)
        return arena_printf(arena, "node %s does not run PostgreSQL", node->name);
    return NULL;
}

const char *lacks_on_target(struct arena *arena, const struct step *step,
                            const struct topology *topology)
{
    const char *first = NULL;

    if (step->kind != STEP_FAULT || topology->url != NULL)
        return NULL;
    for (size_t i = 0; i < topology->node_count; i++) {
        if (!target_may_be(&step->target, &topology->nodes[i]))
            continue;
        const char *lack = lack_on_node(arena, step, topology, &topology->nodes[i]);
        if (lack == NULL)
            return NULL;
        first = first != NULL ? first : lack;
    }
    return first != NULL ? first : "no node of the topology fits the target";
}

const char *lacks_for_checks(struct arena *arena, const struct scenario *scenario,
                             const struct topology *topology)
{
    const struct check *check = check_needing(scenario->checks, CHECK_NEEDS_ARCHIVE);

    if (check == NULL || topology->archive.tool != NULL)
        return NULL;
    return arena_printf(arena, "the check %s needs an archive section%s in the topology",
                        check->name, topology->archive.list_only ? " without list-only" : "");
}

/* The command of an action or a switchover may still come from the option --action. */
static const char *lack_of_step(struct arena *arena, const struct step *step,
                                const struct topology *topology, const struct ha_driver *driver)
{
    if (step->optional || (step->kind != STEP_FAULT && step->kind != STEP_POWER))
        return NULL;
    if (plan_needs_power(step) && !topology_has_power(topology))
        return "the topology has no power driver";
    const char *lack = outlook_lack(step, topology, driver);
    return lack != NULL ? lack : lacks_on_target(arena, step, topology);
}

void lacks_complain(const struct scenario *written, const struct topology *topology,
                    struct yaml_errors *errors)
{
    /* What works through a connection string depends on the server's free connections. */
    if (written->optional || topology->url != NULL)
        return;
    const struct scenario *scenario = scenario_resolve(errors->arena, written, topology, NULL);
    const char *file = errors->file, *lack = lacks_for_checks(errors->arena, scenario, topology);

    errors->file = scenario->file;
    if (lack != NULL)
        yaml_complain(errors, NULL, "%s", lack);
    for (size_t i = 0; i < scenario->step_count; i++) {
        const struct step *step = &scenario->steps[i];

        lack = lack_of_step(errors->arena, step, topology, ha_of(topology, scenario->manager_must));
        if (lack != NULL)
            yaml_complain(errors, step->at, "step %s: %s", step->name, lack);
    }
    errors->file = file;
}
