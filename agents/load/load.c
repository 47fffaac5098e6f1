/* SPDX-License-Identifier: MIT */
#include "agents/load/load.h"

#include <assert.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/wait.h>

#include "agents/load/pool.h"
#include "agents/load/worker.h"
#include "lib/base/clock.h"
#include "lib/base/crc32c.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/os/process.h"

enum {
    STATUS_MS = 200,
    WINDOW = 5 /* states: rate and percentiles are those of the last second */
};

struct load_process {
    struct load *load;
    struct process process;
    struct worker_order order;
    loop_handle watch;
    bool ended;
};

struct load_state { /* of the workload at one instant */
    int64_t at_ns;
    uint64_t acked;
    struct histogram latency;
};

struct load {
    struct arena *arena;
    struct agent *agent;
    const char *spool;
    struct load_plan plan;
    struct load_shared *shared;
    struct load_process processes[LOAD_WORKERS_MAX];
    size_t started, alive;
    bool stopping, orphan;
    loop_handle status_timer, finish_timer;
    size_t state_count;
    struct load_state states[WINDOW + 1]; /* the oldest first */
    void (*on_end)(void);
};

static void free_load(struct load *load)
{
    loop_remove(agent_loop(load->agent), load->status_timer);
    loop_remove(agent_loop(load->agent), load->finish_timer);
    for (size_t i = 0; i < load->started; i++) {
        loop_remove(agent_loop(load->agent), load->processes[i].watch);
        process_kill(&load->processes[i].process);
        close(load->processes[i].order.control);
    }
    if (load->shared != NULL)
        munmap(load->shared, sizeof(*load->shared));
    arena_free(load->arena);
    free(load);
}

/* --- load.status ----------------------------------------------------------------------------- */

/* Workers that carry what is called the load: the workload or, without one, the endpoint's probes.
 */
static bool counts(const struct load *load, size_t worker)
{
    enum ledger_role first = load->plan.workers[0].groups[0].role;

    return load->plan.workers[worker].groups[0].role == first;
}

static const struct load_state *take_state(struct load *load)
{
    static struct histogram copy; /* large; the agent has one thread */

    if (load->state_count > WINDOW)
        memmove(load->states, load->states + 1, WINDOW * sizeof(load->states[0]));
    else
        load->state_count++;
    struct load_state *state = &load->states[load->state_count - 1];
    memset(state, 0, sizeof(*state));
    state->at_ns = clock_boot_ns();
    for (size_t i = 0; i < load->started; i++) {
        if (!counts(load, i))
            continue;
        state->acked += atomic_load(&load->shared->workers[i].acked);
        histogram_snapshot(&load->shared->workers[i].latency, &copy);
        histogram_merge(&state->latency, &copy);
    }
    return state;
}

struct load_sums {
    uint64_t errors, weak;
    uint64_t writer;
    int64_t last_ack_ns, login_ns, failed_ns, blind_ns;
    uint32_t in_flight;
};

static struct load_sums sum_up(const struct load *load)
{
    struct load_sums sums = {0};

    for (size_t i = 0; i < load->started; i++) {
        struct load_counters *counters = &load->shared->workers[i];
        int64_t last_ack_ns = atomic_load(&counters->last_ack_ns);
        int64_t blind_ns = atomic_load(&counters->blind_ns);
        int64_t failed_ns = atomic_load(&counters->failed_ns);
        int64_t login_ns = atomic_load(&counters->login_ns);
        if (last_ack_ns > sums.last_ack_ns) {
            sums.last_ack_ns = last_ack_ns;
            sums.writer = atomic_load(&counters->writer);
        }
        sums.blind_ns = MAX(sums.blind_ns, blind_ns);
        sums.login_ns = MAX(sums.login_ns, login_ns);
        sums.failed_ns = MAX(sums.failed_ns, failed_ns);
        if (!counts(load, i))
            continue;
        sums.weak += atomic_load(&counters->weak);
        sums.errors += atomic_load(&counters->errors);
        sums.in_flight += atomic_load(&counters->in_flight);
    }
    return sums;
}

/* NULL before the first acknowledgement, and when its server could not be identified. */
static const char *writer_name(const struct load_plan *plan, uint64_t writer)
{
    size_t node = (size_t) (writer >> 32) - 1;

    if (writer == 0 || (plan->has_address && node == plan->address))
        return NULL;
    return plan->nodes[node].name;
}

/* Returns the number of the error messages that the workers have kept. `load` may be NULL. */
static size_t list_errors(struct arena *arena, const struct load *load,
                          const struct endpoint_error **ret_items)
{
    struct load_ended_reply found = {.errors.items = schema_no_items};

    for (size_t i = 0; load != NULL && i < load->started; i++) {
        const struct load_message *messages = load->shared->workers[i].messages;

        for (size_t j = 0; j < LOAD_MESSAGES_MAX && messages[j].sqlstate[0] != '\0'; j++)
            LIST_ADD(arena, found.errors, messages[j].sqlstate, messages[j].text);
    }
    *ret_items = found.errors.items;
    return found.errors.count;
}

static void tell_status(void *argument)
{
    struct load *load = argument;

    if (load->orphan)
        return;
    OWNED_ARENA struct arena *arena = arena_new();
    const struct load_state *now = take_state(load);
    const struct load_state *before = &load->states[0];
    struct load_sums sums = sum_up(load);
    double seconds = (double) (now->at_ns - before->at_ns) / (double) NS_PER_SECOND;
    double rate = seconds > 0 ? (double) (now->acked - before->acked) / seconds : 0;
    struct histogram window = now->latency;
    bool pool_full = pool_is_full(&load->plan, load->shared, sums.writer, sums.last_ack_ns);

    /* While old sessions still write to a former primary, its successor rarely has the last write.
     */
    for (size_t i = 0; i < load->started; i++) {
        uint64_t newest = atomic_exchange(&load->shared->workers[i].newest_writer, 0);

        if ((uint32_t) newest > (uint32_t) sums.writer)
            sums.writer = newest;
    }
    histogram_subtract(&window, &before->latency);
    struct load_status_reply status = {.now_ns = now->at_ns,
                                       .acked = (int64_t) now->acked,
                                       .in_flight = sums.in_flight,
                                       .rate = rate,
                                       .pool_full = pool_full,
                                       .p50_us = (int64_t) histogram_percentile(&window, 50),
                                       .p99_us = (int64_t) histogram_percentile(&window, 99),
                                       .last_ack_ns = sums.last_ack_ns,
                                       .timeline = (uint32_t) sums.writer,
                                       .writer = writer_name(&load->plan, sums.writer),
                                       .errors = (int64_t) sums.errors,
                                       .weak = (int64_t) sums.weak,
                                       .failed_ns = sums.failed_ns,
                                       .login_ns = sums.login_ns,
                                       .workers_alive = (int64_t) load->alive,
                                       .blind_ms = sums.blind_ns / NS_PER_MS};
    if (sums.last_ack_ns == 0)
        status.messages.count = list_errors(arena, load, &status.messages.items);
    agent_notify(load->agent, "load.status", JSON_FROM(load_status_reply, &status));
}

/* --- load.ended ------------------------------------------------------------------------------ */

/* NULL if the ledger of an earlier agent is complete: only the file can say whether it has an end.
 */
static const char *file_problem(const char *path, struct error *err)
{
    struct ledger ledger = {0};

    if (ledger_open(path, &ledger, err) != STATUS_OK)
        return err->message;
    bool ended = ledger.ended;
    ledger_close(&ledger);
    return ended ? NULL : "its ledger has no end record";
}

static const struct load_counters *own_worker(const struct load *load, unsigned number)
{
    for (size_t i = 0; load != NULL && i < load->started; i++)
        if (load->plan.workers[i].number == number)
            return &load->shared->workers[i];
    return NULL;
}

static void add_primaries(struct arena *arena, const struct load_shared *shared,
                          struct load_ended_reply *ended)
{
    ended->servers.items = schema_no_items;
    for (size_t i = 0; i < LOAD_PRIMARIES_MAX && shared->primaries[i].identity != 0; i++)
        LIST_ADD(arena, ended->servers, .address = shared->primaries[i].address,
                 .started =
                     arena_printf(arena, "%" PRIu64, atomic_load(&shared->primaries[i].identity)));
}

json_t *load_ended(const struct load *load, const char *spool, const char *client_node)
{
    OWNED_ARENA struct arena *arena = arena_new();
    unsigned last = load_last_worker(spool, client_node);

    /* a worker that died before it made its ledger is missed, too */
    if (load != NULL && load->started > 0 && load->plan.workers[load->started - 1].number > last)
        last = load->plan.workers[load->started - 1].number;
    struct load_ended_reply ended = {.workers = last, .complete = last > 0};

    for (unsigned number = 1; number <= last; number++) {
        const struct load_counters *counters = own_worker(load, number);
        const char *name = arena_printf(arena, "%s-worker-%u.ledger", client_node, number);
        const char *problem = NULL;
        struct error error = {0};

        if (counters == NULL)
            problem = file_problem(arena_printf(arena, "%s/%s", spool, name), &error);
        else if (!atomic_load(&counters->complete))
            problem = counters->error[0] != '\0' ? counters->error : "the worker was killed";
        ended.complete &= problem == NULL;
        LIST_ADD(arena, ended.ledgers, .file = name, .complete = problem == NULL,
                 .error = problem != NULL ? arena_strdup(arena, problem) : NULL);
    }
    ended.errors.count = list_errors(arena, load, &ended.errors.items);
    if (load != NULL && load->plan.by_url)
        add_primaries(arena, load->shared, &ended);
    return JSON_FROM(load_ended_reply, &ended);
}

/* --- workers --------------------------------------------------------------------------------- */

static void finish_if_over(struct load *load)
{
    void (*on_end)(void) = load->on_end;

    if (load->alive > 0 || !(load->stopping || load->orphan))
        return;
    if (!load->orphan)
        agent_notify(load->agent, "load.ended",
                     load_ended(load, load->spool, load->plan.client_node));
    free_load(load);
    on_end();
}

static void on_worker_ended(void *argument, short)
{
    struct load_process *process = argument;
    struct load *load = process->load;
    const struct load_worker_plan *plan = &load->plan.workers[process->order.index];
    const struct load_counters *counters = &load->shared->workers[process->order.index];
    int wait_status = 0;

    loop_remove(agent_loop(load->agent), process->watch);
    if (process_reap(&process->process, deadline_in_ms(0), &wait_status, NULL) != STATUS_OK)
        process_kill(&process->process);
    process->ended = true;
    load->alive--;
    if (WIFSIGNALED(wait_status))
        log_line(LOG_WARNING, "load worker %u was terminated by signal %d", plan->number,
                 WTERMSIG(wait_status));
    else if (counters->error[0] != '\0')
        log_line(LOG_WARNING, "load worker %u: %s", plan->number, counters->error);
    if (counters->problem[0] != '\0')
        log_line(LOG_WARNING, "load worker %u could not connect: %s", plan->number,
                 counters->problem);
    finish_if_over(load);
}

static void poke(struct load *load)
{
    for (size_t i = 0; i < load->started; i++)
        if (!load->processes[i].ended)
            eventfd_write(load->processes[i].order.control, 1);
}

static enum status start_worker(struct load *load, size_t index, struct error *err)
{
    struct load_process *process = &load->processes[index];
    int control = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);

    if (control < 0)
        return error_system(err, "could not create an eventfd");
    process->load = load;
    process->order = (struct worker_order){
        .plan = &load->plan, .index = index, .shared = load->shared, .control = control};
    enum status status = process_fork(worker_main, &process->order, &process->process, err);
    if (status != STATUS_OK) {
        close(control);
        return error_context(err, "could not start load worker %u",
                             load->plan.workers[index].number);
    }
    load->started++;
    load->alive++;
    process->watch = loop_watch(agent_loop(load->agent), process->process.pidfd, POLLIN,
                                on_worker_ended, process);
    return STATUS_OK;
}

/* --- from session to plan -------------------------------------------------------------------- */

static struct pg_target load_target(const struct session *session, const char *address)
{
    struct pg_target target = session_target(session, address, SESSION_WORKLOAD);

    target.application = "ordeal-load";
    return target;
}

static enum status add_address(struct load_plan *plan, const struct session *session,
                               struct error *err)
{
    struct pg_target target = load_target(session, session->endpoint_address);

    if (session->endpoint_port != 0)
        target.port = session->endpoint_port;
    return load_plan_address(plan, target, err);
}

static enum status add_node(struct load *load, const struct session *session,
                            const struct fault_peer *peer, struct error *err)
{
    struct load_plan *plan = &load->plan;
    struct pg_target target = load_target(session, peer->address);

    if (plan->node_count == LEDGER_NODES_MAX)
        return error_set(err, STATUS_INVALID, "a ledger holds at most %d nodes", LEDGER_NODES_MAX);
    if (strlen(peer->name) >= sizeof(((struct ledger_header *) NULL)->nodes[0]))
        return error_set(err, STATUS_INVALID, "node name %s is too long for a ledger", peer->name);
    plan->nodes[plan->node_count++] = (struct load_node){.name = peer->name, .target = target};
    return STATUS_OK;
}

/* The session may end before the last worker does: the load keeps what it needs of it. */
static void keep_texts(struct load *load)
{
    for (size_t i = 0; i < load->plan.node_count; i++) {
        struct load_node *node = &load->plan.nodes[i];
        node->name = arena_strdup(load->arena, node->name);
        node->target.host = arena_strdup(load->arena, node->target.host);
        node->target.database = arena_strdup(load->arena, node->target.database);
        node->target.user = arena_strdup(load->arena, node->target.user);
        if (node->target.password_file != NULL)
            node->target.password_file = arena_strdup(load->arena, node->target.password_file);
        if (node->target.ssl_root != NULL)
            node->target.ssl_root = arena_strdup(load->arena, node->target.ssl_root);
    }
}

static struct pg_target url_target(const struct session *session, const struct pg_host *host)
{
    struct pg_target target = pg_url_target(session->url, host);

    target.application = "ordeal-load";
    return target;
}

/* A host of the connection string may be one of the members. */
static uint16_t add_url_node(struct load *load, const struct session *session,
                             const struct pg_host *host)
{
    struct load_plan *plan = &load->plan;

    for (size_t i = 0; i < plan->node_count; i++)
        if (strcmp(plan->nodes[i].target.host, host->host) == 0 &&
            plan->nodes[i].target.port == host->port)
            return (uint16_t) i;
    assert(plan->node_count < LEDGER_NODES_MAX);
    plan->nodes[plan->node_count] = (struct load_node){
        pg_host_label(load->arena, host->name, plan->node_count), url_target(session, host)};
    return (uint16_t) plan->node_count++;
}

/* One host is an endpoint address; several are tried in turn. */
static enum status plan_url(struct load *load, const struct session *session, struct error *err)
{
    struct load_plan *plan = &load->plan;
    struct pg_host member;

    plan->by_url = true;
    plan->mark = crc32c(plan->run, strlen(plan->run)) / 2;
    EACH (text, session->members) {
        if (!pg_host_parse(load->arena, *text, 0, &member))
            return error_set(err, STATUS_INVALID, "member %s is not HOST:PORT", *text);
        add_url_node(load, session, &member);
    }
    if (session->url->count == 1)
        return load_plan_address(plan, url_target(session, session->url->items), err);
    EACH (host, *session->url)
        plan->endpoint[plan->endpoint_count++] = add_url_node(load, session, host);
    return STATUS_OK;
}

static enum status plan_session(struct load *load, const struct session *session,
                                const struct load_start_request *request, struct error *err)
{
    struct load_plan *plan = &load->plan;

    if (!session->has_database)
        return error_set(err, STATUS_INVALID, "the topology has no database for the workload");
    plan->run = arena_strdup(load->arena, session->run);
    plan->client_node = arena_strdup(load->arena, session->node);
    plan->managed = session->endpoint_managed;
    if (session->url != NULL) {
        TRY(plan_url(load, session, err));
        return load_plan_fill(plan, load->arena, request, load->spool, err);
    }
    for (size_t i = 0; i < session->peer_count; i++)
        TRY(add_node(load, session, &session->peers[i], err));
    if (session->endpoint_address != NULL)
        TRY(add_address(plan, session, err));
    keep_texts(load);
    for (size_t i = 0; i < session->endpoint_count; i++) {
        int node = load_plan_node(plan, session->endpoint[i].name);
        if (node < 0)
            return error_set(err, STATUS_INVALID, "endpoint host %s is not a node of the topology",
                             session->endpoint[i].name);
        plan->endpoint[plan->endpoint_count++] = (uint16_t) node;
    }
    return load_plan_fill(plan, load->arena, request, load->spool, err);
}

static enum status make_shared(struct load *load, struct error *err)
{
    void *page = mmap(NULL, sizeof(*load->shared), PROT_READ | PROT_WRITE,
                      MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (page == MAP_FAILED)
        return error_system(err, "could not map shared memory for the load workers");
    load->shared = page;
    atomic_store(&load->shared->route, load->plan.route);
    return STATUS_OK;
}

enum status load_start(struct agent *agent, const struct session *session,
                       const struct load_start_request *request, void (*on_end)(void),
                       struct load **ret_load, struct error *err)
{
    struct load *load = calloc(1, sizeof(*load));

    if (load == NULL)
        abort();
    load->arena = arena_new();
    load->agent = agent;
    load->on_end = on_end;
    load->spool = arena_strdup(load->arena, session->spool);
    enum status status = plan_session(load, session, request, err);
    if (status == STATUS_OK)
        status = make_shared(load, err);
    for (size_t i = 0; status == STATUS_OK && i < load->plan.worker_count; i++)
        status = start_worker(load, i, err);
    if (status != STATUS_OK) {
        free_load(load);
        return status;
    }
    load->status_timer = loop_every(agent_loop(agent), STATUS_MS, tell_status, load);
    *ret_load = load;
    return STATUS_OK;
}

json_t *load_files(const struct load *load)
{
    json_t *files = json_array();

    for (size_t i = 0; i < load->plan.worker_count; i++)
        json_array_append_new(files, json_string(path_base(load->plan.workers[i].path)));
    return files;
}

/* --- orders ---------------------------------------------------------------------------------- */

enum status load_route(struct load *load, const char *host, struct error *err)
{
    int node = host != NULL ? load_plan_node(&load->plan, host) : LOAD_ROUTE_CLOSED;

    if (host != NULL && node < 0)
        return error_set(err, STATUS_INVALID, "no node %s in this topology", host);
    atomic_store(&load->shared->routed_ns, clock_boot_ns());
    atomic_store(&load->shared->route, node);
    poke(load);
    return STATUS_OK;
}

void load_yield(struct load *load)
{
    atomic_store(&load->shared->yielding, true);
    poke(load);
}

void load_pace(struct load *load, int64_t interval_ms)
{
    atomic_store(&load->shared->pace_ns, interval_ms * NS_PER_MS);
}

static void order_stop(struct load *load, int64_t drain_ms)
{
    atomic_store(&load->shared->stop_ns, deadline_in_ms(drain_ms));
    poke(load);
}

/* The answer to load.stop goes out before the notification, also when no worker is left. */
static void finish_later(void *argument)
{
    finish_if_over(argument);
}

void load_stop(struct load *load)
{
    if (load->stopping)
        return;
    load->stopping = true;
    order_stop(load, load->plan.drain_ms);
    if (load->alive == 0)
        load->finish_timer = loop_at(agent_loop(load->agent), clock_boot_ns(), finish_later, load);
}

void load_orphan(struct load *load)
{
    enum { ORPHAN_DRAIN_MS = 1000 };

    load->orphan = true;
    loop_remove(agent_loop(load->agent), load->status_timer);
    order_stop(load, ORPHAN_DRAIN_MS);
    finish_if_over(load);
}

bool load_is_orphan(const struct load *load)
{
    return load->orphan;
}

void load_kill(struct load *load)
{
    free_load(load);
}
