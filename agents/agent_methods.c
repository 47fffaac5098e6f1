/* SPDX-License-Identifier: MIT */
/* Methods of the agent itself: greeting, session, heartbeat, and the power driver. */
#include <dirent.h>
#include <errno.h>
#include <math.h>
#include <string.h>
#include <unistd.h>

#include "agents/core/agent.h"
#include "agents/core/policy.h"
#include "agents/core/power.h"
#include "agents/core/spool.h"
#include "agents/postgres/copy/data_layout.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/base/version.h"
#include "lib/data/json.h"
#include "lib/os/cores.h"
#include "lib/rpc/pem.h"

enum { POWER_TIMEOUT_MS = 120000 };

static enum status hello(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct agent *agent = call->agent;
    const struct hello_request *request = call->request;
    int64_t days = 0;

    TRY(session_check_protocol(request->protocol, err));
    bool has_days = pem_days_left(SSL_CTX_get0_certificate(agent->tls), &days);
    *ret_result =
        JSON_OF(hello_reply, .node = agent->options->node, .version = ordeal_version,
                .protocol = RPC_PROTOCOL, .boot_id = agent->boot_id, .boot_ns = clock_boot_ns(),
                .wall_ns = clock_wall_ns(), .certificate_days = {days, has_days},
                .cores = KNOWN((int64_t) ceil(cores_usable_by(getpid()))));
    schema_with(*ret_result, "policy", policy_summary(call->state_folder));
    return STATUS_OK;
}

static enum status session_open(const struct method_call *call, json_t **ret_result,
                                struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct agent *agent = call->agent;
    struct texts open = {0};

    TRY(agent_open_session(agent, call, err));
    for (size_t i = 0; i < guardian_link_count(agent->guardian); i++)
        LIST_ADD(arena, open, guardian_link_record(agent->guardian, i)->uid);
    *ret_result = JSON_OF(session_open_reply, .node = agent->options->node,
                          .version = ordeal_version, .boot_id = agent->boot_id, .open = open);
    return STATUS_OK;
}

/* Faults that are open stay under their leases, which nobody renews any more. */
static enum status session_close(const struct method_call *call, json_t **, struct error *err)
{
    struct agent *agent = call->agent;
    const struct session_close_request *request = call->request;
    enum status status = STATUS_OK;

    if (request->purge && !data_layout_is_needed(call->session))
        status = spool_remove(call->state_folder, call->session->run, err);
    else
        spool_remove_empty(call->state_folder, call->session->run);
    log_line(LOG_INFO, "end of run %s", call->session->run);
    agent_end_session(agent);
    return status;
}

/* Faults check the addresses and ports when they use them. */
static enum status session_tunnels(const struct method_call *call, json_t **, struct error *err)
{
    struct session *session = call->agent->session;
    const struct session_tunnels_request *request = call->request;
    const json_t *tunnels = values_in((struct values){call->params}, "tunnels").json;

    EACH (tunnel, request->tunnels)
        if (session_peer(session, tunnel->node) == NULL)
            return error_set(err, STATUS_INVALID,
                             "session.tunnels: item %td names no node among the peers",
                             tunnel - request->tunnels.items + 1);
    if (!json_equal(session->tunnels, tunnels))
        session->tunnels = json_own(session->arena, json_deep_copy(tunnels));
    return STATUS_OK;
}

static enum status heartbeat(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct agent *agent = call->agent;
    const struct heartbeat_request *request = call->request;
    int64_t lease_ms = request->lease_ms.known ? request->lease_ms.value : call->session->lease_ms;

    if (lease_ms < LEASE_MIN_MS || lease_ms > LEASE_MAX_MS)
        return error_set(err, STATUS_INVALID, "lease_ms: %lld is not between %d and %d",
                         (long long) lease_ms, LEASE_MIN_MS, LEASE_MAX_MS);
    guardian_link_renew(agent->guardian, call->session->run, lease_ms);
    struct heartbeat_reply reply = {.boot_ns = clock_boot_ns(),
                                    .wall_ns = clock_wall_ns(),
                                    .boot_id = agent->boot_id,
                                    .guardian_ns = guardian_link_slowest_ns(agent->guardian)};
    for (size_t i = 0; i < guardian_link_count(agent->guardian); i++) {
        const struct guardian_record *record = guardian_link_record(agent->guardian, i);

        if (strcmp(record->run, call->session->run) == 0)
            LIST_ADD(arena, reply.faults, .uid = record->uid, .fault = record->fault,
                     .state = record->state);
    }
    *ret_result =
        schema_with(JSON_FROM(heartbeat_reply, &reply), "halted", json_incref(agent->halted));
    return STATUS_OK;
}

static enum status power(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct power_request *request = call->request;
    struct power power = power_of_session(call->session);

    TRY(power_call(&power, request->word, request->node, call->deadline_ns, err));
    *ret_result = JSON_OF(power_reply, .done_ns = clock_boot_ns());
    return STATUS_OK;
}

const struct method agent_methods[] = {
    {.name = "hello", .call = hello},
    {.name = "session.open", .call = session_open},
    {.name = "session.close", .call = session_close},
    {.name = "session.tunnels", .call = session_tunnels},
    {.name = "heartbeat", .call = heartbeat},
    {.name = "power", .timeout_ms = POWER_TIMEOUT_MS, .call = power},
    {0},
};
