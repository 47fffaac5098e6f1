/* SPDX-License-Identifier: MIT */
/* A scripted agent, for tests of the cluster's connections. */
#ifndef ORDEAL_TESTS_UNIT_TOPOLOGIES_CLUSTER_FAKE_AGENT_H
#define ORDEAL_TESTS_UNIT_TOPOLOGIES_CLUSTER_FAKE_AGENT_H

#include <check.h>

#include "lib/base/clock.h"
#include "lib/base/version.h"
#include "lib/data/json.h"
#include "lib/rpc/rpc.h"

enum { SKEW_MS = 700000 }; /* by which its boot clock is ahead */

/* What a fake agent does with a request. */
struct fake {
    const char *name;
    int listener, port;
    loop_handle watch;
    struct rpc *rpc;
    int connections, sessions, heartbeats, closed;
    bool mute_heartbeats, refuse_session;
    const char *hello_name, *boot_id, *version;
    json_t *last_params; /* of the last request that is not of the session */
    json_t *session;     /* parameters of the last session.open */
    json_t *held;        /* request of method "hold", unanswered */
};

static inline void answer(struct fake *fake, const json_t *request, json_t *result)
{
    struct error err;

    ck_assert_int_eq(rpc_send(fake->rpc, rpc_result(json_object_get(request, "id"), result), &err),
                     STATUS_OK);
}

static inline void answer_code(struct fake *fake, const json_t *request, int rpc_code,
                               enum status code, const char *text)
{
    struct error failure = {0}, err;

    error_set(&failure, code, "%s", text);
    ck_assert_int_eq(
        rpc_send(fake->rpc, rpc_error(json_object_get(request, "id"), rpc_code, &failure), &err),
        STATUS_OK);
}

static inline void answer_failure(struct fake *fake, const json_t *request, enum status code,
                                  const char *text)
{
    answer_code(fake, request, RPC_CODE_FAILED, code, text);
}

static inline void notify(struct fake *fake, const char *method, json_t *params)
{
    struct error err;

    ck_assert_int_eq(rpc_send(fake->rpc, rpc_notification(method, params), &err), STATUS_OK);
}

static inline int64_t skewed_ns(void)
{
    return clock_boot_ns() + SKEW_MS * NS_PER_MS;
}

static inline bool serve_session(struct fake *fake, const char *method, const json_t *message)
{
    if (strcmp(method, "hello") == 0) {
        answer(fake, message,
               json_pack("{s:s, s:s, s:i, s:s, s:I, s:I}", "node",
                         fake->hello_name != NULL ? fake->hello_name : fake->name, "version",
                         fake->version != NULL ? fake->version : ORDEAL_VERSION "+another",
                         "protocol", RPC_PROTOCOL, "boot_id",
                         fake->boot_id != NULL ? fake->boot_id : "b", "boot_ns",
                         (json_int_t) skewed_ns(), "wall_ns", (json_int_t) 0));
    } else if (strcmp(method, "session.open") == 0) {
        fake->sessions++;
        json_decref(fake->session);
        fake->session = json_incref(json_object_get(message, "params"));
        if (fake->refuse_session)
            answer_failure(fake, message, STATUS_CONFLICT, "run x is active here");
        else
            answer(fake, message,
                   json_pack("{s:s, s:s, s:s, s:[]}", "node", fake->name, "version", "1", "boot_id",
                             "b", "open"));
    } else if (strcmp(method, "session.close") == 0) {
        fake->closed++;
        answer(fake, message, json_object());
    } else if (strcmp(method, "heartbeat") == 0) {
        fake->heartbeats++;
        if (!fake->mute_heartbeats)
            answer(fake, message,
                   json_pack("{s:I, s:I, s:s, s:[], s:n, s:i}", "boot_ns", (json_int_t) skewed_ns(),
                             "wall_ns", (json_int_t) clock_wall_ns(), "boot_id", "b", "faults",
                             "halted", "guardian_ns", 42));
    } else {
        return false;
    }
    return true;
}

static inline void serve(struct fake *fake, const char *method, const json_t *message)
{
    if (strcmp(method, "echo") == 0 || strcmp(method, "file.list") == 0) {
        answer(fake, message, json_incref(json_object_get(message, "params")));
    } else if (strcmp(method, "fail") == 0) {
        answer_failure(fake, message, STATUS_DATABASE, "relation is gone");
    } else if (strcmp(method, "work") == 0) {
        answer(fake, message, json_pack("{s:i}", "job", 7));
        notify(fake, "job.done", json_pack("{s:i, s:{s:s}}", "job", 7, "result", "done", "yes"));
    } else if (strcmp(method, "work.fail") == 0) {
        answer(fake, message, json_pack("{s:i}", "job", 8));
        notify(fake, "job.done",
               json_pack("{s:i, s:{s:s, s:s}}", "job", 8, "error", "code", "timeout", "message",
                         "too slow"));
    } else if (strcmp(method, "hold") == 0) {
        json_decref(fake->held);
        fake->held = json_incref((json_t *) (uintptr_t) message);
    } else if (strcmp(method, "drop") == 0) {
        rpc_free(fake->rpc);
        fake->rpc = NULL;
    } else if (strcmp(method, "shout") == 0) {
        answer(fake, message, json_object());
        notify(fake, "fault.undone", json_object());
        notify(fake, "shouted", json_pack("{s:i}", "acked", 5));
    } else {
        answer_failure(fake, message, STATUS_NOT_FOUND, "no such method");
    }
}

static inline void on_fake_message(void *argument, struct rpc *, json_t *message)
{
    struct fake *fake = argument;
    const char *method = json_text(message, "method", "");

    if (serve_session(fake, method, message))
        return;
    json_decref(fake->last_params);
    fake->last_params = json_incref(json_object_get(message, "params"));
    serve(fake, method, message);
}

static inline void on_fake_closed(void *argument, struct rpc *rpc, const struct error *)
{
    struct fake *fake = argument;

    rpc_free(rpc);
    if (fake->rpc == rpc)
        fake->rpc = NULL;
}

#endif
