/* SPDX-License-Identifier: MIT */
/*
 * The samplers of a run: started on every node, started again when a node comes back, stopped and
 * fetched at the end. No sampler ever ends a run: what is missing is journaled.
 */
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/list.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/engine/parts/parts.h"

enum { START_MS = 5000, STOP_MS = 8000, STOP_POLL_MS = 50, LOGINS_MS = 500 };

struct samples_run {
    bool wanted; /* on every node, also on one that comes back */
    LIST_OF(int64_t) step_times_ns;
};

static struct samples_run *state_of(const struct engine *engine)
{
    return run_part_state(engine, &part_samples);
}

static void journal_missing(struct engine *engine, const char *node, const char *file,
                            const char *text)
{
    JOURNAL(engine->journal, samples_missing, .node = node, .file = file, .text = text);
}

/* If a check needs it, the first client node tests logins as the superuser, where it has one. */
static json_t *start_params(const struct engine *engine, const struct topology_node *node)
{
    bool logins = check_needing(engine->scenario->checks, CHECK_NEEDS_LOGINS) != NULL &&
                  node == topology_first(engine->topology, ROLE_CLIENT);

    return JSON_OF(sample_start_request, .run = engine->run, .logins_ms = {LOGINS_MS, logins});
}

static json_t *stop_params(const struct engine *engine, const struct topology_node *)
{
    return JSON_OF(sample_stop_request, .run = engine->run);
}

/* The same method on every node that is connected, at the same time. */
static struct cluster_request *on_each_node(struct engine *engine, const char *method,
                                            json_t *(*params_of)(const struct engine *engine,
                                                                 const struct topology_node *node),
                                            int64_t timeout_ms, size_t *ret_count)
{
    size_t nodes = engine->topology->node_count, count = 0;
    struct cluster_request *requests = arena_array(engine->arena, nodes, sizeof *requests);

    for (size_t i = 0; i < nodes; i++) {
        const struct topology_node *node = &engine->topology->nodes[i];

        if (cluster_connected(engine->cluster, node->name))
            requests[count++] = (struct cluster_request){.node = node->name,
                                                         .method = method,
                                                         .params = params_of(engine, node),
                                                         .timeout_ms = timeout_ms};
    }
    cluster_call_all(engine->cluster, requests, count);
    *ret_count = count;
    return requests;
}

static enum status samples_begin(struct engine *engine, struct error *)
{
    size_t count = 0;

    state_of(engine)->wanted = true;
    struct cluster_request *requests =
        on_each_node(engine, "sample.start", start_params, START_MS, &count);
    struct texts nodes = {0};
    for (size_t i = 0; i < count; i++) {
        if (requests[i].status == STATUS_OK)
            LIST_ADD(engine->arena, nodes, requests[i].node);
        else
            journal_missing(engine, requests[i].node, "all", requests[i].error.message);
        json_decref(requests[i].result);
    }
    JOURNAL(engine->journal, samples_start, .nodes = nodes);
    return STATUS_OK;
}

static void send_step_times(struct engine *engine, const char *node)
{
    const struct samples_run *self = state_of(engine);

    if (self->step_times_ns.count == 0 || !cluster_connected(engine->cluster, node))
        return;
    OWNED_ARENA struct arena *arena = arena_new();
    struct step_time *times = arena_array(arena, self->step_times_ns.count, sizeof *times);
    for (size_t i = 0; i < self->step_times_ns.count; i++)
        times[i].ago_ms = (clock_boot_ns() - self->step_times_ns.items[i]) / NS_PER_MS;
    cluster_post(
        engine->cluster, node,
        REQUEST_OF(sample_keep, .run = engine->run, .times = {self->step_times_ns.count, times}),
        START_MS, NULL, NULL);
}

void samples_keep_now(struct engine *engine)
{
    struct samples_run *self = state_of(engine);

    if (!self->wanted)
        return;
    LIST_ADD(engine->arena, self->step_times_ns, clock_boot_ns());
    for (size_t i = 0; i < engine->topology->node_count; i++)
        send_step_times(engine, engine->topology->nodes[i].name);
}

/* --- a node that comes back ------------------------------------------------------------------- */

struct again {
    struct engine *engine;
    const char *node;
};

static void on_started(void *argument, enum status status, const json_t *,
                       const struct error *error)
{
    struct again *again = argument;

    if (status != STATUS_OK)
        journal_note(again->engine->journal, "could not restart sampling on %s: %s", again->node,
                     error->message);
}

/* The agent may have restarted. If it is still sampling, the request changes nothing. */
static void samples_connected(struct engine *engine, const struct topology_node *node)
{
    if (!state_of(engine)->wanted)
        return;
    struct again *again = arena_alloc(engine->arena, sizeof *again);
    *again = (struct again){.engine = engine, .node = node->name};
    cluster_post(engine->cluster, node->name, "sample.start", start_params(engine, node), START_MS,
                 on_started, again);
    send_step_times(engine, node->name);
}

/* --- end -------------------------------------------------------------------------------------- */

/* The files of a sampler that could not be asked lack their end, which the record notices. */
static bool all_stopped(struct engine *engine)
{
    OWNED_ARENA struct arena *arena = arena_new();
    size_t count = 0;
    bool stopped = true;
    struct cluster_request *requests =
        on_each_node(engine, "sample.stop", stop_params, STOP_MS, &count);

    for (size_t i = 0; i < count; i++) {
        if (requests[i].status == STATUS_OK &&
            REPLY_OF(arena, sample_stop, requests[i].result)->running)
            stopped = false;
        json_decref(requests[i].result);
    }
    return stopped;
}

/* Every node is asked, since a resumed run does not know which samplers are running. */
static void samples_end(struct engine *engine)
{
    int64_t deadline_ns = deadline_in_ms(STOP_MS);
    struct error error = {0};

    state_of(engine)->wanted = false;
    while (!all_stopped(engine)) {
        if (deadline_passed(deadline_ns)) {
            journal_note(engine->journal, "a sampler did not stop within %d s", STOP_MS / 1000);
            break;
        }
        if (cluster_pause(engine->cluster, STOP_POLL_MS, &error) != STATUS_OK)
            break;
    }
}

static void samples_fetch(struct engine *engine)
{
    for (size_t i = 0; i < engine->topology->node_count && !engine_hurried(engine); i++)
        collect_files(engine, engine->topology->nodes[i].name, ".ndjson", "samples",
                      EVENT_samples_missing);
}

const struct run_part part_samples = {
    .size = sizeof(struct samples_run),
    .begin = samples_begin,
    .connected = samples_connected,
    .end = samples_end,
    .collect = samples_fetch,
};
