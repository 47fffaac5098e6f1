/* SPDX-License-Identifier: MIT */
/* The methods user-load.* (lib/protocol/load.def). */
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "agents/core/logins.h"
#include "agents/load/load.h"
#include "agents/userload/launch.h"
#include "agents/userload/supervisor.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { CHECK_MS = 15000, LOGINS_MS = 60000, LOADS_MAX = 16, KILL_MS = SUPERVISOR_GRACE_MS + 3000 };

/* It stays listed until both its supervisor and its session have ended. */
struct user_load {
    struct user_load *next;
    struct agent *agent; /* for its loop */
    char name[64];
    struct process process;
    int socket;  /* -1 once the supervisor has exited */
    bool orphan; /* its session has ended */
    loop_handle socket_watch, end_watch, kill_timer;
    json_t *status; /* the last one */
    struct error problem;
};

static struct user_load *loads;
static bool in_session; /* the agent will tell us when it ends */

static struct user_load *find(const char *name)
{
    for (struct user_load *load = loads; load != NULL; load = load->next)
        if (!load->orphan && strcmp(load->name, name) == 0)
            return load;
    return NULL;
}

static void free_finished(void)
{
    for (struct user_load **link = &loads, *load; (load = *link) != NULL;) {
        if (!load->orphan || load->socket >= 0) {
            link = &load->next;
            continue;
        }
        *link = load->next;
        json_decref(load->status);
        free(load);
    }
}

/* --- from the supervisor ---------------------------------------------------------------------- */

static void take_message(struct user_load *load, const json_t *message)
{
    json_t *status = json_object_get(message, "status");

    if (json_object_get(message, "error") != NULL)
        json_to_error(json_object_get(message, "error"), &load->problem);
    if (status == NULL || load->orphan)
        return;
    json_object_set_new(status, "load", json_string(load->name));
    json_decref(load->status);
    load->status = json_incref(status);
    agent_notify(load->agent, "user-load.status", json_incref(status));
}

static void on_message(void *argument, short events)
{
    struct user_load *load = argument;

    for (json_t *message; (message = load_supervisor_receive(load->socket)) != NULL;
         json_decref(message))
        take_message(load, message);
    if ((events & POLLHUP) != 0)
        loop_remove(agent_loop(load->agent), load->socket_watch);
}

static void on_end(void *argument, short)
{
    struct user_load *load = argument;
    int wait_status = 0;

    if (process_reap(&load->process, clock_boot_ns(), &wait_status, NULL) != STATUS_OK)
        return;
    on_message(load, POLLHUP);
    if (WIFSIGNALED(wait_status))
        error_set(&load->problem, STATUS_FAILED, "its supervisor was terminated by signal %d",
                  WTERMSIG(wait_status));
    loop_remove(agent_loop(load->agent), load->end_watch);
    loop_remove(agent_loop(load->agent), load->kill_timer);
    close(take_fd(&load->socket));
    free_finished();
}

/* --- to the supervisor ------------------------------------------------------------------------ */

static void on_route(const char *node)
{
    for (const struct user_load *load = loads; load != NULL; load = load->next)
        if (load->socket >= 0)
            send(load->socket, node, strlen(node) + 1, MSG_NOSIGNAL);
}

static void on_overdue(void *argument)
{
    const struct user_load *load = argument;

    kill(load->process.pid, SIGKILL);
}

static void ask_to_stop(struct user_load *load)
{
    if (load->socket < 0 || load->kill_timer != 0)
        return;
    shutdown(load->socket, SHUT_WR);
    load->kill_timer = loop_at(agent_loop(load->agent), deadline_in_ms(KILL_MS), on_overdue, load);
}

static void on_session_end(void *)
{
    in_session = false;
    for (struct user_load *load = loads; load != NULL; load = load->next) {
        load->orphan = true;
        ask_to_stop(load);
    }
    free_finished();
}

/* --- the methods ------------------------------------------------------------------------------ */

/* Everything that a start does, except starting the program. */
static enum status check(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct user_load_check_request *request = call->request;
    OWNED_FD int socket = -1;
    struct process process;

    TRY(load_spec_check(&request->load, err));
    TRY(load_supervisor_start(call, &request->load, true, &process, &socket, err));
    TRY(process_reap(&process, call->deadline_ns, NULL, err));
    OWNED_JSON json_t *message = load_supervisor_receive(socket);
    if (json_object_get(message, "error") != NULL)
        return json_to_error(json_object_get(message, "error"), err);
    if (json_object_get(message, "ready") == NULL)
        return error_set(err, STATUS_INTERNAL, "the load's supervisor exited without a result");
    *ret_result = json_incref(json_object_get(message, "ready"));
    return STATUS_OK;
}

static bool takes_reserved_slots(PGconn *connection, int64_t deadline_ns)
{
    static const char sql[] = "SELECT current_setting('is_superuser')::bool OR CASE"
                              " WHEN current_setting('reserved_connections', true) <> '0'"
                              " THEN pg_has_role('pg_use_reserved_connections', 'USAGE') END";
    char answer[sizeof "t"] = "";

    return pg_query_text(connection, sql, deadline_ns, answer, sizeof answer, NULL) == STATUS_OK &&
           answer[0] == 't';
}

static enum status logins(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct user_load_logins_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    struct launch launch = {.arena = arena, .session = call->session, .spec = &request->load};
    struct user_load_logins_reply reply = {.logins.items = schema_no_items};
    struct policy policy;

    TRY(load_spec_check(&request->load, err));
    TRY(launch_find_login(&launch, call->state_folder, &policy, err));
    launch.target.port = call->session->database.port;
    reply.user = launch.target.user;
    EACH (name, request->nodes) {
        const struct fault_peer *peer = session_peer(call->session, *name);
        OWNED_PG PGconn *connection = NULL;
        struct error refusal = {0};

        if (peer == NULL)
            return error_set(err, STATUS_NOT_FOUND, "the session has no node %s", *name);
        launch.target.host = peer->address;
        int64_t deadline_ns = deadline_in_ms(LOGIN_MS);
        enum status status = pg_connect(&launch.target, deadline_ns, &connection, &refusal);
        const struct member_login login =
            login_outcome(arena, *name, status, &refusal, deadline_ns);
        LIST_ADD(arena, reply.logins, .node = *name, .error = login.error, .refused = login.refused,
                 .reserved = status == STATUS_OK &&
                             takes_reserved_slots(connection, deadline_in_ms(LOGIN_MS)));
    }
    *ret_result = JSON_FROM(user_load_logins_reply, &reply);
    return STATUS_OK;
}

static enum status has_room(const char *name, struct error *err)
{
    size_t count = 0;

    for (const struct user_load *load = loads; load != NULL; load = load->next)
        count += !load->orphan;
    if (find(name) != NULL)
        return error_set(err, STATUS_CONFLICT, "load %s was already started", name);
    if (count >= LOADS_MAX)
        return error_set(err, STATUS_REFUSED, "a node runs at most %d loads", LOADS_MAX);
    return STATUS_OK;
}

static void follow(struct agent *agent, const char *name, struct process process, int socket)
{
    struct user_load *load = calloc(1, sizeof *load);

    if (load == NULL)
        abort();
    *load = (struct user_load){.next = loads, .agent = agent, .process = process, .socket = socket};
    snprintf(load->name, sizeof load->name, "%s", name);
    load->socket_watch = loop_watch(agent_loop(agent), socket, POLLIN, on_message, load);
    load->end_watch = loop_watch(agent_loop(agent), process.pidfd, POLLIN, on_end, load);
    loads = load;
    if (!in_session)
        agent_on_session_end(agent, on_session_end, NULL);
    in_session = true;
    load_watch_route(on_route);
}

/* The supervisor applies the policy; user-load.stop reports a refusal. */
static enum status start(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct user_load_start_request *request = call->request;
    struct process process;
    int socket = -1;

    TRY(load_spec_check(&request->load, err));
    TRY(has_room(request->load.name, err));
    TRY(load_supervisor_start(call, &request->load, false, &process, &socket, err));
    follow(call->agent, request->load.name, process, socket);
    *ret_result = json_object();
    return STATUS_OK;
}

static enum status stop(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct user_load_stop_request *request = call->request;
    struct user_load *load = find(request->name);

    if (load == NULL)
        return error_set(err, STATUS_NOT_FOUND,
                         "it ended when the agent was restarted or lost the orchestrator");
    ask_to_stop(load);
    *ret_result =
        json_pack("{s:b, s:O?, s:s?}", "running", load->socket >= 0, "status", load->status,
                  "problem", load->problem.code == STATUS_OK ? NULL : load->problem.message);
    return STATUS_OK;
}

extern const struct method user_load_methods[];
const struct method user_load_methods[] = {
    {.name = "user-load.check", .timeout_ms = CHECK_MS, .call = check},
    {.name = "user-load.logins", .timeout_ms = LOGINS_MS, .call = logins},
    {.name = "user-load.start", .call = start},
    {.name = "user-load.stop", .call = stop},
    {0},
};
