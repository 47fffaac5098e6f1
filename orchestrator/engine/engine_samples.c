/* SPDX-License-Identifier: MIT */
/*
 * The samplers of a run: started on every node, started again when a node comes back, stopped and
 * fetched at the end. No sampler ever ends a run: what is missing is journaled.
 */
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/array.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/engine/engine_logs.h"
#include "orchestrator/engine/engine_state.h"

enum { START_MS = 5000, STOP_MS = 8000, STOP_POLL_MS = 50, LIST_MS = 5000, LOGINS_MS = 500 };

static void journal_missing(struct engine *engine, const char *node, const char *file,
                            const char *text)
{
    journal_event(engine->journal, EVENT_samples_missing,
                  json_pack("{s:s, s:s, s:s}", "node", node, "file", file, "text", text));
}

/* From the first client node a superuser logs in all the time, when somebody wants to know. */
static json_t *start_params(const struct engine *engine, const struct topology_node *node)
{
    json_t *params = engine_params(engine);

    if (check_needing(engine->scenario->checks, CHECK_NEEDS_LOGINS) != NULL &&
        engine->topology->url == NULL && node == topology_first(engine->topology, ROLE_CLIENT))
        json_object_set_new(params, "logins_ms", json_integer(LOGINS_MS));
    return params;
}

static json_t *stop_params(const struct engine *engine, const struct topology_node *node)
{
    (void) node;
    return engine_params(engine);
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

void samples_begin(struct engine *engine)
{
    size_t count = 0;

    if (engine->topology->url == NULL)
        logs_begin(engine);
    engine->sampling = true;
    struct cluster_request *requests =
        on_each_node(engine, "sample.start", start_params, START_MS, &count);
    json_t *nodes = json_array();
    for (size_t i = 0; i < count; i++) {
        if (requests[i].status == STATUS_OK)
            json_array_append_new(nodes, json_string(requests[i].node));
        else
            journal_missing(engine, requests[i].node, "all", requests[i].error.message);
        json_decref(requests[i].result);
    }
    journal_event(engine->journal, EVENT_samples_start, json_pack("{s:o}", "nodes", nodes));
}

/* Agents up to 1.0 refuse it. What they cut instead is reported when the run is evaluated. */
static void send_step_times(struct engine *engine, const char *node)
{
    if (engine->step_time_count == 0 || !cluster_connected(engine->cluster, node))
        return;
    json_t *times = json_array();
    for (size_t i = 0; i < engine->step_time_count; i++) {
        json_int_t ago_ns = clock_boot_ns() - engine->step_times_ns[i];

        json_array_append_new(times, json_pack("{s:I}", "ago_ms", ago_ns / NS_PER_MS));
    }
    cluster_post(engine->cluster, node, "sample.keep",
                 json_pack("{s:s, s:o}", "run", engine->run, "times", times), START_MS, NULL, NULL);
}

void samples_keep_now(struct engine *engine)
{
    if (!engine->sampling)
        return;
    ARRAY_APPEND(engine->arena, engine->step_times_ns, engine->step_time_count, clock_boot_ns());
    for (size_t i = 0; i < engine->topology->node_count; i++)
        send_step_times(engine, engine->topology->nodes[i].name);
}

/* --- a node that comes back ------------------------------------------------------------------- */

struct again {
    struct engine *engine;
    const char *node;
};

static void on_started(void *argument, enum status status, const json_t *result,
                       const struct error *error)
{
    struct again *again = argument;

    (void) result;
    if (status != STATUS_OK)
        journal_note(again->engine->journal, "could not restart sampling on %s: %s", again->node,
                     error->message);
}

/* The agent may be another one than before; one that samples already only says so. */
void samples_connected(struct engine *engine, const struct topology_node *node)
{
    if (!engine->sampling)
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

static bool is_sample(const char *name)
{
    const char *dot = strrchr(name, '.');

    return dot != NULL && strcmp(dot, ".ndjson") == 0;
}

static void fetch_from(struct engine *engine, const char *node)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct file_list_reply *spool = NULL;
    struct error error = {0};

    if (CLUSTER_CALL(arena, engine->cluster, node, file_list, engine_params(engine), LIST_MS,
                     &spool, &error) != STATUS_OK) {
        journal_missing(engine, node, "all", error.message);
        return;
    }
    EACH (file, spool->files)
        if (is_sample(file->name) &&
            collect_file(engine, node, file->name, "samples", &error) != STATUS_OK)
            journal_missing(engine, node, file->name, error.message);
}

/* Also of a run whose orchestrator died: then nobody knows whether they run. */
void samples_end(struct engine *engine)
{
    int64_t deadline_ns = deadline_in_ms(STOP_MS);
    struct error error = {0};

    engine->sampling = false;
    while (!all_stopped(engine)) {
        if (deadline_passed(deadline_ns)) {
            journal_note(engine->journal, "a sampler did not stop within %d s", STOP_MS / 1000);
            break;
        }
        if (cluster_pause(engine->cluster, STOP_POLL_MS, &error) != STATUS_OK)
            break;
    }
}

void samples_fetch(struct engine *engine)
{
    for (size_t i = 0; i < engine->topology->node_count && !engine_hurried(engine); i++)
        fetch_from(engine, engine->topology->nodes[i].name);
}
