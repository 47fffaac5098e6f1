/* SPDX-License-Identifier: MIT */
#include "agents/load/plan.h"

#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/ledger_server.h"

enum {
    PROBE_PAYLOAD = 8,
    DRAIN_MS = 5000,
    COMMIT_TIMEOUT_MS = 10000,
    RATE_MAX = 1000000,
    LOGIN_TIMEOUT_MS = 1000,
    NEW_INTERVAL_MS = 500, /* endpoint: a new connection this often */
    NEW_BACKLOG = 8,
    NEW_SLOTS_PER_HOST = 4, /* attempts that wait a second for a silent host, and a margin */
    NEW_HOSTS_MIN = 3,      /* a host name may have several addresses */
    NEW_HOSTS_MAX = 10,
    DIRECT_BACKLOG = 2,
    DIRECT_NEW_INTERVALS = 2, /* of the probe on new connections, between two direct ones */
    DIRECT_NEW_SLOTS = 5      /* so that a connection may take its whole second */
};

/* A number of the request, with its default and its range. */
struct setting {
    const char *name;
    struct opt_int *given;
    int64_t fallback, least, most;
};

static enum status complete(const char *what, const struct setting *setting, struct error *err)
{
    for (; setting->name != NULL; setting++) {
        int64_t value = setting->given->known ? setting->given->value : setting->fallback;

        if (value < setting->least || value > setting->most)
            return error_set(err, STATUS_INVALID,
                             "%s: parameter %s: %" PRId64 " is not between %" PRId64
                             " and %" PRId64,
                             what, setting->name, value, setting->least, setting->most);
        setting->given->value = value;
    }
    return STATUS_OK;
}

int load_plan_node(const struct load_plan *plan, const char *name)
{
    for (size_t i = 0; i < plan->node_count; i++)
        if (strcmp(plan->nodes[i].name, name) == 0)
            return (int) i;
    return -1;
}

enum status load_plan_address(struct load_plan *plan, struct pg_target target, struct error *err)
{
    if (plan->node_count == LEDGER_NODES_MAX)
        return error_set(err, STATUS_INVALID,
                         "with an endpoint address a ledger holds at most %d nodes",
                         LEDGER_NODES_MAX - 1);
    target.pooled = true;
    plan->has_address = true;
    plan->managed = false;
    plan->address = (uint16_t) plan->node_count;
    plan->nodes[plan->node_count++] =
        (struct load_node){.name = LEDGER_UNKNOWN_NODE, .target = target};
    return STATUS_OK;
}

static double per_second(int64_t interval_ms)
{
    return 1000.0 / (double) interval_ms;
}

/* The timeout of a slow server is several of its logins. */
static int64_t new_interval_ms(const struct load_plan *plan)
{
    return plan->login_timeout_ms > LOGIN_TIMEOUT_MS ? plan->login_timeout_ms : NEW_INTERVAL_MS;
}

/* --- workload -------------------------------------------------------------------------------- */

static struct load_worker_plan *add_worker(struct load_plan *plan)
{
    return &plan->workers[plan->worker_count++];
}

static enum status complete_workload(struct load_workload *workload, struct error *err)
{
    const struct setting settings[] = {
        {"clients", &workload->clients, 16, 1, LOAD_CLIENTS_MAX},
        {"rows", &workload->rows, 1, 1, 1000},
        {"payload", &workload->payload, 64, 0, 1048576},
        {"first_client", &workload->first_client, 1, 1, LOAD_FIRST_PROBE - LOAD_CLIENTS_MAX},
        {"drain", &workload->drain, DRAIN_MS, 0, 600000},
        {"commit_timeout", &workload->commit_timeout, COMMIT_TIMEOUT_MS, 100, 3600000},
        {0}};

    if (!workload->rate.known)
        workload->rate.value = 100;
    if (workload->rate.value < 0 || workload->rate.value > RATE_MAX)
        return error_set(err, STATUS_INVALID,
                         "workload: parameter rate: %g is not between 0 and %d",
                         workload->rate.value, RATE_MAX);
    return complete("workload", settings, err);
}

static enum status plan_workload(struct load_plan *plan, struct load_workload workload,
                                 struct error *err)
{
    TRY(complete_workload(&workload, err));
    struct load_group group = {.role = LEDGER_WORKLOAD,
                               .of = (size_t) workload.clients.value,
                               .rate = workload.rate.value,
                               .rows = (unsigned) workload.rows.value,
                               .payload = (unsigned) workload.payload.value,
                               .node = -1};

    if ((uint64_t) group.rows * (group.payload + 128) > LOAD_STATEMENT_MAX)
        return error_set(
            err, STATUS_INVALID,
            "workload: a statement with %u rows of %u bytes exceeds the limit of %d bytes",
            group.rows, group.payload, LOAD_STATEMENT_MAX);
    plan->drain_ms = workload.drain.value;
    plan->commit_timeout_ms = workload.commit_timeout.value;
    while (group.offset < group.of) {
        size_t left = group.of - group.offset;
        group.clients = left < LOAD_CLIENTS_PER_WORKER ? left : LOAD_CLIENTS_PER_WORKER;
        group.first_client = (uint32_t) workload.first_client.value + (uint32_t) group.offset;
        struct load_worker_plan *worker = add_worker(plan);
        worker->group_count = 1;
        worker->groups[0] = group;
        group.offset += group.clients;
    }
    return STATUS_OK;
}

/* --- probes ---------------------------------------------------------------------------------- */

static void add_probe(struct load_worker_plan *worker, struct load_group group, uint32_t *next)
{
    group.first_client = *next;
    group.of = group.clients;
    group.rows = 1;
    group.payload = PROBE_PAYLOAD;
    *next += (uint32_t) group.clients;
    worker->groups[worker->group_count++] = group;
}

static void plan_direct(const struct load_plan *plan, struct load_worker_plan *kept,
                        struct load_worker_plan *made, int node, int64_t interval_ms,
                        uint32_t *next)
{
    struct load_group group = {.role = LEDGER_DIRECT,
                               .clients = 1,
                               .rate = per_second(interval_ms),
                               .node = node,
                               .backlog = DIRECT_BACKLOG};

    add_probe(kept, group, next);
    group.clients = DIRECT_NEW_SLOTS;
    group.rate = per_second(DIRECT_NEW_INTERVALS * new_interval_ms(plan));
    group.one_shot = true;
    add_probe(made, group, next);
}

/* The ticks come first: a moved endpoint is theirs to see before anybody connects to it. */
static void plan_warm(const struct load_plan *plan, struct load_worker_plan *warm,
                      const struct load_probes *probes, uint32_t *next)
{
    struct load_group group = {.role = LEDGER_ENDPOINT_OLD,
                               .pace = LOAD_TICK,
                               .clients = 1,
                               .rate = per_second(probes->interval_ms.value),
                               .node = -1};

    add_probe(warm, group, next);
    group.pace = LOAD_WARM;
    group.rate = 0;
    group.clients = (size_t) probes->connections.value;
    group.backlog = (unsigned) group.clients;
    for (size_t i = 0; i < (plan->has_address ? 1 : plan->endpoint_count); i++) {
        group.node = plan->has_address ? plan->address : plan->endpoint[i];
        add_probe(warm, group, next);
    }
}

static void plan_fresh(const struct load_plan *plan, struct load_worker_plan *made, uint32_t *next)
{
    size_t hosts = plan->endpoint_count;

    if (plan->has_address || hosts < NEW_HOSTS_MIN)
        hosts = NEW_HOSTS_MIN;
    if (hosts > NEW_HOSTS_MAX)
        hosts = NEW_HOSTS_MAX;
    add_probe(made,
              (struct load_group){.role = LEDGER_ENDPOINT_NEW,
                                  .pace = LOAD_FRESH,
                                  .clients = NEW_BACKLOG + NEW_SLOTS_PER_HOST * hosts,
                                  .rate = per_second(new_interval_ms(plan)),
                                  .node = -1,
                                  .one_shot = true,
                                  .backlog = plan->by_url ? DIRECT_BACKLOG : NEW_BACKLOG},
              next);
}

static enum status plan_probes(struct load_plan *plan, struct load_probes probes,
                               unsigned last_worker, struct error *err)
{
    const struct setting settings[] = {
        {"interval_ms", &probes.interval_ms, 50, 1, 60000},
        {"connections", &probes.connections, 8, 1, 64},
        {"direct_interval_ms", &probes.direct_interval_ms, 100, 1, 60000},
        {"first_client", &probes.first_client, LOAD_FIRST_PROBE, LOAD_FIRST_PROBE, 2000000000},
        {0}};

    TRY(complete("probes", settings, err));
    plan->withhold = probes.withhold;
    /* tokens of an earlier start of the same run are never used again */
    uint32_t next = (uint32_t) probes.first_client.value + last_worker * LOAD_PROBES_PER_START;
    struct load_worker_plan *warm = add_worker(plan);
    struct load_worker_plan *kept = add_worker(plan);
    struct load_worker_plan *made = add_worker(plan);
    int64_t interval_ms = probes.direct_interval_ms.value;

    if (plan->login_timeout_ms > LOGIN_TIMEOUT_MS) { /* all logins at once would lock others out */
        warm->delay_ms = plan->login_timeout_ms;
        kept->delay_ms = 2 * plan->login_timeout_ms;
        made->delay_ms = 3 * plan->login_timeout_ms;
    }
    plan_warm(plan, warm, &probes, &next);
    plan_fresh(plan, made, &next);
    for (size_t i = 0; probes.nodes.items == NULL && i < plan->endpoint_count; i++)
        plan_direct(plan, kept, made, plan->endpoint[i], interval_ms, &next);
    for (size_t i = 0; probes.nodes.items != NULL && i < probes.nodes.count && i < LEDGER_NODES_MAX;
         i++) {
        const char *name = probes.nodes.items[i];
        int node = load_plan_node(plan, name);
        if (node < 0)
            return error_set(err, STATUS_INVALID, "probes: no node %s in this topology", name);
        plan_direct(plan, kept, made, node, interval_ms, &next);
    }
    return STATUS_OK;
}

/* --- files and the whole --------------------------------------------------------------------- */

/* N of "NODE-worker-N.ledger", 0 for every other name. */
static unsigned worker_of(const char *name, const char *client_node)
{
    static const char middle[] = "-worker-";
    size_t length = strlen(client_node);
    char *end;

    if (strncmp(name, client_node, length) != 0 ||
        strncmp(name + length, middle, sizeof(middle) - 1) != 0)
        return 0;
    unsigned long number = strtoul(name + length + sizeof(middle) - 1, &end, 10);
    return strcmp(end, ".ledger") == 0 && number <= UINT16_MAX ? (unsigned) number : 0;
}

unsigned load_last_worker(const char *spool, const char *client_node)
{
    OWNED_DIR DIR *dir = opendir(spool);
    unsigned last = 0;

    if (dir == NULL)
        return 0;
    for (const struct dirent *entry; (entry = readdir(dir)) != NULL;) {
        unsigned number = worker_of(entry->d_name, client_node);
        last = number > last ? number : last;
    }
    return last;
}

static enum status plan_route(struct load_plan *plan, const struct load_first_route *route,
                              struct error *err)
{
    plan->route = LOAD_ROUTE_CLOSED;
    if (route == NULL || !route->open)
        return STATUS_OK;
    plan->route = route->host != NULL ? load_plan_node(plan, route->host) : -1;
    if (plan->route < 0)
        return error_set(err, STATUS_INVALID, "route: no node %s in this topology",
                         route->host != NULL ? route->host : "(not specified)");
    return STATUS_OK;
}

enum status load_plan_fill(struct load_plan *plan, struct arena *arena,
                           const struct load_start_request *request, const char *spool,
                           struct error *err)
{
    unsigned last = load_last_worker(spool, plan->client_node);

    plan->seed = request->seed.known ? (uint64_t) request->seed.value : 1;
    plan->login_timeout_ms =
        request->login_timeout_ms.value > 0 ? request->login_timeout_ms.value : LOGIN_TIMEOUT_MS;
    plan->hidden = request->hidden != NULL ? arena_strdup(arena, request->hidden) : NULL;
    plan->drain_ms = DRAIN_MS;
    plan->commit_timeout_ms = COMMIT_TIMEOUT_MS;
    if (plan->endpoint_count == 0 && !plan->has_address)
        return error_set(err, STATUS_INVALID, "the topology has no endpoint to write to");
    TRY(plan_route(plan, request->route, err));
    if (request->workload != NULL)
        TRY(plan_workload(plan, *request->workload, err));
    if (request->probes != NULL)
        TRY(plan_probes(plan, *request->probes, last, err));
    if (plan->worker_count == 0)
        return error_set(err, STATUS_INVALID,
                         "nothing to start: the request has neither a workload nor probes");
    for (size_t i = 0; i < plan->worker_count; i++) {
        plan->workers[i].number = last + 1 + (unsigned) i;
        plan->workers[i].path = arena_printf(arena, "%s/%s-worker-%u.ledger", spool,
                                             plan->client_node, plan->workers[i].number);
    }
    return STATUS_OK;
}
