/* SPDX-License-Identifier: MIT */
/* For test_engine_steps.c: what a test chooses, and the load and HA manager that follow it. */
#ifndef ORDEAL_TESTS_SCRIPTED_CLUSTER_H
#define ORDEAL_TESTS_SCRIPTED_CLUSTER_H

#include <check.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/rpc/rpc.h"
#include "lib/rpc/tls.h"
#include "orchestrator/engine/engine_state.h"
#include "orchestrator/record/record.h"

enum { NODES = 3, CLIENT = 2, WAIT_MS = 5000 };

struct agent {
    int listener;
    SSL_CTX *tls;
    struct rpc *rpc;
    bool rebooted;
};

static struct topology_node nodes[NODES] = {{.name = "n1", .roles = ROLE_DATABASE},
                                            {.name = "n2", .roles = ROLE_DATABASE},
                                            {.name = "c1", .roles = ROLE_CLIENT}};
static struct topology topology = {.name = "t",
                                   .node_count = NODES,
                                   .nodes = nodes,
                                   .promise = {"local", 1000},
                                   .ha = {.manager = "observe", .fence = "none"}};
static struct agent agents[NODES];
static struct engine_options options;
static struct engine *engine;
static struct arena *arena;
static struct record *record;
static char folder[] = "/tmp/ordeal-steps-XXXXXX";

/* What the test has chosen. */
static struct {
    size_t primary, successor;
    int timeline;
    bool diverged;    /* the standby streams, but stays on timeline 1 */
    int64_t after_ms; /* from an injection until `then` */
    void (*then)(void *argument);
    bool stalled, fault_ended; /* nothing is acknowledged; the fault ends by itself */
    int late_polls;            /* n1 reports so many times that its server timed out */
    const char *forbidden;     /* fault that the policies refuse */
    int64_t longest_ms;
    enum status switchover;
    const char *failing; /* a method that fails */
    enum status failure; /* with this code */
    bool overtaken;      /* the guardian's undo is notified twice before the injection's reply */
    const char *first_effect; /* NULL: active */
    int undos;                /* requests so far */
} scene = {.successor = 1, .timeline = 1, .longest_ms = INT64_MAX};

static const char *in_folder(const char *name)
{
    return arena_printf(arena, "%s/%s", folder, name);
}

static void later(int64_t ms, void (*what)(void *argument), void *argument)
{
    loop_at(cluster_loop(engine->cluster), deadline_in_ms(ms), what, argument);
}

/* ---- the load ---- */

/* Adds the members that a test is not about. */
static void notify_status(json_t *status)
{
    OWNED_JSON json_t *rest =
        json_pack("{s:I, s:i, s:i, s:f, s:i, s:i, s:i, s:i, s:n, s:i, s:i, s:i, s:i}", "now_ns",
                  (json_int_t) clock_boot_ns(), "acked", 0, "in_flight", 0, "rate", 0.0, "p50_us",
                  0, "p99_us", 0, "last_ack_ns", 0, "timeline", 0, "writer", "errors", 0, "weak", 0,
                  "workers_alive", 1, "blind_ms", 0);

    json_object_update_missing(status, rest);
    load_notified(engine, &nodes[CLIENT], "load.status", status);
}

static void tell_load(void *argument)
{
    static json_int_t last_ns;

    (void) argument;
    if (!scene.stalled)
        last_ns = clock_boot_ns();
    OWNED_JSON json_t *status = json_pack("{s:I, s:s, s:i}", "last_ack_ns", last_ns, "writer",
                                          nodes[scene.primary].name, "timeline", scene.timeline);
    notify_status(status);
}

static void promote(void *argument)
{
    (void) argument;
    scene.primary = scene.successor;
    scene.timeline++;
}

/* ---- the manager ---- */

static ha_switched *switched;

static void answer_switchover(void *argument)
{
    const struct error error = {.code = scene.switchover, .message = "no candidate"};

    if (scene.switchover == STATUS_OK)
        promote(NULL);
    switched(argument, scene.switchover == STATUS_OK ? &nodes[scene.primary] : NULL,
             scene.switchover == STATUS_OK ? NULL : &error);
}

static void switch_over(struct ha *ha, const struct topology_node *from,
                        const struct topology_node *to, ha_switched *done, void *argument)
{
    (void) ha;
    ck_assert_ptr_eq(from, &nodes[scene.primary]);
    ck_assert_ptr_eq(to, &nodes[scene.successor]);
    switched = done;
    later(100, answer_switchover, argument);
}

static bool predict(const struct ha *ha, enum fault_failure failure, struct ha_window *ret_window)
{
    (void) ha;
    *ret_window = (struct ha_window){100, 900, 1, {{"promotion", 100, 900}}};
    return failure != FAILURE_MANAGER;
}

static enum status attend(struct ha *ha, struct error *err)
{
    (void) ha;
    (void) err;
    return STATUS_OK;
}

static const struct ha_driver manager = {.name = "scripted",
                                         .whose = "nobody",
                                         .predict = predict,
                                         .switchover = switch_over,
                                         .state = ha_ask,
                                         .attend = attend};

/* ---- the record ---- */

/* As it was recorded, or NULL. */
static const json_t *last_event(const char *name)
{
    const struct event *event = record->last[event_kind_of(name)];

    return event == NULL ? NULL : event->source.json;
}

static void read_record(void)
{
    record_close(record);
    ck_assert_int_eq(record_load(arena, options.folder, &record, NULL), STATUS_OK);
    ck_assert_msg(!record->events_lost, "%s", record->defects[0]);
}

/* Returns how long the method took, in ms. */
static int64_t run_method(void)
{
    int64_t began_ns = clock_boot_ns();
    struct error err = {0};

    ck_assert_msg(method_run(engine, &err) == STATUS_OK, "%s", err.message);
    read_record();
    return (clock_boot_ns() - began_ns) / NS_PER_MS;
}

static int64_t ms_between(const char *first, const char *second)
{
    ck_assert_ptr_nonnull(last_event(first));
    ck_assert_ptr_nonnull(last_event(second));
    return (record->last[event_kind_of(second)]->t - record->last[event_kind_of(first)]->t) /
           NS_PER_MS;
}

#endif
