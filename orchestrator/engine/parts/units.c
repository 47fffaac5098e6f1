/* SPDX-License-Identifier: MIT */
/* Has the agents start the services that the run has stopped and that systemd leaves down. */
#include "lib/base/owned.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/record/record.h"

enum { POLL_MS = 2000, ASK_MS = 60000 };

struct node_units {
    struct engine *engine;
    const struct topology_node *node;
    bool watched, asking;
    bool hit;      /* by a fault of this run */
    bool released; /* nothing is measured there any more, so every unit may be started */
    size_t started;
};

struct units_run {
    struct node_units *nodes; /* NULL until they are watched */
    loop_handle timer;
};

static struct units_run *state_of(const struct engine *engine)
{
    return run_part_state(engine, &part_units);
}

static struct node_units *units_of(const struct engine *engine)
{
    const struct units_run *self = state_of(engine);

    return self != NULL ? self->nodes : NULL;
}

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

        JOURNAL(units->engine->journal, unit_started, .node = units->node->name,
                .unit = start->unit,
                .text = arena_printf(units->engine->arena, "Ordeal had to start %s on %s, %s",
                                     start->unit, units->node->name, start->why));
    }
}

static void poll_units(void *argument)
{
    struct engine *engine = argument;

    for (size_t i = 0; i < engine->topology->node_count; i++) {
        struct node_units *units = &state_of(engine)->nodes[i];

        if (!units->watched || units->asking ||
            !cluster_connected(engine->cluster, units->node->name))
            continue;
        units->asking = true;
        cluster_post(engine->cluster, units->node->name,
                     REQUEST_OF(units_start, .run = engine->run, .all = units->released,
                                .faulted = units->hit),
                     ASK_MS, on_started, units);
    }
}

/* An agent whose policy allows no change watches nothing. */
static void units_watch(struct engine *engine)
{
    size_t count = engine->topology->node_count;
    struct cluster_request *requests = arena_array(engine->arena, count, sizeof *requests);
    bool postgres = ha_leaves_postgres_to_systemd(engine->ha.driver);

    state_of(engine)->nodes = arena_array(engine->arena, count, sizeof(struct node_units));
    for (size_t i = 0; i < count; i++)
        requests[i] = (struct cluster_request){
            .node = engine->topology->nodes[i].name,
            REQUEST_OF(units_watch, .run = engine->run, .postgres = postgres),
            .timeout_ms = ASK_MS};
    cluster_call_all(engine->cluster, requests, count);
    for (size_t i = 0; i < count; i++) {
        OWNED_JSON json_t *result = requests[i].result;

        state_of(engine)->nodes[i] = (struct node_units){
            .engine = engine,
            .node = &engine->topology->nodes[i],
            .watched =
                result != NULL && REPLY_OF(engine->arena, units_watch, result)->units.count > 0};
    }
    state_of(engine)->timer =
        loop_every(cluster_loop(engine->cluster), POLL_MS, poll_units, engine);
}

void units_hit(struct engine *engine, const struct topology_node *node)
{
    struct node_units *units = units_of(engine);

    if (units == NULL || node == NULL)
        return;
    units[node - engine->topology->nodes].hit = true;
    units[node - engine->topology->nodes].released = false;
}

void units_release(struct engine *engine, const struct topology_node *node)
{
    struct node_units *units = units_of(engine);

    if (units == NULL)
        return;
    for (size_t i = 0; i < engine->topology->node_count; i++)
        units[i].released |= node == NULL || units[i].node == node;
    poll_units(engine);
}

static bool all_answered(void *argument)
{
    const struct engine *engine = argument;

    for (size_t i = 0; i < engine->topology->node_count; i++)
        if (state_of(engine)->nodes[i].asking)
            return false;
    return true;
}

static void units_end(struct engine *engine)
{
    struct error error = {0};

    if (state_of(engine)->nodes == NULL)
        return;
    loop_remove(cluster_loop(engine->cluster), state_of(engine)->timer);
    poll_units(engine);
    if (cluster_wait(engine->cluster, all_answered, engine, deadline_in_ms(ASK_MS), &error) !=
        STATUS_OK)
        journal_note(engine->journal, "could not check the systemd units: %s", error.message);
}

/* From here on, an HA manager is started if its server runs without it. */
static enum status units_begin(struct engine *engine, struct error *)
{
    units_watch(engine);
    return STATUS_OK;
}

static void units_resume(struct engine *engine, const struct record *record)
{
    units_watch(engine);
    RECORD_EACH (record, fault_inject, event)
        units_hit(engine, topology_node(engine->topology, event->node));
}

const struct run_part part_units = {
    .size = sizeof(struct units_run),
    .begin = units_begin,
    .resume = units_resume,
    .end = units_end,
};
