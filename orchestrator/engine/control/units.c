/* SPDX-License-Identifier: MIT */
/* Has the agents start the services that the run has stopped and that systemd leaves down. */
#include "lib/base/owned.h"
#include "orchestrator/engine/engine_state.h"

enum { POLL_MS = 2000, ASK_MS = 60000 };

struct node_units {
    struct engine *engine;
    const struct topology_node *node;
    bool watched, asking;
    bool hit;      /* by a fault of this run */
    bool released; /* nothing is measured there any more, so every unit may be started */
    size_t started;
};

static void on_started(void *argument, enum status status, const json_t *result,
                       const struct error *error)
{
    struct node_units *units = argument;
    OWNED_ARENA struct arena *arena = arena_new();
    const struct units_start_reply *reply = REPLY_OF(arena, units_start, result);

    units->asking = false;
    if (status != STATUS_OK && cluster_connected(units->engine->cluster, units->node->name))
        journal_note(units->engine->journal, "could not check the systemd units of %s: %s",
                     units->node->name, error->message);
    for (; reply != NULL && units->started < reply->started.count; units->started++) {
        const struct started_unit *start = &reply->started.items[units->started];

        journal_event(units->engine->journal, EVENT_unit_started,
                      json_pack("{s:s, s:s, s:o}", "node", units->node->name, "unit", start->unit,
                                "text",
                                json_sprintf("Ordeal had to start %s on %s, %s", start->unit,
                                             units->node->name, start->why)));
    }
}

static void poll_units(void *argument)
{
    struct engine *engine = argument;

    for (size_t i = 0; i < engine->topology->node_count; i++) {
        struct node_units *units = &engine->units[i];

        if (!units->watched || units->asking ||
            !cluster_connected(engine->cluster, units->node->name))
            continue;
        units->asking = true;
        cluster_post(engine->cluster, units->node->name, "units.start",
                     json_pack("{s:s, s:b, s:b}", "run", engine->run, "all", units->released,
                               "faulted", units->hit),
                     ASK_MS, on_started, units);
    }
}

/* An agent that is too old for this, or whose policy allows no change, watches nothing. */
void units_watch(struct engine *engine)
{
    size_t count = engine->topology->node_count;
    struct cluster_request *requests = arena_array(engine->arena, count, sizeof *requests);
    bool postgres = ha_leaves_postgres_to_systemd(engine->ha.driver);

    engine->units = arena_array(engine->arena, count, sizeof *engine->units);
    for (size_t i = 0; i < count; i++)
        requests[i] = (struct cluster_request){
            .node = engine->topology->nodes[i].name,
            .method = "units.watch",
            .params = json_pack("{s:s, s:b}", "run", engine->run, "postgres", postgres),
            .timeout_ms = ASK_MS};
    cluster_call_all(engine->cluster, requests, count);
    for (size_t i = 0; i < count; i++) {
        OWNED_JSON json_t *result = requests[i].result;

        engine->units[i] = (struct node_units){
            .engine = engine,
            .node = &engine->topology->nodes[i],
            .watched =
                result != NULL && REPLY_OF(engine->arena, units_watch, result)->units.count > 0};
    }
    engine->units_timer = loop_every(cluster_loop(engine->cluster), POLL_MS, poll_units, engine);
}

void units_hit(struct engine *engine, const struct topology_node *node)
{
    if (engine->units == NULL || node == NULL)
        return;
    engine->units[node - engine->topology->nodes].hit = true;
    engine->units[node - engine->topology->nodes].released = false;
}

void units_release(struct engine *engine, const struct topology_node *node)
{
    if (engine->units == NULL)
        return;
    for (size_t i = 0; i < engine->topology->node_count; i++)
        engine->units[i].released |= node == NULL || engine->units[i].node == node;
    poll_units(engine);
}

static bool all_answered(void *argument)
{
    const struct engine *engine = argument;

    for (size_t i = 0; i < engine->topology->node_count; i++)
        if (engine->units[i].asking)
            return false;
    return true;
}

void units_end(struct engine *engine)
{
    struct error error = {0};

    if (engine->units == NULL)
        return;
    loop_remove(cluster_loop(engine->cluster), engine->units_timer);
    poll_units(engine);
    if (cluster_wait(engine->cluster, all_answered, engine, deadline_in_ms(ASK_MS), &error) !=
        STATUS_OK)
        journal_note(engine->journal, "could not check the systemd units: %s", error.message);
}
