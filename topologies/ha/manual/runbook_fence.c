/* SPDX-License-Identifier: MIT */
#include <poll.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "lib/base/buffer.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "lib/os/program_output.h"
#include "topologies/ha/manual/runbook.h"
#include "topologies/node_mark.h"

enum { FENCE_TIMEOUT_MS = 5000, POWER_TIMEOUT_MS = 20000, SCRIPT_TIMEOUT_MS = 20000 };

/* ---- control ---- */

static enum status fence_by_control(struct runbook *runbook, const struct topology_node *node,
                                    struct error *err)
{
    const struct topology *topology = runbook->ha->topology;

    if (!topology->ha.management_network)
        return error_set(err, STATUS_REFUSED, "the topology does not set management-network: yes");
    return ha_kill_server(runbook->ha->cluster, node, err);
}

/* ---- power ---- */

static const struct topology_node *power_agent(const struct topology *topology)
{
    if (topology->power.off == NULL || topology->power.on == NULL)
        return NULL;
    return topology_first(topology, ROLE_POWER);
}

enum status runbook_power(struct runbook *runbook, const struct topology_node *node,
                          const char *word, struct error *err)
{
    const struct topology_node *agent = power_agent(runbook->ha->topology);

    if (agent == NULL)
        return error_set(err, STATUS_UNSUPPORTED, "the topology has no power driver");
    return cluster_call(
        runbook->ha->cluster, agent->name,
        REQUEST_OF(power, .run = runbook_run(runbook), .node = node->name, .word = word),
        POWER_TIMEOUT_MS, NULL, err);
}

static enum status fence_by_power(struct runbook *runbook, const struct topology_node *node,
                                  struct error *err)
{
    return runbook_power(runbook, node, "off", err);
}

/* ---- script ---- */

static const char **fill_arguments(struct arena *arena, const char *const *script, const char *node)
{
    size_t count = texts_of_argv(script).count;
    const char **argv = arena_array(arena, count + 1, sizeof *argv);

    for (size_t i = 0; i < count; i++)
        argv[i] = node_mark_expand(arena, script[i], node);
    return argv;
}

static void set_flag(void *argument, short)
{
    *(bool *) argument = true;
}

static bool flag_is_set(void *argument)
{
    return *(bool *) argument;
}

/* The loop turns meanwhile, so that leases are renewed. */
static enum status await_script(struct runbook *runbook, const char *const *argv,
                                struct process *child, struct error *err)
{
    struct loop *loop = cluster_loop(runbook->ha->cluster);
    bool ended = false;
    int outcome = 0;

    loop_handle watch = loop_watch(loop, child->pidfd, POLLIN, set_flag, &ended);
    enum status status = cluster_wait(runbook->ha->cluster, flag_is_set, &ended,
                                      deadline_in_ms(SCRIPT_TIMEOUT_MS), err);
    loop_remove(loop, watch);
    if (status != STATUS_OK)
        return error_context(err, "fence script %s", argv[0]);
    status = process_reap(child, deadline_in_ms(FENCE_TIMEOUT_MS), &outcome, err);
    if (status != STATUS_OK)
        return status;
    if (WIFSIGNALED(outcome))
        return error_set(err, STATUS_FAILED, "fence script %s was terminated by signal %d", argv[0],
                         WTERMSIG(outcome));
    if (WEXITSTATUS(outcome) != 0)
        return error_set(err, STATUS_FAILED, "fence script %s exited with code %d", argv[0],
                         WEXITSTATUS(outcome));
    return STATUS_OK;
}

static enum status fence_by_script(struct runbook *runbook, const struct topology_node *node,
                                   struct error *err)
{
    const char *const *script = runbook->ha->topology->ha.fence_script;
    OWNED_ARENA struct arena *arena = arena_new();
    struct process child = {.pidfd = -1};
    OWNED_FD int output = -1;

    if (script == NULL || script[0] == NULL)
        return error_set(err, STATUS_INVALID, "the topology has no fence-script");
    const char **argv = fill_arguments(arena, script, node->name);
    enum status status =
        program_start_captured(&(struct process_spec){.argv = argv}, &child, &output, err);
    if (status != STATUS_OK)
        return status;
    status = await_script(runbook, argv, &child, err);
    process_kill(&child);
    if (status == STATUS_FAILED || status == STATUS_TIMEOUT)
        program_explain_file(output, 0, err);
    return status;
}

/* ---- the declared path ---- */

static const struct {
    const char *name;
    enum status (*way)(struct runbook *runbook, const struct topology_node *node,
                       struct error *err);
} paths[] = {
    {"control", fence_by_control},
    {"power", fence_by_power},
    {"script", fence_by_script},
};

static enum status try_path(struct runbook *runbook, const struct topology_node *node,
                            const char *path, struct fencing *fencing, struct error *err)
{
    struct error problem = {0};
    enum status status = STATUS_UNSUPPORTED;

    fencing->path = path;
    for (size_t i = 0; i < countof(paths); i++)
        if (strcmp(paths[i].name, path) == 0)
            status = paths[i].way(runbook, node, &problem);
    fencing->fenced = status == STATUS_OK;
    if (status == STATUS_ABORTED) {
        if (err != NULL)
            *err = problem;
        return status;
    }
    if (fencing->fenced)
        utf8_print(fencing->text, sizeof fencing->text, "fenced by %s", path);
    else
        utf8_print(fencing->text, sizeof fencing->text, "not fenced by %s: %s", path,
                   problem.message);
    return STATUS_OK;
}

/* An agent that is silent cannot be told to fence; then the node itself is switched off. */
static bool falls_back_to_power(struct runbook *runbook, const struct topology_node *node,
                                const struct fencing *fencing)
{
    return !fencing->fenced && strcmp(fencing->path, "control") == 0 &&
           runbook->ha->topology->ha.management_network &&
           !cluster_connected(runbook->ha->cluster, node->name) &&
           power_agent(runbook->ha->topology) != NULL;
}

enum status runbook_fence(struct runbook *runbook, const struct topology_node *node,
                          struct fencing *ret_fencing, struct error *err)
{
    const char *declared = runbook->ha->topology->ha.fence;
    struct fencing fencing = {.path = "none"};
    enum status status = STATUS_OK;

    if (declared == NULL || strcmp(declared, "none") == 0) {
        snprintf(fencing.text, sizeof fencing.text, "unfenced: the topology sets fence: none");
    } else {
        status = try_path(runbook, node, declared, &fencing, err);
        if (status == STATUS_OK && falls_back_to_power(runbook, node, &fencing))
            status = try_path(runbook, node, "power", &fencing, err);
    }
    if (status == STATUS_OK)
        *ret_fencing = fencing;
    return status;
}

enum status runbook_fence_and_report(struct runbook *runbook, const struct topology_node *node,
                                     const char *why, struct fencing *ret_fencing,
                                     struct error *err)
{
    runbook_note(runbook);

    TRY(runbook_fence(runbook, node, ret_fencing, err));
    runbook_report_once(
        runbook,
        HA_EVENT_OF(fence, node->name, .path = ret_fencing->path, .fenced = ret_fencing->fenced),
        "%s; %s", why, ret_fencing->text);
    return STATUS_OK;
}
