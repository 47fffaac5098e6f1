/* SPDX-License-Identifier: MIT */
/*
 * A step that switches its fault on and off. Each period is an injection of its own, with its own
 * undo record and lease, on the nodes of the first. There are at least two periods, and no further
 * one begins after `for` has passed.
 */
#include "lib/data/json.h"
#include "lib/data/random.h"
#include "orchestrator/engine/engine_state.h"
#include "orchestrator/engine/steps/data_gate.h"
#include "orchestrator/scenario/data_risk.h"

enum { OBSERVED_MS = 500 }; /* room for the last observation of a fault that builds up */

struct flap_run {
    struct target_nodes nodes;
    const json_t *params;
    bool repeated;
    uint64_t random; /* its own, so that a replay has the same periods */
};

static int64_t varied_ms(const struct step_run *run, int64_t ms)
{
    enum { STEPS = 1000 };
    double part = (double) (random_next(&run->flap->random) % (2 * STEPS + 1)) / STEPS - 1;

    return ms + (int64_t) ((double) ms * part * run->step->flap.vary_percent / 100);
}

static void switch_on(struct step_run *run, const struct ha_state *state)
{
    const struct flap_run *self = run->flap;
    int64_t hold_ms = varied_ms(run, run->step->flap.active_ms);

    step_inject(run, &self->nodes, self->params, MAX(hold_ms, run->step->settle_ms + OBSERVED_MS),
                state);
}

void flap_surveyed(struct step_run *run, const struct ha_state *state)
{
    const struct gate_answer answer = data_gate_ask(run, &run->flap->nodes, state);

    if (answer.reason == NULL) {
        switch_on(run, state);
        return;
    }
    run->engine->method.refused |= answer.unproven;
    step_skip(run, "-", answer.reason);
    step_ended(run);
}

/* A survey waits for the members that the fault has just cut off, so only the data gate gets one.
 */
static void on_pause_over(void *argument)
{
    struct step_run *run = argument;

    run->flap->repeated = true;
    if (risk_takes_copy(run->step))
        step_survey(run);
    else
        switch_on(run, &(struct ha_state){0});
}

void flap_inject(struct step_run *run, const struct target_nodes *nodes, const json_t *params,
                 const struct ha_state *state)
{
    struct engine *engine = run->engine;

    run->flap = arena_alloc(engine->arena, sizeof *run->flap);
    *run->flap = (struct flap_run){*nodes, json_own(engine->arena, json_deep_copy(params)), false,
                                   engine->options->seed + run->index};
    switch_on(run, state);
}

static bool has_failed(const struct step_run *run)
{
    EACH_INJECTION (injection, run->engine)
        if (injection->run == run && injection->state != INJECTION_UNDONE)
            return true;
    return run->effective_ns == 0;
}

void flap_pause(struct step_run *run)
{
    int64_t next_ns = deadline_in_ms(varied_ms(run, run->step->flap.pause_ms));

    if (run->state != STEP_RUNNING || engine_aborted(run->engine) || has_failed(run) ||
        (run->flap->repeated && next_ns >= run->effective_ns + run->step->hold_ms * NS_PER_MS))
        step_ended(run);
    else
        run->timer = loop_at(cluster_loop(run->engine->cluster), next_ns, on_pause_over, run);
}
