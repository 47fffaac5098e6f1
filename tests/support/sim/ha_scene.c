/* SPDX-License-Identifier: MIT */
#include "tests/support/sim/ha_scene.h"

enum { CONNECT_MS = 1000 };

#define NAMED(text) .name = (text), .application_name = (text)

const struct topology_node scene_nodes[] = {
    {NAMED("n1"), .address = "10.0.0.1", .zone = "a", .roles = ROLE_DATABASE},
    {NAMED("n2"), .address = "10.0.0.2", .zone = "b", .roles = ROLE_DATABASE},
    {NAMED("n3"), .address = "10.0.0.3", .zone = "c", .roles = ROLE_DATABASE},
    {NAMED("c1"), .address = "10.0.0.9", .zone = "a", .roles = ROLE_CLIENT},
    {NAMED("p1"), .address = "10.0.0.254", .zone = "a", .roles = ROLE_POWER},
};

struct scene_event scene_events[SCENE_EVENTS];
size_t scene_event_count;
json_t *scene_memory;
struct buffer scene_calls = {.maximum = 200000};
bool scene_without_load;
struct topology scene_topology;
struct ha scene;
static int64_t scene_ack_ns;
static const char *const power_argv[] = {"power", "{node}", NULL};

static void keep_event(void *, const char *event, const char *node, json_t *details)
{
    if (strcmp(event, "ha.memory") == 0) {
        json_decref(sim.dead ? details : scene_memory);
        scene_memory = sim.dead ? scene_memory : details;
        return;
    }
    struct scene_event *kept = &scene_events[scene_event_count++];
    ck_assert_uint_le(scene_event_count, SCENE_EVENTS);
    *kept = (struct scene_event){.name = event, .details = details, .at_ns = sim.now_ns};
    snprintf(kept->node, sizeof kept->node, "%s", node);
    snprintf(kept->text, sizeof kept->text, "%s", json_text(details, "text", ""));
}

int64_t scene_last_ack(void *)
{
    if (sim.route != NULL && model_writer() != NULL && !sim_agent(sim.route)->off)
        scene_ack_ns = sim.now_ns;
    return scene_without_load ? 0 : scene_ack_ns;
}

bool scene_note_call(const struct sim_message *request)
{
    const char *detail =
        json_text(request->params, "source", json_text(request->params, "word", NULL));

    if (same(request->method, "load.route"))
        detail = json_text(request->params, "host", "closed");
    if (!same(request->method, "postgres.state") && !same(request->method, "hello"))
        buffer_printf(&scene_calls, "%s %s%s%s\n", request->agent->name, request->method,
                      detail == NULL ? "" : " ", detail == NULL ? "" : detail);
    return true;
}

static void await_connection(const char *name)
{
    ck_assert_int_eq(cluster_wait_connected(scene.cluster, name, deadline_in_ms(CONNECT_MS), NULL),
                     STATUS_OK);
}

void scene_connect(void)
{
    const struct cluster_options options = {.run = "run-1", .no_session = true};
    struct error err = {0};

    cluster_free(scene.cluster);
    ck_assert_msg(cluster_new(&scene_topology, &options, &scene.cluster, &err) == STATUS_OK, "%s",
                  err.message);
    await_connection(NULL);
}

void scene_abort(void)
{
    cluster_abort(scene.cluster, &(struct error){.message = "stop condition"});
}

void set_silent(const char *name, bool silent)
{
    sim_agent(name)->off = silent;
    if (silent)
        sim_disconnect(sim_agent(name));
    else
        await_connection(name);
}

void setup_scene(void)
{
    cluster_free(scene.cluster);
    scene_topology = (struct topology){.name = "scene", .node_count = 5, .nodes = scene_nodes};
    scene_topology.promise.durability = "quorum";
    scene_topology.ha.manager = "manual";
    scene_topology.ha.fence = "control";
    scene_topology.ha.management_network = true;
    scene_topology.ha.detect_ms = 1000;
    scene_topology.control.via = "direct";
    scene_topology.endpoint.managed = true;
    scene_topology.power.off = scene_topology.power.on = power_argv;
    scene =
        (struct ha){.topology = &scene_topology, .event = keep_event, .last_ack = scene_last_ack};
    sim_begin(&scene_topology);
    sim.on_send = scene_note_call;
    scene_connect();
}

void begin(const char *driver)
{
    struct error err = {0};

    scene.driver = ha_find(driver);
    ck_assert_ptr_nonnull(scene.driver);
    ck_assert_msg(scene.driver->begin(&scene, &err) == STATUS_OK, "begin: %s", err.message);
    scene_ack_ns = sim.now_ns;
}

void attend_for(int64_t ms)
{
    struct error err = {0};
    int64_t until_ns = sim.now_ns + ms * NS_PER_MS;

    while (sim.now_ns < until_ns) {
        ck_assert_msg(scene.driver->attend(&scene, &err) == STATUS_OK, "attend: %s", err.message);
        ck_assert_int_eq(cluster_pause(scene.cluster, 50, &err), STATUS_OK);
        model_flow();
    }
}

const struct scene_event *told(const char *name)
{
    for (size_t i = scene_event_count; i > 0; i--)
        if (strcmp(scene_events[i - 1].name, name) == 0)
            return &scene_events[i - 1];
    ck_abort_msg("no event %s; the last: %s\n%s", name,
                 scene_event_count == 0 ? "none" : scene_events[scene_event_count - 1].text,
                 buffer_text(&scene_calls));
}

size_t times_told(const char *name)
{
    size_t times = 0;

    for (size_t i = 0; i < scene_event_count; i++)
        times += strcmp(scene_events[i].name, name) == 0;
    return times;
}

long called(const char *call)
{
    const char *at = strstr(buffer_text(&scene_calls), call);

    return at == NULL ? -1 : at - buffer_text(&scene_calls);
}

void crash_server(const char *name)
{
    model_at(name)->running = model_at(name)->accepting = false;
}

void end_scene(void)
{
    scene.driver->end(&scene);
    for (size_t i = 0; i < scene_event_count; i++)
        json_decref(scene_events[i].details);
    json_decref(scene_memory);
    scene_memory = NULL;
    scene_event_count = 0;
    buffer_done(&scene_calls);
}

void assert_order(const char *first, const char *second)
{
    ck_assert_msg(called(first) >= 0, "not called: %s\n%s", first, buffer_text(&scene_calls));
    ck_assert_msg(called(second) >= 0, "not called: %s\n%s", second, buffer_text(&scene_calls));
    ck_assert_msg(called(first) < called(second), "%s is not before %s:\n%s", first, second,
                  buffer_text(&scene_calls));
}
