/* SPDX-License-Identifier: MIT */
/* Keeps engine->method.connections current while a step on a proxy or a DCS member is still to
 * come. */
#include "orchestrator/engine/engine_state.h"

enum { ASK_MS = 3000 };

struct connections_poll {
    struct engine *engine;
    const char *node;
    bool waiting;
};

static bool are_needed(const struct engine *engine)
{
    for (size_t i = 0; i < engine->scenario->step_count; i++)
        if (engine->method.steps[i].state < STEP_RUNNING &&
            usage_matters(&engine->method.steps[i].step->target))
            return true;
    return false;
}

void connections_begin(struct engine *engine)
{
    if (!are_needed(engine))
        return;
    engine->method.connections = usage_ask(engine->arena, engine->cluster, engine->topology);
    engine->method.connections_polls =
        arena_array(engine->arena, engine->topology->node_count, sizeof(struct connections_poll));
}

static void on_answer(void *argument, enum status status, const json_t *result,
                      const struct error *)
{
    struct connections_poll *poll = argument;

    poll->waiting = false;
    if (status == STATUS_OK)
        json_object_set_new(poll->engine->method.connections, poll->node, json_deep_copy(result));
    else if (status == STATUS_UNREACHABLE)
        json_object_del(poll->engine->method.connections, poll->node);
}

void connections_refresh(struct engine *engine)
{
    for (size_t i = 0; are_needed(engine) && i < engine->topology->node_count; i++) {
        struct connections_poll *poll = &engine->method.connections_polls[i];

        if (poll->waiting)
            continue;
        *poll = (struct connections_poll){engine, engine->topology->nodes[i].name, true};
        cluster_post(engine->cluster, poll->node, "node.connections", NULL, ASK_MS, on_answer,
                     poll);
    }
}
