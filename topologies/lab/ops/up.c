/* SPDX-License-Identifier: MIT */
#include "topologies/lab/ops/up.h"
#include "topologies/archive/archiver.h"

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/namespace.h"
#include "topologies/lab/node/supervisor.h"
#include "topologies/lab/ops/clear.h"
#include "topologies/lab/ops/preflight.h"
#include "topologies/lab/ops/probe.h"
#include "topologies/lab/ops/tasks.h"
#include "topologies/lab/ops/topology_file.h"
#include "topologies/lab/services/haproxy.h"
#include "topologies/lab/services/pooler.h"
#include "topologies/lab/services/store.h"
#include "topologies/lab/state.h"
#include "topologies/topology.h"

enum { PROVE_MS = 60000, TRY_MS = 1000, LOOK_AGAIN_MS = 10 };

const struct lab_node *up_primary(const struct lab_spec *spec, size_t *ret_index)
{
    size_t index = 0;

    while ((spec->nodes[index].roles & ROLE_DATABASE) == 0)
        index++;
    *ret_index = index;
    return &spec->nodes[index];
}

enum status up_on_nodes(struct up *up, unsigned roles, const char *what,
                        enum status (*run)(void *, struct error *), struct error *err)
{
    struct on_node arguments[LAB_NODES_MAX];
    struct task tasks[LAB_NODES_MAX];
    size_t count = 0;

    for (size_t i = 0; i < up->spec->node_count; i++) {
        const struct lab_node *node = &up->spec->nodes[i];

        if ((node->roles & roles) == 0)
            continue;
        arguments[count] = (struct on_node){.up = up, .index = i};
        tasks[count] = (struct task){
            .what = arena_printf(up->arena, "%s %s", what, node->name),
            .run = run,
            .argument = &arguments[count],
        };
        count++;
    }
    return tasks_run(tasks, count, NULL, up->deadline_ns, err);
}

const struct lab_node *up_node(const struct on_node *at)
{
    return &at->up->spec->nodes[at->index];
}

const char *up_reach(const struct on_node *at, const char *path)
{
    return arena_printf(at->up->arena, "/proc/%d/root%s", (int) at->up->pids[at->index], path);
}

enum status up_sync(const char *path, struct error *err)
{
    OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0 || syncfs(fd) < 0)
        return error_system(err, "could not sync %s", path);
    return STATUS_OK;
}

/* ---- the end ---- */

/* What a node said, for the detail: its own volume is gone when the error is read. */
void up_add_tail(const struct on_node *at, const char *path, struct error *err)
{
    char text[600];

    files_tail(up_reach(at, path), text, sizeof(text));
    if (text[0] != '\0')
        error_detail(err, "log of %s: %s", up_node(at)->name, text);
}

static void add_log(struct up *up, size_t index, struct error *err)
{
    struct on_node at = {.up = up, .index = index};
    char text[600];

    if (up_node(&at)->roles != ROLE_POWER) {
        up_add_tail(&at, NODE_SYSTEM "/node.log", err);
        return;
    }
    files_tail(lab_path(up->arena, up->spec->name, "supervisor.log"), text, sizeof(text));
    error_detail(err, "log of the supervisor: %s", text);
}

static enum status await_port(struct up *up, size_t index, int port, const char *what,
                              int64_t deadline_ns, struct error *err)
{
    const struct lab_node *node = &up->spec->nodes[index];

    while (!probe_tcp(node->address, port, deadline_in_ms(TRY_MS)))
        if (!wait_more(deadline_ns, LOOK_AGAIN_MS)) {
            error_set(err, STATUS_TIMEOUT, "the %s on %s is not responding", what, node->name);
            add_log(up, index, err);
            return STATUS_TIMEOUT;
        }
    return STATUS_OK;
}

static enum status await_services(struct up *up, int64_t deadline_ns, struct error *err)
{
    for (size_t i = 0; i < up->spec->node_count; i++) {
        TRY(await_port(up, i, LAB_AGENT_PORT, "agent", deadline_ns, err));
        if (lab_has_pooler(up->spec, &up->spec->nodes[i]))
            TRY(await_port(up, i, (int) up->spec->pooler.port, "pooler", deadline_ns, err));
        if (lab_has_store(up->spec, &up->spec->nodes[i]))
            TRY(await_port(up, i, STORE_PORT, "store", deadline_ns, err));
    }
    return STATUS_OK;
}

/* Under a manager through HAProxy, which proves that way, too. */
static enum status await_quorum(struct up *up, int64_t deadline_ns, struct error *err)
{
    const struct lab_spec *spec = up->spec;
    struct on_node at = {.up = up};
    const struct lab_node *primary = up_primary(spec, &at.index);
    int standbys = (int) lab_count(spec, ROLE_DATABASE) - 1;
    const char *address = primary->address, *log;
    int port = (int) spec->port;

    if (spec->ha.daemon != NULL) {
        log = spec->ha.daemon->log;
        address = lab_first(spec, ROLE_PROXY)->address;
        port = HAPROXY_PORT;
    } else {
        log = arena_printf(up->arena, NODE_DATA "/%d/log/postgresql.log", (int) spec->version);
    }
    enum status status = probe_quorum(spec->name, address, port, standbys, deadline_ns, err);
    if (status != STATUS_OK)
        up_add_tail(&at, log, err);
    return status;
}

static enum status prove(void *argument, struct error *err)
{
    struct up *up = argument;
    int64_t deadline_ns = deadline_in_ms(PROVE_MS);

    TRY(namespace_enter(up->supervisor, CLONE_NEWNET, err));
    TRY(await_services(up, deadline_ns, err));
    return await_quorum(up, deadline_ns, err);
}

static enum status await_all(struct up *up, struct error *err)
{
    const struct task task = {"waiting for the lab", prove, up};

    return tasks_run(&task, 1, NULL, up->deadline_ns, err);
}

/* topology.yaml is what says that the lab is up: it comes last, whole. */
static enum status announce(struct up *up, struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(UP_TEXT_MAX);
    const char *path = lab_path(up->arena, up->spec->name, "topology.yaml");
    const char *new_path = lab_path(up->arena, up->spec->name, "topology.yaml.new");

    topology_file_text(up->spec, up->programs, up->supervisor, &text);
    TRY(files_write(new_path, buffer_text(&text), 0600, FILES_ROOT, err));
    TRY(supervisor_ask(up->spec->name, json_pack("{s:s}", "request", "keep"), UP_ASK_MS, NULL,
                       err));
    if (rename(new_path, path) < 0)
        return error_system(err, "could not create %s", path);
    return STATUS_OK;
}

static const struct {
    const char *done;
    enum status (*run)(struct up *up, struct error *err);
    bool needs_archive;
} steps[] = {
    {"certificates issued", up_make_certificates, false},
    {"passwords generated", up_make_secrets, false},
    {"archive prepared", up_make_archive, true},
    {"swap prepared", up_make_swap, false},
    {"cgroups created", up_make_groups, false},
    {"network switch up", up_start_switch, false},
    {"volumes created", up_make_volumes, false},
    {"nodes booted", up_boot_nodes, false},
    {"files written", up_furnish, false},
    {"agents started", up_start_agents, false},
    {"PostgreSQL initialized", up_create_primary, false},
    {"standbys copied, volumes synced", up_make_standbys, false},
    {"servers started", up_start_servers, false},
    {"agents responding, standbys streaming, test commit acknowledged", await_all, false},
    {"archive initialized, first backup taken", up_open_archive, true},
    {"topology written", announce, false},
};

static enum status build(void *argument, struct error *err)
{
    struct up *up = argument;
    int64_t last_ns = up->started_ns;

    for (size_t i = 0; i < countof(steps); i++) {
        if (steps[i].needs_archive && up->spec->archive.archiver == NULL)
            continue;
        TRY(steps[i].run(up, err));
        int64_t now_ns = clock_boot_ns();
        fprintf(stderr, "%6.3f s  %s (%.0f ms)\n", (double) (now_ns - up->started_ns) / 1e9,
                steps[i].done, (double) (now_ns - last_ns) / 1e6);
        last_ns = now_ns;
    }
    return STATUS_OK;
}

static void block_signals(sigset_t *ret_blocked, sigset_t *ret_before)
{
    sigemptyset(ret_blocked);
    sigaddset(ret_blocked, SIGINT);
    sigaddset(ret_blocked, SIGTERM);
    sigaddset(ret_blocked, SIGHUP);
    sigprocmask(SIG_BLOCK, ret_blocked, ret_before);
}

/* A second signal does not stop the clearing away: it waits until that is done. */
static enum status build_or_clear(struct up *up, struct error *err)
{
    sigset_t blocked, before;
    struct error trouble = {0};
    const struct task task = {arena_printf(up->arena, "lab %s", up->spec->name), build, up};

    block_signals(&blocked, &before);
    enum status status = tasks_run(&task, 1, &blocked, up->deadline_ns, err);
    if (status != STATUS_OK && lab_clear(up->spec->name, &trouble) != STATUS_OK)
        error_detail(err, "cleanup also failed: %s", trouble.message);
    sigprocmask(SIG_SETMASK, &before, NULL);
    return status;
}

enum status lab_up(const struct lab_spec *spec, const struct lab_programs *programs,
                   int64_t started_ns, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FD int lock = -1;
    struct lab_spec settled = *spec;
    struct up up = {.spec = &settled,
                    .programs = programs,
                    .arena = arena,
                    .started_ns = started_ns,
                    .deadline_ns = deadline_in_ms(UP_TIMEOUT_MS)};

    preflight_archiver(arena, &settled);
    settled.storage = preflight_storage(spec, preflight_available_memory(), cgroup_version());
    TRY(lab_preflight(&settled, programs, err));
    TRY(lab_passwords_draw(&up.passwords, err));
    TRY(state_create(spec->name, &lock, err));
    return build_or_clear(&up, err);
}
