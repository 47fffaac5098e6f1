/* SPDX-License-Identifier: MIT */
#include "orchestrator/engine/steps/step_end.h"

#include <string.h>

#include "orchestrator/engine/parts/parts.h"

void step_inject(struct step_run *run, const struct target_nodes *nodes, const json_t *params,
                 int64_t hold_ms, const struct ha_state *state)
{
    run->open = run->asking = nodes->count;
    for (size_t i = 0; i < nodes->count; i++)
        injection_start(run, nodes->nodes[i], target_without_self(params, nodes->nodes[i]), hold_ms,
                        state);
}

static void inject_once(struct step_run *run, const struct target_nodes *nodes,
                        const json_t *params, const struct ha_state *state)
{
    step_inject(run, nodes, params, run->step->hold_ms, state);
}

static void on_pause_over(void *argument)
{
    step_ended(argument);
}

static void pause_for_time(struct step_run *run)
{
    run->timer = loop_at(cluster_loop(run->engine->cluster), deadline_in_ms(run->step->pause_ms),
                         on_pause_over, run);
}

static bool has_failed_over(const struct step_run *run)
{
    return load_left(run->engine, &run->writer);
}

static bool has_alerted(const struct step_run *run)
{
    return !alerts_are_awaited(run);
}

const struct step_run *step_until(const struct step_run *run)
{
    for (size_t i = 0; run->step->until != NULL && i < run->engine->scenario->step_count; i++)
        if (strcmp(run->engine->method.steps[i].step->name, run->step->until) == 0)
            return &run->engine->method.steps[i];
    return NULL;
}

static bool other_has_ended(const struct step_run *run)
{
    const struct step_run *other = step_until(run);

    return other != NULL && other->state == STEP_ENDED;
}

const struct end_driver *step_end_driver(const struct step_run *run)
{
    static const struct end_driver drivers[END_KINDS] = {
        [END_AT_TIME] = {inject_once, .pause = pause_for_time},
        [END_AT_FAILOVER] = {inject_once, .has_ended = has_failed_over},
        [END_AT_ALERT] = {inject_once, .has_ended = has_alerted},
        [END_WITH_STEP] = {inject_once, .has_ended = other_has_ended},
        [END_OF_RAMP] = {ramp_inject, .has_ended = ramp_has_measured},
        [END_OF_FLAPS] = {flap_inject},
        [END_WHEN_HEALTHY] = {0}, /* healthy_attend() ends it, outside of the loop */
        [END_BY_PROBE] = {.pause = wait_begin},
    };

    return &drivers[run->step->end - end_conditions];
}
