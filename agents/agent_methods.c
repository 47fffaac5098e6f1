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
    *ret_result =
        json_pack("{s:s, s:s, s:i, s:s, s:I, s:I}", "node", agent->options->node, "version",
                  ordeal_version, "protocol", RPC_PROTOCOL, "boot_id", agent->boot_id, "boot_ns",
                  (json_int_t) clock_boot_ns(), "wall_ns", (json_int_t) clock_wall_ns());
    json_object_set_new(*ret_result, "policy", policy_summary(call->state_folder));
    json_object_set_new(*ret_result, "cores",
                        json_integer((json_int_t) ceil(cores_usable_by(getpid()))));
    if (pem_days_left(SSL_CTX_get0_certificate(agent->tls), &days))
        json_object_set_new(*ret_result, "certificate_days", json_integer(days));
    return STATUS_OK;
}

static json_t *open_uids(const struct agent *agent)
{
    json_t *uids = json_array();

    for (size_t i = 0; i < guardian_link_count(agent->guardian); i++)
        json_array_append_new(uids, json_string(guardian_link_record(agent->guardian, i)->uid));
    return uids;
}

static enum status session_open(const struct method_call *call, json_t **ret_result,
                                struct error *err)
{
    struct agent *agent = call->agent;

    TRY(agent_open_session(agent, call, err));
    *ret_result = json_pack("{s:s, s:s, s:s, s:o}", "node", agent->options->node, "version",
                            ordeal_version, "boot_id", agent->boot_id, "open", open_uids(agent));
    return STATUS_OK;
}

/* Faults that are open stay under their leases, which nobody renews any more. */
static enum status session_close(const struct method_call *call, json_t **ret_result,
                                 struct error *err)
{
    struct agent *agent = call->agent;
    const struct session_close_request *request = call->request;
    enum status status = STATUS_OK;

    (void) ret_result;
    if (request->purge && !data_layout_is_needed(call->session))
        status = spool_remove(call->state_folder, call->session->run, err);
    else
        spool_remove_empty(call->state_folder, call->session->run);
    log_line(LOG_INFO, "end of run %s", call->session->run);
    agent_end_session(agent);
    return status;
}

/* Faults check the addresses and ports when they use them. */
static enum status session_tunnels(const struct method_call *call, json_t **ret_result,
                                   struct error *err)
{
    struct session *session = call->agent->session;
    const struct session_tunnels_request *request = call->request;
    const json_t *tunnels = values_in((struct values){call->params}, "tunnels").json;

    (void) ret_result;
    EACH (tunnel, request->tunnels)
        if (session_peer(session, tunnel->node) == NULL)
            return error_set(err, STATUS_INVALID,
                             "session.tunnels: item %td names no node among the peers",
                             tunnel - request->tunnels.items + 1);
    if (!json_equal(session->tunnels, tunnels))
        session->tunnels = json_own(session->arena, json_deep_copy(tunnels));
    return STATUS_OK;
}

static json_t *faults_of_run(const struct agent *agent, const char *run)
{
    json_t *faults = json_array();

    for (size_t i = 0; i < guardian_link_count(agent->guardian); i++) {
        const struct guardian_record *record = guardian_link_record(agent->guardian, i);
        if (strcmp(record->run, run) == 0)
            json_array_append_new(faults, json_pack("{s:s, s:s, s:s}", "uid", record->uid, "fault",
                                                    record->fault, "state", record->state));
    }
    return faults;
}

static enum status heartbeat(const struct method_call *call, json_t **ret_result, struct error *err)
{
    struct agent *agent = call->agent;
    const struct heartbeat_request *request = call->request;
    int64_t lease_ms = request->lease_ms.known ? request->lease_ms.value : call->session->lease_ms;

    if (lease_ms < LEASE_MIN_MS || lease_ms > LEASE_MAX_MS)
        return error_set(err, STATUS_INVALID, "lease_ms: %lld is not between %d and %d",
                         (long long) lease_ms, LEASE_MIN_MS, LEASE_MAX_MS);
    guardian_link_renew(agent->guardian, call->session->run, lease_ms);
    *ret_result =
        json_pack("{s:I, s:I, s:s, s:o, s:O?, s:I}", "boot_ns", (json_int_t) clock_boot_ns(),
                  "wall_ns", (json_int_t) clock_wall_ns(), "boot_id", agent->boot_id, "faults",
                  faults_of_run(agent, call->session->run), "halted", agent->halted, "guardian_ns",
                  (json_int_t) guardian_link_slowest_ns(agent->guardian));
    return STATUS_OK;
}

static enum status power(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct power_request *request = call->request;
    struct power power = power_of_session(call->session);

    TRY(power_call(&power, request->word, request->node, call->deadline_ns, err));
    *ret_result = json_pack("{s:I}", "done_ns", (json_int_t) clock_boot_ns());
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
