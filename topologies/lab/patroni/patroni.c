/* SPDX-License-Identifier: MIT */
#include "topologies/lab/patroni/patroni.h"

#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "faults/patroni/patroni_api.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/namespace.h"
#include "lib/pg/pg_processes.h"
#include "topologies/lab/ops/tasks.h"
#include "topologies/lab/ops/up.h"

enum { MEMBERS_MS = 60000, TRY_MS = 1000, POLL_MS = 200 };

/* The file appears at once, because the node's init then starts Patroni. JSON is YAML. */
static enum status configure(const struct on_node *at, struct error *err)
{
    OWNED_JSON json_t *config = lab_patroni_config(at->up->spec, up_node(at), &at->up->passwords);
    OWNED_MEMORY char *text = json_dumps(config, JSON_INDENT(2));
    const char *draft = up_reach(at, PATRONI_CONFIG ".new");
    struct file_owner postgres;

    if (text == NULL)
        return error_set(err, STATUS_INVALID, "the Patroni settings are not valid UTF-8");
    TRY(files_owner("postgres", &postgres, err));
    TRY(files_folder(up_reach(at, NODE_PATRONI), 0700, postgres, err));
    TRY(files_write(draft, text, 0600, postgres, err));
    if (rename(draft, up_reach(at, PATRONI_CONFIG)) != 0)
        return error_system(err, "could not create " PATRONI_CONFIG);
    return up_sync(up_reach(at, NODE_SYSTEM), err);
}

struct awaited {
    struct on_node leader;
    int members, synchronous; /* that run, the leader included */
};

static bool has_members(const json_t *cluster, const struct awaited *awaited)
{
    const json_t *members = json_object_get(cluster, "members");
    int running = 0, synchronous = 0;

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        const char *role = json_text(member, "role", "");

        running += strcmp(json_text(member, "state", ""),
                          strcmp(role, "leader") == 0 ? "running" : "streaming") == 0;
        synchronous += strcmp(role, "sync_standby") == 0 || strcmp(role, "quorum_standby") == 0;
    }
    return running >= awaited->members && synchronous >= awaited->synchronous;
}

/* By Patroni's own view, which trails PostgreSQL's by a cycle: it decides who can be promoted. */
static enum status await_members(void *argument, struct error *err)
{
    const struct awaited *awaited = argument;
    const struct lab_node *node = up_node(&awaited->leader);
    const struct patroni_target target = {
        .api = &(struct fault_api){.port = PATRONI_PORT},
        .member = &(struct fault_peer){
            .name = node->name, .address = node->address, .application_name = node->name}};
    int64_t deadline_ns = deadline_in_ms(MEMBERS_MS);

    TRY(namespace_enter(awaited->leader.up->supervisor, CLONE_NEWNET, err));
    do {
        OWNED_JSON json_t *cluster = NULL;
        struct error ignored = {0};

        if (patroni_get_object(&target, "/cluster", deadline_in_ms(TRY_MS), &cluster, &ignored) ==
                STATUS_OK &&
            has_members(cluster, awaited))
            return STATUS_OK;
    } while (wait_more(deadline_ns, POLL_MS));
    error_set(err, STATUS_TIMEOUT,
              "after %d s Patroni does not have %d running members, %d synchronous",
              MEMBERS_MS / 1000, awaited->members, awaited->synchronous);
    up_add_tail(&awaited->leader, PATRONI_ERRORS, err);
    up_add_tail(&awaited->leader, PATRONI_LOG, err);
    return STATUS_TIMEOUT;
}

/* The first database node alone, until it leads: all have the same data, and any could win. */
static enum status start(struct up *up, struct error *err)
{
    struct awaited awaited = {.leader.up = up, .members = 1};
    const struct lab_node *primary = up_primary(up->spec, &awaited.leader.index);
    const struct task task = {arena_printf(up->arena, "waiting for Patroni on %s", primary->name),
                              await_members, &awaited};

    TRY(configure(&awaited.leader, err));
    TRY(tasks_run(&task, 1, NULL, up->deadline_ns, err));
    for (size_t i = awaited.leader.index + 1; i < up->spec->node_count; i++)
        if ((up->spec->nodes[i].roles & ROLE_DATABASE) != 0)
            TRY(configure(&(struct on_node){.up = up, .index = i}, err));
    awaited.members = (int) lab_count(up->spec, ROLE_DATABASE);
    awaited.synchronous = lab_patroni_synchronous(up->spec);
    return tasks_run(&task, 1, NULL, up->deadline_ns, err);
}

const struct lab_manager lab_patroni = {
    .name = "patroni",
    .title = "Patroni",
    .environment = (const char *const[]){"LC_ALL=C.UTF-8", PG_OWN_OOM_SCORES, NULL},
    .config = PATRONI_CONFIG,
    .log = PATRONI_LOG,
    .errors = PATRONI_ERRORS,
    .promise_ms = 45000, /* with the lab's settings it needs up to 30 s to replace a lost node */
    .api_port = PATRONI_PORT,
    .primary_path = "/primary",
    .start = start,
    .start_watchdog = watchdog_start,
};
