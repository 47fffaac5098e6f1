/* SPDX-License-Identifier: MIT */
/*
 * Stands in for cluster.h and clock.h when it is linked into a test: calls are answered by the
 * model of ha_model.h at once, time passes only by calls and waits, and every call is
 * kept for the test to look at. One answer of a method on a node can be replaced by a failure. The
 * process can die at any call: fake_calls_left.
 */
#ifndef ORDEAL_TESTS_UNIT_HA_FAKE_H
#define ORDEAL_TESTS_UNIT_HA_FAKE_H

#include "lib/base/buffer.h"
#include "lib/os/loop.h"
#include "tests/unit/topologies/ha/ha_actions.h"
#include "tests/unit/topologies/ha/ha_post.h"
#include "topologies/cluster/cluster.h"

enum { FAKE_CALL_MS = 5 };

static struct buffer fake_calls = {.maximum = 200000};
static struct {
    const char *node, *method;
    enum status status;
    int64_t until_ns; /* 0: for ever */
} fake_failures[4];
static bool fake_aborted;
static struct loop *fake_loop;
static int fake_calls_left = -1; /* of a process that dies at the next one; -1: of one that lives */
static bool fake_last_arrives;   /* the one at which it dies is carried out, and nobody hears */

static inline enum status fake_failure(const struct cluster_request *request)
{
    const struct model_node *node = model_find(request->node);

    for (size_t i = 0; i < sizeof fake_failures / sizeof fake_failures[0]; i++)
        if (fake_failures[i].node != NULL && strcmp(fake_failures[i].node, request->node) == 0 &&
            strcmp(fake_failures[i].method, request->method) == 0 &&
            (fake_failures[i].until_ns == 0 || fake_now_ns < fake_failures[i].until_ns))
            return fake_failures[i].status;
    if (node != NULL && node->silent)
        return STATUS_UNREACHABLE;
    return STATUS_OK;
}

static inline void fake_answer(struct cluster_request *request)
{
    const char *detail = json_text(request->params, "source", NULL);
    struct model_node *node = model_find(request->node);

    if (strcmp(request->method, "load.route") == 0)
        detail = json_text(request->params, "host", "closed");
    if (strcmp(request->method, "power") == 0)
        detail = json_text(request->params, "word", NULL);
    if (strcmp(request->method, "postgres.state") != 0)
        buffer_printf(&fake_calls, "%s %s%s%s\n", request->node, request->method,
                      detail == NULL ? "" : " ", detail == NULL ? "" : detail);
    request->status = fake_failure(request);
    if (request->status == STATUS_OK)
        request->result = node == NULL ? fake_do_elsewhere(request->method, request->params)
                                       : fake_do(node, request->method, request->params);
    else
        error_set(&request->error, request->status, "%s: %s: scripted", request->node,
                  request->method);
    json_decref(request->params);
}

/* Does a call of this process reach anybody? */
static inline bool fake_reaches(void)
{
    if (fake_dead)
        return false;
    fake_dead = fake_calls_left == 0;
    if (fake_calls_left > 0)
        fake_calls_left--;
    return !fake_dead || fake_last_arrives;
}

/* A commit is answered last: what else was asked at the same time may be what it waits for. */
void cluster_call_all(struct cluster *cluster, struct cluster_request *requests, size_t count)
{
    bool reaches = fake_reaches();

    (void) cluster;
    fake_now_ns += FAKE_CALL_MS * NS_PER_MS;
    for (int commits = 0; reaches && commits < 2; commits++)
        for (size_t i = 0; i < count; i++)
            if ((strcmp(requests[i].method, "postgres.quorum-wait") == 0) == (commits == 1))
                fake_answer(&requests[i]);
    for (size_t i = 0; !reaches && i < count; i++)
        json_decref(requests[i].params);
    for (size_t i = 0; (fake_aborted || fake_dead) && i < count; i++)
        requests[i].status = error_set(&requests[i].error, STATUS_ABORTED, "stop condition");
}

enum status cluster_call(struct cluster *cluster, const char *node, const char *method,
                         json_t *params, int64_t timeout_ms, json_t **ret_result, struct error *err)
{
    struct cluster_request request = {
        .node = node, .method = method, .params = params, .timeout_ms = timeout_ms};

    cluster_call_all(cluster, &request, 1);
    if (request.status != STATUS_OK && err != NULL)
        *err = request.error;
    if (request.status == STATUS_OK && ret_result != NULL)
        *ret_result = request.result;
    else
        json_decref(request.result);
    return request.status;
}

enum status cluster_wait(struct cluster *cluster, bool (*done)(void *argument), void *argument,
                         int64_t deadline_ns, struct error *err)
{
    (void) cluster;
    while (!done(argument)) {
        if (fake_dead)
            return error_set(err, STATUS_ABORTED, "dead");
        if (fake_now_ns >= deadline_ns)
            return error_set(err, STATUS_TIMEOUT, "timed out");
        if (fake_loop != NULL && loop_turn(fake_loop, 1, err) != STATUS_OK)
            return err->code;
        fake_now_ns += 10 * NS_PER_MS;
    }
    return STATUS_OK;
}

const char *cluster_address(const struct cluster *cluster, const char *node)
{
    (void) cluster;
    for (size_t i = 0; i < sizeof model_nodes / sizeof model_nodes[0]; i++)
        if (strcmp(model_nodes[i].name, node) == 0)
            return model_nodes[i].address;
    return NULL;
}

bool cluster_connected(const struct cluster *cluster, const char *node)
{
    const struct model_node *at = model_find(node);

    (void) cluster;
    return at == NULL || !at->silent;
}

const char *cluster_run(const struct cluster *cluster)
{
    (void) cluster;
    return "run-1";
}

struct loop *cluster_loop(struct cluster *cluster)
{
    (void) cluster;
    return fake_loop;
}

#endif
