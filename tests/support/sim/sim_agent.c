/* SPDX-License-Identifier: MIT */
/* The agents and their guardians: sessions, power, faults and leases. */
#include <stdcountof.h>

#include "faults/fault.h"
#include "lib/base/version.h"
#include "lib/rpc/rpc.h"
#include "tests/support/sim/sim_inside.h"

enum { LEASE_MS = 5000, OVERTIME_MS = 2000, SESSION_MS = 6 * LEASE_MS, GUARDIAN_MS = 500 };
enum { REBUILD_MS = 1000 };

static void undo(struct sim_fault *fault, const char *by);

/* ---- sessions ---- */

static void identify(struct sim_message *request)
{
    request->reply =
        json_pack("{s:o, s:I, s:I}", "boot_id", json_sprintf("boot-%d", request->agent->boots),
                  "boot_ns", sim_clock(request->agent), "wall_ns", (json_int_t) clock_wall_ns());
}

static void hello(struct sim_message *request)
{
    identify(request);
    json_object_update_new(request->reply,
                           json_pack("{s:s, s:s, s:i}", "node", request->agent->name, "version",
                                     ordeal_version, "protocol", RPC_PROTOCOL));
}

static void open_session(struct sim_message *request)
{
    sim.run = arena_strdup(sim.arena, json_text(request->params, "run", ""));
    request->agent->heartbeat_ns = sim.now_ns;
}

static void heartbeat(struct sim_message *request)
{
    if (request->agent->heartbeat_ns != 0)
        request->agent->heartbeat_ns = sim.now_ns;
    identify(request);
}

static void end_session(struct sim_agent *agent)
{
    sim_stop_services(agent, agent->services);
    agent->heartbeat_ns = 0;
    if (same(agent->name, "c1"))
        sim.route = NULL;
}

static void close_session(struct sim_message *request)
{
    sim.unstopped |= request->agent->services;
    end_session(request->agent);
}

/* ---- power ---- */

/* The orchestrator is not told: its heartbeats go unanswered. */
static void power_off(struct sim_agent *agent)
{
    agent->off = true;
    agent->booting = false;
    agent->services = 0;
    end_session(agent);
    if (model_find(agent->name) != NULL)
        model_stop(model_at(agent->name));
}

static bool has_own_manager(void)
{
    return !same(sim.topology->ha.manager, "manual");
}

static void on_booted(void *argument)
{
    struct sim_agent *agent = argument;

    if (!agent->booting)
        return;
    sim_disconnect(agent);
    agent->off = agent->booting = false;
    agent->boots++;
    agent->heartbeat_ns = sim.now_ns;
    EACH (fault, sim.faults)
        if (fault->agent == agent && json_object_get(fault->params, "boot-lease") == NULL)
            undo(fault, "boot");
    if (model_find(agent->name) != NULL && has_own_manager())
        model_bring_back(model_at(agent->name));
}

static void power_on(struct sim_agent *agent)
{
    if (agent->off && !agent->booting)
        sim_after(sim.boot_ms, on_booted, agent);
    agent->booting = agent->off;
}

void sim_reboot(void *agent)
{
    power_off(agent);
    sim_disconnect(agent);
    power_on(agent);
}

static void power(struct sim_message *request)
{
    struct sim_agent *target = sim_agent(json_text(request->params, "node", ""));

    (sim_has(request->params, "{'word':'on'}") ? power_on : power_off)(target);
}

/* ---- faults ---- */

/* Other faults leave the model as it is. */
static void set_effect(const struct sim_fault *fault, bool active)
{
    struct model_node *server = model_find(fault->target->name);
    const char *process = json_text(fault->params, "process", "");
    bool of_server = same(process, "postmaster") || same(process, "everything");

    if (fault->target != fault->agent)
        (active ? power_off : power_on)(fault->target);
    else if (same(fault->name, "node.reboot"))
        sim_reboot(fault->target);
    else if (server != NULL && same(fault->name, "network.partition"))
        server->cut = active;
    else if (server != NULL && of_server && same(fault->name, "process.kill"))
        model_stop(server);
    else if (server != NULL && of_server && server->running &&
             same(fault->name, "process.freeze")) {
        server->frozen = active;
        server->accepting = !active;
    }
}

static void destroy_data(const struct sim_fault *fault)
{
    struct model_node *server = model_find(fault->target->name);
    bool erases = same(fault->name, "node.erase")
                      ? same(json_text(fault->params, "volume", "data"), "data")
                      : same(fault->name, "node.power-loss") && sim.power_erases;

    if (server == NULL || !erases)
        return;
    SIM_REQUIRE(!server->has_copy || same(fault->name, "node.erase"),
                "the kept copy on %s is erased", server->name);
    model_erase(server);
    if (has_own_manager() && !fault->target->off)
        sim_after(REBUILD_MS, model_bring_back, server);
}

static void undo(struct sim_fault *fault, const char *by)
{
    if (!fault->open)
        return;
    fault->open = false;
    fault->undone_by = by;
    fault->undone_ns = sim_clock(fault->agent);
    set_effect(fault, false);
    if (same(by, "lease"))
        sim_notify(fault->agent, "fault.undone",
                   sim_json("{'uid':'%s', 'by':'lease', 'state':'absent', 'at_ns':%lld}",
                            fault->uid, sim_clock(fault->agent)));
}

void sim_expire_leases(void *agent)
{
    EACH (fault, sim.faults)
        if (fault->agent == agent)
            undo(fault, "lease");
}

void sim_watch_leases(void *unused)
{
    EACH (fault, sim.faults)
        if (!fault->agent->off &&
            (deadline_passed(fault->agent->heartbeat_ns + LEASE_MS * NS_PER_MS) ||
             (fault->hold_ms > 0 &&
              sim_clock(fault->agent) >
                  fault->begun_ns + (fault->hold_ms + OVERTIME_MS) * NS_PER_MS)))
            undo(fault, "lease");
    EACH_AGENT(agent)
    if (agent->heartbeat_ns != 0 && deadline_passed(agent->heartbeat_ns + SESSION_MS * NS_PER_MS))
        end_session(agent);
    sim_after(GUARDIAN_MS, sim_watch_leases, unused);
}

const struct sim_fault *sim_open_fault(const char *name, const char *params)
{
    EACH (fault, sim.faults)
        if (fault->open && same(fault->name, name) && sim_has(fault->params, params))
            return fault;
    return NULL;
}

static void inject(struct sim_message *request)
{
    const struct fault *kind = fault_find(json_text(request->params, "fault", ""));
    json_t *params =
        json_own(sim.arena, json_deep_copy(json_object_get(request->params, "params")));
    const char *uid = json_text(request->params, "uid", "");
    json_int_t now_ns = sim_clock(request->agent);

    SIM_REQUIRE(kind != NULL && sim.faults.count < SIM_FAULTS, "cannot inject %s", uid);
    EACH (other, sim.faults)
        SIM_REQUIRE(!same(other->uid, uid), "%s is injected twice", uid);
    struct sim_fault *fault = &sim.faults.items[sim.faults.count++];
    *fault =
        (struct sim_fault){.uid = arena_strdup(sim.arena, uid),
                           .name = kind->name,
                           .params = params,
                           .agent = request->agent,
                           .target = sim_agent(json_text(params, "node", request->agent->name)),
                           .open = kind->holds || kind->undone_last,
                           .undone_by = "agent",
                           .begun_ns = now_ns,
                           .undone_ns = now_ns,
                           .hold_ms = json_number(request->params, "hold_ms", 0)};
    request->reply =
        sim_json("{'uid':'%s', 'f0_ns':%lld, 'f1_ns':%lld, 'effect':{'state':'active'}}", uid,
                 now_ns, now_ns);
    set_effect(fault, true);
    destroy_data(fault);
}

static struct sim_fault *requested_fault(struct sim_message *request)
{
    EACH (fault, sim.faults)
        if (fault->agent == request->agent &&
            same(fault->uid, json_text(request->params, "uid", "")))
            return fault;
    request->status = STATUS_NOT_FOUND;
    return NULL;
}

static void observe(struct sim_message *request)
{
    const struct sim_fault *fault = requested_fault(request);

    if (fault != NULL)
        request->reply = sim_json("{'state':'%s', 'record':{'begun_ns':%lld}}",
                                  fault->open || fault->hold_ms == 0 ? "active" : "absent",
                                  (long long) fault->begun_ns);
}

static void undo_requested(struct sim_message *request)
{
    struct sim_fault *fault = requested_fault(request);

    if (fault == NULL)
        return;
    undo(fault, "agent");
    request->reply = sim_json("{'state':'absent', 'by':'%s', 'undone_ns':%lld}", fault->undone_by,
                              (long long) fault->undone_ns);
}

static void recover(struct sim_message *request)
{
    EACH (fault, sim.faults)
        if (fault->agent == request->agent)
            undo(fault, "agent");
}

/* ---- leftovers ---- */

static void fingerprint(struct sim_message *request)
{
    const struct model_node *server = model_find(request->agent->name);
    json_t *open = json_object();

    request->agent->has_fingerprint |= json_flag(request->params, "keep", false);
    EACH (fault, sim.faults)
        if (fault->agent == request->agent && fault->open)
            json_object_set_new(open, fault->uid, sim_json("{'fault':'%s'}", fault->name));
    request->reply = json_pack("{s:o}", "open_records", open);
    if (server != NULL)
        json_object_set_new(
            request->reply, "postgres",
            sim_json("{'server':{'answer':'%s'}}", server->accepting ? "answers" : "down"));
}

static void forget(struct sim_message *request)
{
    request->agent->has_fingerprint = false;
}

/* ---- all methods ---- */

static const struct sim_method methods[] = {
    {"heartbeat", .serve = heartbeat},
    {"hello", .serve = hello},
    {"session.open", .serve = open_session},
    {"session.close", .serve = close_session},
    {"power", .serve = power},
    {"fault.supported", .reply = "{'supported':true}"},
    {"fault.inject", .serve = inject},
    {"fault.observe", .serve = observe},
    {"fault.witness", .reply = "{'state':'active'}"},
    {"fault.undo", .serve = undo_requested},
    {"recover", .serve = recover},
    {"node.fingerprint", .serve = fingerprint},
    {"node.forget", .serve = forget},
    {"ha.request", .reply = "{'status':503, 'body':''}"},
    {.name = "ha.rewind-logins"},
    {.name = "ha.watchdog"},
    {.name = "fault.forecast"},
    {.name = "fault.list"},
    {.name = "node.connections"},
    {.name = "node.facts"},
    {.name = "node.permits"},
    {.name = "units.start"},
    {.name = "units.watch"},
    {0},
};

static void serve_method(const struct sim_method *method, struct sim_message *request)
{
    const struct model_node *server =
        method->needs != SIM_AGENT ? sim_server(request->agent) : NULL;

    if (server != NULL && (!server->accepting || (method->needs == SIM_PRIMARY && server->standby)))
        request->status = STATUS_DATABASE;
    else if (method->serve != NULL)
        method->serve(request);
    else if (method->reply != NULL)
        request->reply = sim_json("%s", method->reply);
}

void sim_serve(struct sim_message *request)
{
    static const struct sim_method *const tables[] = {methods, sim_postgres_methods,
                                                      sim_load_methods, sim_archive_methods};

    for (size_t i = 0; i < countof(tables); i++)
        for (const struct sim_method *method = tables[i]; method->name != NULL; method++)
            if (same(method->name, request->method)) {
                serve_method(method, request);
                return;
            }
    sim_fail("the simulation does not list the method %s", request->method);
}
