/* SPDX-License-Identifier: MIT */
/* The files of etcd, HAProxy and Patroni, and Patroni's first start. */
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/clock.h"
#include "lib/namespace.h"
#include "lib/owned.h"
#include "topologies/lab/etcd.h"
#include "topologies/lab/files.h"
#include "topologies/lab/haproxy.h"
#include "topologies/lab/patroni.h"
#include "topologies/lab/probe.h"
#include "topologies/lab/tasks.h"
#include "topologies/lab/up.h"

enum { LEADER_MS = 60000, TRY_MS = 1000, POLL_MS = 100 };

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
        return error_set(err, STATUS_INVALID, "the settings for Patroni are not UTF-8");
    if (status == STATUS_OK)
        status = files_folder(up_reach(at, NODE_PATRONI), 0700, postgres, err);
    if (status == STATUS_OK)
        status = files_write(draft, text, 0600, postgres, err);
    if (status == STATUS_OK && rename(draft, up_reach(at, PATRONI_CONFIG)) != 0)
        status = error_system(err, "cannot create " PATRONI_CONFIG);
    return status == STATUS_OK ? up_sync(up_reach(at, NODE_SYSTEM), err) : status;
}

static enum status await_leader(void *argument, struct error *err)
{
    const struct on_node *at = argument;
    const struct lab_spec *spec = at->up->spec;
    int64_t deadline_ns = deadline_in_ms(LEADER_MS);
    struct probe_server server = {0};
    enum status status = namespace_enter(at->up->supervisor, CLONE_NEWNET, err);

    while (status == STATUS_OK && (!server.running || server.in_recovery)) {
        if (deadline_passed(deadline_ns)) {
            error_set(err, STATUS_TIMEOUT, "it is not primary after %d s", LEADER_MS / 1000);
            up_add_tail(at, NODE_SYSTEM "/node.log", err);
            up_add_tail(at, PATRONI_LOG, err);
            return STATUS_TIMEOUT;
        }
        poll(NULL, 0, POLL_MS);
        probe_postgres(spec->name, up_node(at)->address, (int) spec->port, deadline_in_ms(TRY_MS),
                       &server);
    }
    return status;
}

/* The first database node alone, until it leads: all have the same data, and any could win. */
enum status up_start_patroni(struct up *up, struct error *err)
{
    struct on_node first = {.up = up};
    const struct lab_node *primary = up_primary(up->spec, &first.index);
    const struct task task = {arena_printf(up->arena, "starting Patroni on %s", primary->name),
                              await_leader, &first};
    enum status status = configure(&first, err);

    if (status == STATUS_OK)
        status = tasks_run(&task, 1, NULL, up->deadline_ns, err);
    for (size_t i = first.index + 1; i < up->spec->node_count && status == STATUS_OK; i++)
        if ((up->spec->nodes[i].roles & ROLE_DATABASE) != 0)
            status = configure(&(struct on_node){.up = up, .index = i}, err);
    return status;
}
