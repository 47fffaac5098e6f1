/* SPDX-License-Identifier: MIT */
/* For test_engine_steps.c: agents that answer as the test has chosen. */
#ifndef ORDEAL_TESTS_SCRIPTED_AGENTS_H
#define ORDEAL_TESTS_SCRIPTED_AGENTS_H

#include <string.h>
#include <sys/socket.h>

#include "tests/support/postgres/state_reply.h"
#include "tests/unit/orchestrator/engine/scripted_cluster.h"

static void drop_connection(void *argument)
{
    struct agent *agent = argument;

    scene.fault_ended = true;
    rpc_free(agent->rpc);
    agent->rpc = NULL;
}

static void reboot(void *argument)
{
    struct agent *agent = argument;

    agent->rebooted = true;
    drop_connection(agent);
}

static json_t *refusals_of(const json_t *params)
{
    const json_t *faults = json_object_get(params, "faults");
    json_t *refusals = json_array();

    for (size_t i = 0; i < json_array_size(faults); i++) {
        const json_t *fault = json_array_get(faults, i);

        if (json_number(fault, "hold_ms", 0) > scene.longest_ms ||
            (scene.forbidden != NULL &&
             strcmp(json_text(fault, "fault", ""), scene.forbidden) == 0))
            json_array_append_new(refusals, json_pack("{s:i, s:s, s:s}", "fault", (int) i,
                                                      "message", "not here", "hint", ""));
    }
    return json_pack("{s:o}", "refusals", refusals);
}

static json_t *result_of(struct agent *agent, const char *method, const json_t *params)
{
    size_t index = (size_t) (agent - agents);
    json_int_t now_ns = clock_boot_ns();
    const char *boot_id = agent->rebooted ? "b" : "a";

    if (strcmp(method, "hello") == 0)
        return json_pack("{s:s, s:s, s:i, s:s, s:I, s:I}", "node", nodes[index].name, "version",
                         "1", "protocol", RPC_PROTOCOL, "boot_id", boot_id, "boot_ns", now_ns,
                         "wall_ns", (json_int_t) clock_wall_ns());
    if (strcmp(method, "session.open") == 0)
        return json_pack("{s:s, s:s, s:s, s:[]}", "node", nodes[index].name, "version", "1",
                         "boot_id", boot_id, "open");
    if (strcmp(method, "heartbeat") == 0)
        return json_pack("{s:I, s:I, s:s, s:[], s:n, s:i}", "boot_ns", now_ns, "wall_ns",
                         (json_int_t) clock_wall_ns(), "boot_id", boot_id, "faults", "halted",
                         "guardian_ns", 0);
    if (strcmp(method, "load.stop") == 0) {
        engine->loads[0].ended = true;
        scene.late_polls = 2;
    }
    if (strcmp(method, "postgres.state") == 0 && index == 0 && scene.late_polls-- > 0)
        return state_reply(
            json_pack("{s:b, s:s}", "running", true, "error", "could not connect: timed out"));
    if (strcmp(method, "postgres.state") == 0)
        return state_reply(json_pack("{s:b, s:b, s:i, s:{s:s}, s:[{s:s, s:s}]}", "accepting", true,
                                     "in_recovery", index != scene.primary, "timeline",
                                     scene.diverged && index != scene.primary ? 1 : scene.timeline,
                                     "receiver", "status", "streaming", "standbys", "name",
                                     nodes[1 - scene.primary].name, "state", "streaming"));
    if (strcmp(method, "node.permits") == 0)
        return refusals_of(params);
    if (strcmp(method, "fault.inject") == 0) {
        if (scene.then != NULL)
            later(scene.after_ms, scene.then, agent);
        scene.then = NULL;
        return json_pack(
            "{s:O, s:{}, s:I, s:I, s:n, s:{s:s, s:s, s:{}}}", "uid", json_object_get(params, "uid"),
            "record", "f0_ns", now_ns, "f1_ns", now_ns, "silenced_ns", "effect", "state",
            scene.first_effect != NULL ? scene.first_effect : "active", "text", "", "numbers");
    }
    if (strcmp(method, "fault.undo") == 0)
        return json_pack("{s:s, s:s, s:{}, s:s, s:I}", "state", "absent", "text", "", "numbers",
                         "by", agent->rebooted ? "boot" : "agent", "undone_ns", now_ns);
    if (strcmp(method, "recover") == 0)
        return json_pack("{s:[], s:[]}", "undone", "failed");
    if (strcmp(method, "logs.collect") == 0)
        return json_pack("{s:s}", "file", "log");
    if (strcmp(method, "file.read") == 0) /* SET a.b = 'sesame' */
        return json_pack("{s:s, s:i, s:b}", "data", "U0VUIGEuYiA9ICdzZXNhbWUn", "size", 18, "end",
                         true);
    if (strcmp(method, "fault.supported") == 0)
        return json_pack("{s:b, s:s, s:s}", "supported", true, "reason", "", "hint", "");
    return json_pack("{s:s, s:s, s:{}, s:{s:I}}", "state", scene.fault_ended ? "absent" : "active",
                     "text", "", "numbers", "record", "begun_ns", now_ns);
}

static void notify_undone(struct rpc *rpc, const json_t *request)
{
    json_t *params = json_pack("{s:O, s:s, s:s, s:I}", "uid", json_object_get(request, "uid"), "by",
                               "lease", "state", "absent", "at_ns", (json_int_t) clock_boot_ns());

    ck_assert_int_eq(rpc_send(rpc, rpc_notification("fault.undone", params), NULL), STATUS_OK);
}

static void on_message(void *argument, struct rpc *rpc, json_t *message)
{
    const char *method = json_text(message, "method", "");
    const json_t *params = json_object_get(message, "params"), *id = json_object_get(message, "id");
    const struct error failure = {.code = scene.failure, .message = "it failed"};
    bool injects = strcmp(method, "fault.inject") == 0;

    scene.undos += strcmp(method, "fault.undo") == 0;
    for (int i = 0; injects && scene.overtaken && i < 2; i++)
        notify_undone(rpc, params);
    if (injects && strcmp(json_text(params, "fault", ""), "node.reboot") == 0) {
        later(0, reboot, argument);
        return;
    }
    json_t *reply = scene.failing != NULL && strcmp(method, scene.failing) == 0
                        ? rpc_error(id, RPC_CODE_FAILED, &failure)
                        : rpc_result(id, result_of(argument, method, params));
    ck_assert_int_eq(rpc_send(rpc, reply, NULL), STATUS_OK);
}

static void on_closed(void *argument, struct rpc *rpc, const struct error *reason)
{
    struct agent *agent = argument;

    (void) reason;
    rpc_free(rpc);
    agent->rpc = NULL;
}

static void on_accept(void *argument, short events)
{
    static const struct rpc_events handlers = {.message = on_message, .closed = on_closed};
    struct agent *agent = argument;
    int fd = accept4(agent->listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    struct error err;

    (void) events;
    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(rpc_new(cluster_loop(engine->cluster), agent->tls, fd, true, NULL, WAIT_MS,
                             &handlers, agent, &agent->rpc, &err),
                     STATUS_OK);
}

#endif
