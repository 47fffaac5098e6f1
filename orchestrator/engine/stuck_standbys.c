/* SPDX-License-Identifier: MIT */
#include "orchestrator/engine/stuck_standbys.h"

#include "lib/base/owned.h"
#include "lib/data/json.h"

/* A restart would resume a replay that a user has paused. */
static bool is_stuck(const struct ha_member *member)
{
    return member->running && !member->server.replay_paused &&
           (member->server.receiver_wait != NULL || !member_is_catching_up(member));
}

/* None if any member has another problem, since the certification then has to stop anyway. */
static struct texts find_stuck(struct engine *engine)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state = {0};
    struct texts nodes = {0};

    if (engine->ha.driver->state(&engine->ha, arena, &state, NULL) != STATUS_OK ||
        state.primary == NULL)
        return nodes;
    for (size_t i = 0; i < state.count; i++) {
        const struct ha_member *member = &state.members[i];

        if (ha_member_problem(arena, member, ha_primary(&state)) == NULL)
            continue;
        if (!is_stuck(member))
            return (struct texts){0};
        LIST_ADD(engine->arena, nodes, member->node->name);
    }
    return nodes;
}

/* As a fault, so that the node's policy decides, and its guardian completes the restart. */
static enum status restart(struct engine *engine, const char *node, struct error *err)
{
    struct injection *injection =
        injection_new(engine_injector(engine), fault_find("postgres.restart"),
                      arena_printf(engine->arena, "%s-restart", engine->prefix),
                      topology_node(engine->topology, node), json_object(), 0);

    injection_ask(injection, true);
    TRY(injection_await(injection, INJECTION_ASKING, INT64_MAX, err));
    if (injection->state == INJECTION_READY) {
        injection_send(injection, 0, 0);
        TRY(injection_await(injection, INJECTION_SENT, INT64_MAX, err));
    }
    if (injection->result != NULL)
        return STATUS_OK;
    return error_set(err, STATUS_FAILED, "%s", injection->error.message);
}

bool stuck_standbys_restart(struct engine *engine)
{
    const struct texts nodes = find_stuck(engine);
    bool all = nodes.count > 0;

    EACH (node, nodes) {
        struct error error = {0};

        journal_note(engine->journal, "restarting %s, so that the certification can go on", *node);
        bool restarted = restart(engine, *node, &error) == STATUS_OK;
        JOURNAL(engine->journal, member_restarted, .node = *node,
                .failure = restarted ? NULL : error.message);
        all &= restarted;
    }
    return all;
}
