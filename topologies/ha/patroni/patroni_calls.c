/* SPDX-License-Identifier: MIT */
#include "topologies/ha/patroni/patroni_calls.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/json.h"

enum { GET_MS = 3000, MARGIN_MS = 2000, HTTP_OK = 200 };
enum { HTTP_UNAUTHORIZED = 401, HTTP_FORBIDDEN = 403, HTTP_SERVER_ERROR = 500 };

static const json_t *body_of(const struct ha_request_reply *reply)
{
    return reply->status == HTTP_OK && values_is_object(reply->body) ? reply->body.json : NULL;
}

static void take_answer(struct arena *arena, const char *path, struct cluster_request *request,
                        struct patroni_reply *answer)
{
    OWNED_JSON json_t *result = request->result;

    if (request->status != STATUS_OK) {
        answer->problem = arena_strdup(arena, request->error.message);
        return;
    }
    const struct ha_request_reply *reply = REPLY_OF(arena, ha_request, result);
    answer->body = body_of(reply);
    if (answer->body == NULL)
        answer->problem = arena_printf(arena, "GET %s returned HTTP status %d and no JSON object",
                                       path, (int) reply->status);
}

enum status patroni_ask_all(struct ha *ha, struct arena *arena, const char *path,
                            struct patroni_replies *ret_answers, struct error *err)
{
    size_t most = ha->topology->node_count, count = 0;
    struct cluster_request *requests = arena_array(arena, most, sizeof *requests);
    struct patroni_reply **asked = arena_array(arena, most, sizeof(struct patroni_reply *));
    struct patroni_replies answers = {.items = arena_array(arena, most, sizeof *answers.items)};
    enum status status = STATUS_OK;

    for (size_t i = 0; i < most; i++) {
        const struct topology_node *node = &ha->topology->nodes[i];

        if ((node->roles & ROLE_DATABASE) == 0)
            continue;
        struct patroni_reply *answer = &answers.items[answers.count++];
        answer->node = node;
        if (!cluster_connected(ha->cluster, node->name)) {
            answer->problem = "agent is not connected";
            continue;
        }
        requests[count] = (struct cluster_request){
            .node = node->name,
            REQUEST_OF(ha_request, .path = path, .timeout_ms = KNOWN(GET_MS)),
            .timeout_ms = GET_MS + MARGIN_MS};
        asked[count++] = answer;
    }
    if (count > 0)
        cluster_call_all(ha->cluster, requests, count);
    for (size_t i = 0; i < count; i++) {
        take_answer(arena, path, &requests[i], asked[i]);
        if (requests[i].status == STATUS_ABORTED)
            status = error_set(err, STATUS_ABORTED, "%s", requests[i].error.message);
    }
    *ret_answers = answers;
    return status;
}

/* ---- without blocking ---- */

struct call {
    const struct topology *topology;
    void (*got)(void *argument, const json_t *body);
    ha_switched *switched;
    void *argument;
};

static struct call *keep(struct call call)
{
    struct call *kept = malloc(sizeof *kept);

    if (kept == NULL)
        abort(); /* as an arena does */
    *kept = call;
    return kept;
}

static void on_got(void *argument, enum status status, const json_t *result, const struct error *)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct call *call = argument;

    call->got(call->argument,
              status == STATUS_OK ? body_of(REPLY_OF(arena, ha_request, result)) : NULL);
    free(call);
}

void patroni_ask(struct ha *ha, const struct topology_node *node, const char *path,
                 void (*done)(void *argument, const json_t *body), void *argument)
{
    cluster_post(
        ha->cluster, node->name, REQUEST_OF(ha_request, .path = path, .timeout_ms = KNOWN(GET_MS)),
        GET_MS + MARGIN_MS, on_got, keep((struct call){.got = done, .argument = argument}));
}

const struct topology_node *patroni_switched_to(const struct topology *topology,
                                                const json_t *result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct ha_switchover_reply *reply = REPLY_OF(arena, ha_switchover, result);
    const char *body = values_text(reply->source, "body"), *text = body != NULL ? body : "";
    const char *quote = strchr(text, '"');
    const struct topology_node *node = NULL;
    int64_t code = reply->status;

    /* 'Successfully switched over to "b"', or 'Switched over to "c" instead of "b"' */
    if (code == HTTP_OK && quote != NULL)
        node = topology_member(topology, arena_strndup(arena, quote + 1, strcspn(quote + 1, "\"")));
    if (node != NULL)
        return node;
    text = redact_text(arena, text, NULL);
    /* after "Switchover status unknown" it may still happen */
    error_set(err, code == HTTP_OK || code >= HTTP_SERVER_ERROR ? STATUS_TIMEOUT : STATUS_REFUSED,
              "Patroni answered the switchover with HTTP status %d: %.*s", (int) code,
              (int) strcspn(text, "\n"), text);
    if (strcmp(text, "Switchover failed") == 0)
        error_detail(err, HA_BAD_CANDIDATE);
    if (code == HTTP_UNAUTHORIZED || code == HTTP_FORBIDDEN) {
        error_detail(err, HA_DENIED);
        error_hint(err, "Give ha.user and ha.password-file, or ha.certificate and ha.key, in the "
                        "topology, and check Patroni's restapi.allowlist.");
    }
    return NULL;
}

static void on_switched(void *argument, enum status status, const json_t *result,
                        const struct error *error)
{
    struct call *call = argument;
    struct error why = {0};
    const struct topology_node *to =
        status == STATUS_OK ? patroni_switched_to(call->topology, result, &why) : NULL;

    call->switched(call->argument, to, to != NULL ? NULL : status == STATUS_OK ? &why : error);
    free(call);
}

void patroni_switchover(struct ha *ha, const struct topology_node *from,
                        const struct topology_node *to, ha_switched *done, void *argument)
{
    /* Patroni answers within 2 * max(10, loop_wait) s, after it has asked the other members */
    enum { LEAST_MS = 20000, MEMBERS_MS = 10000 };
    int64_t cycles_ms = 2 * json_number(ha->settings.values, "loop_wait", 0) * 1000;
    int64_t timeout_ms = (cycles_ms > LEAST_MS ? cycles_ms : LEAST_MS) + MEMBERS_MS;

    cluster_post(
        ha->cluster, from->name,
        REQUEST_OF(ha_switchover, .run = cluster_run(ha->cluster), .leader = from->application_name,
                   .candidate = to != NULL ? to->application_name : NULL,
                   .timeout_ms = KNOWN(timeout_ms)),
        timeout_ms + MARGIN_MS, on_switched,
        keep((struct call){.topology = ha->topology, .switched = done, .argument = argument}));
}
