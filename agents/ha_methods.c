/* SPDX-License-Identifier: MIT */
/* The HA manager of this node, for an orchestrator that often cannot reach its REST API. */
#include <string.h>

#include "agents/core/method.h"
#include "faults/common/daemons.h"
#include "faults/patroni/patroni_api.h"
#include "faults/patroni/patroni_scripts.h"
#include "faults/patroni/patroni_watchdog.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { REQUEST_MS = 5000, LOGINS_MS = 30000, SWITCHOVER_MS = 60000 };

static enum status ask(const struct method_call *call, const char *method, const char *path,
                       const json_t *body, json_t **ret_result, struct error *err)
{
    const struct session *session = call->session;
    const struct patroni_target target = {
        .api = &session->ha.api, .member = session_peer(session, session->node), .local = true};
    OWNED_ANSWER struct patroni_answer answer = {0};
    enum status status =
        patroni_request(&target, method, path, body, call->deadline_ns, &answer, err);

    if (status == STATUS_OK)
        *ret_result = json_pack("{s:i, s:O}", "status", answer.status, "body", answer.body);
    return status;
}

/* The answer to /config can hold secrets: it goes to the caller and into no log. */
static enum status request(const struct method_call *call, json_t **ret_result, struct error *err)
{
    static const char *const paths[] = {"/patroni", "/cluster", "/config", "/history"};
    const char *path = json_text(call->params, "path", "");

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
        if (strcmp(path, paths[i]) == 0)
            return ask(call, "GET", path, NULL, ret_result, err);
    return error_set(err, STATUS_INVALID,
                     "path '%s' is not one of /patroni, /cluster, /config and /history", path);
}

static enum status switchover(const struct method_call *call, json_t **ret_result,
                              struct error *err)
{
    OWNED_JSON json_t *body =
        json_pack("{s:s, s:s*}", "leader", json_text(call->params, "leader", ""), "candidate",
                  json_text(call->params, "candidate", NULL));

    return ask(call, "POST", "/switchover", body, ret_result, err);
}

static enum status watchdog(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct session *session = call->session;
    struct daemon_processes found = {0};
    char boot_id[BOOT_ID_SIZE];
    const char *device = NULL;

    if (session->ha.process == NULL)
        return error_set(err, STATUS_UNSUPPORTED, "the topology's HA manager has no known daemon");
    enum status status =
        daemon_find_manager(arena, session->ha.process,
                            session->is_database ? session->database.data : NULL, &found, err);
    for (size_t i = 0; status == STATUS_OK && device == NULL && i < found.count; i++) {
        status = patroni_watchdog_of(arena, found.items[i].pid, &device, err);
        if (i > 0 && !process_alive(found.items[i])) /* a child that has exited meanwhile */
            status = STATUS_OK;
    }
    if (status == STATUS_OK)
        status = clock_boot_id(boot_id, err);
    if (status == STATUS_OK)
        *ret_result = json_pack("{s:s?, s:s}", "device", device, "boot_id", boot_id);
    return status;
}

/* The session only selects the local Patroni, which supplies the credentials and the addresses. */
static enum status rewind_logins(const struct method_call *call, json_t **ret_result,
                                 struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_RESULT struct process_result result = {0};

    if (!call->session->is_database || call->session->ha.api.port == 0)
        return error_set(err, STATUS_UNSUPPORTED, "this node is not a member of a Patroni cluster");
    const char *script = arena_printf(arena, "%s" PATRONI_RUN, patroni_sh);
    const char *const argv[] = {
        "sh", "-c", script, "sh", patroni_py, call->session->database.data, "rewind-logins", NULL};
    const struct process_spec spec = {.argv = argv,
                                      .timeout_ms = deadline_left_ms(call->deadline_ns) + 1};
    if (process_run(&spec, &result, err) != STATUS_OK)
        return error_context(err, "could not try Patroni's rewind login");
    return json_parse_text(buffer_text(&result.output), result.output.length, ret_result, err);
}

static const struct method_param timeout_params[] = {{"timeout_ms", 'i', false}, {0}};
static const struct method_param request_params[] = {
    {"path", 's', true}, {"timeout_ms", 'i', false}, {0}};
static const struct method_param switchover_params[] = {{"run", 's', true},
                                                        {"leader", 's', true},
                                                        {"candidate", 's', false},
                                                        {"timeout_ms", 'i', false},
                                                        {0}};

const struct method ha_methods[] = {
    {.name = "ha.request",
     .job = true,
     .timeout_ms = REQUEST_MS,
     .params = request_params,
     .call = request},
    {.name = "ha.switchover",
     .job = true,
     .timeout_ms = SWITCHOVER_MS,
     .params = switchover_params,
     .call = switchover},
    {.name = "ha.watchdog",
     .job = true,
     .timeout_ms = REQUEST_MS,
     .params = timeout_params,
     .call = watchdog},
    {.name = "ha.rewind-logins",
     .job = true,
     .timeout_ms = LOGINS_MS,
     .params = timeout_params,
     .call = rewind_logins},
    {0},
};
