/* SPDX-License-Identifier: MIT */
/* The HA manager of this node, for an orchestrator that often cannot reach its REST API. */
#include "agents/core/fault_cluster.h"
#include "agents/core/method.h"
#include "faults/common/daemons.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"

enum { REQUEST_MS = 5000, LOGINS_MS = 30000, SWITCHOVER_MS = 60000 };

static enum status unsupported(const char *capability, struct error *err)
{
    return error_set(err, STATUS_UNSUPPORTED,
                     "the topology's HA manager has no %s that Ordeal knows", capability);
}

static enum status request(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct node_manager *manager = node_manager_find(call->session->ha.process);
    const struct managed_node node = session_managed_node(call->session);
    const struct ha_request_request *asked = call->request;

    if (manager->request == NULL)
        return unsupported("REST API", err);
    return manager->request(&node, asked->path, call->deadline_ns, ret_result, err);
}

static enum status switchover(const struct method_call *call, json_t **ret_result,
                              struct error *err)
{
    const struct node_manager *manager = node_manager_find(call->session->ha.process);
    const struct managed_node node = session_managed_node(call->session);
    const struct ha_switchover_request *asked = call->request;

    if (manager->switchover == NULL)
        return unsupported("switchover", err);
    return manager->switchover(&node, asked->leader, asked->candidate, call->deadline_ns,
                               ret_result, err);
}

static enum status watchdog(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct node_manager *manager = node_manager_find(call->session->ha.process);
    OWNED_ARENA struct arena *arena = arena_new();
    struct daemon_processes found = {0};
    char boot_id[BOOT_ID_SIZE];
    const char *device = NULL;

    if (manager->watchdog == NULL)
        return unsupported("watchdog", err);
    TRY(daemon_find_manager(arena, manager->name,
                            session_managed_node(call->session).data_directory, &found, err));
    for (size_t i = 0; device == NULL && i < found.count; i++) {
        enum status status = manager->watchdog(arena, found.items[i].pid, &device, err);
        if (i == 0 || process_alive(found.items[i])) /* a child may have exited meanwhile */
            TRY(status);
    }
    TRY(clock_boot_id(boot_id, err));
    *ret_result = JSON_OF(ha_watchdog_reply, .device = device, .boot_id = boot_id);
    return STATUS_OK;
}

static enum status rewind_logins(const struct method_call *call, json_t **ret_result,
                                 struct error *err)
{
    const struct node_manager *manager = node_manager_find(call->session->ha.process);
    const struct managed_node node = session_managed_node(call->session);

    if (manager->rewind_logins == NULL)
        return unsupported("rewind login", err);
    return manager->rewind_logins(&node, call->deadline_ns, ret_result, err);
}

const struct method ha_methods[] = {
    {.name = "ha.request", .timeout_ms = REQUEST_MS, .call = request},
    {.name = "ha.switchover", .timeout_ms = SWITCHOVER_MS, .call = switchover},
    {.name = "ha.watchdog", .timeout_ms = REQUEST_MS, .call = watchdog},
    {.name = "ha.rewind-logins", .timeout_ms = LOGINS_MS, .call = rewind_logins},
    {0},
};
