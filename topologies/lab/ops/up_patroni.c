/* SPDX-License-Identifier: MIT */
/* The files of etcd, HAProxy and Patroni, and Patroni's first start. */
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "faults/patroni/patroni_api.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/namespace.h"
#include "topologies/lab/files.h"
#include "topologies/lab/ops/tasks.h"
#include "topologies/lab/ops/up.h"
#include "topologies/lab/services/etcd.h"
#include "topologies/lab/services/haproxy.h"
#include "topologies/lab/services/patroni.h"

enum { MEMBERS_MS = 60000, TRY_MS = 1000, POLL_MS = 200 };

enum status up_place_ha_files(const struct on_node *at, struct error *err)
{
    OWNED_BUFFER struct buffer etcd = BUFFER(UP_TEXT_MAX), haproxy = BUFFER(UP_TEXT_MAX);
    const struct lab_node *node = up_node(at);
    enum status status = STATUS_OK;

    if ((node->roles & ROLE_PROXY) != 0) {
        lab_haproxy_config(at->up->spec, &haproxy);
        status =
            files_write(up_reach(at, HAPROXY_CONFIG), buffer_text(&haproxy), 0644, FILES_ROOT, err);
    }
    if (status != STATUS_OK || (node->roles & ROLE_DCS) == 0)
        return status;
    lab_etcd_config(at->up->spec, node, &etcd);
    status = files_folder(up_reach(at, NODE_ETCD), 0700, FILES_ROOT, err);
    return status == STATUS_OK
               ? files_write(up_reach(at, ETCD_CONFIG), buffer_text(&etcd), 0644, FILES_ROOT, err)
               : status;
}

/* The node's init starts Patroni as soon as its configuration exists. JSON is YAML. */
static enum status configure(const struct on_node *at, struct error *err)
{
    OWNED_JSON json_t *config = lab_patroni_config(at->up->spec, up_node(at), &at->up->passwords);
    OWNED_MEMORY char *text = json_dumps(config, JSON_INDENT(2));
    const char *draft = up_reach(at, PATRONI_CONFIG ".new");
    struct file_owner postgres;
    enum status status = files_owner("postgres", &postgres, err);

    if (text == NULL)
        return error_set(err, STATUS_INVALID, "the Patroni settings are not valid UTF-8");
    if (status == STATUS_OK)
        status = files_folder(up_reach(at, NODE_PATRONI), 0700, postgres, err);
    if (status == STATUS_OK)
        status = files_write(draft, text, 0600, postgres, err);
    if (status == STATUS_OK && rename(draft, up_reach(at, PATRONI_CONFIG)) != 0)
        status = error_system(err, "could not create " PATRONI_CONFIG);
    return status == STATUS_OK ? up_sync(up_reach(at, NODE_SYSTEM), err) : status;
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
    enum status status = namespace_enter(awaited->leader.up->supervisor, CLONE_NEWNET, err);

    while (status == STATUS_OK && !deadline_passed(deadline_ns)) {
        OWNED_JSON json_t *cluster = NULL;
        struct error ignored = {0};

        if (patroni_get_object(&target, "/cluster", deadline_in_ms(TRY_MS), &cluster, &ignored) ==
                STATUS_OK &&
            has_members(cluster, awaited))
            return STATUS_OK;
        poll(NULL, 0, POLL_MS);
    }
    if (status != STATUS_OK)
        return status;
    error_set(err, STATUS_TIMEOUT,
              "after %d s Patroni does not have %d running members, %d synchronous",
              MEMBERS_MS / 1000, awaited->members, awaited->synchronous);
    up_add_tail(&awaited->leader, NODE_SYSTEM "/node.log", err);
    up_add_tail(&awaited->leader, PATRONI_LOG, err);
    return STATUS_TIMEOUT;
}

/* The first database node alone, until it leads: all have the same data, and any could win. */
enum status up_start_patroni(struct up *up, struct error *err)
{
    struct awaited awaited = {.leader.up = up, .members = 1};
    const struct lab_node *primary = up_primary(up->spec, &awaited.leader.index);
    const struct task task = {arena_printf(up->arena, "waiting for Patroni on %s", primary->name),
                              await_members, &awaited};
    enum status status = configure(&awaited.leader, err);

    if (status == STATUS_OK)
        status = tasks_run(&task, 1, NULL, up->deadline_ns, err);
    for (size_t i = awaited.leader.index + 1; i < up->spec->node_count && status == STATUS_OK; i++)
        if ((up->spec->nodes[i].roles & ROLE_DATABASE) != 0)
            status = configure(&(struct on_node){.up = up, .index = i}, err);
    awaited.members = (int) lab_count(up->spec, ROLE_DATABASE);
    awaited.synchronous = lab_patroni_synchronous(up->spec);
    return status == STATUS_OK ? tasks_run(&task, 1, NULL, up->deadline_ns, err) : status;
}
