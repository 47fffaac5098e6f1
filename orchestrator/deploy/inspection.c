/* SPDX-License-Identifier: MIT */
#include "orchestrator/deploy/inspection.h"

#include <inttypes.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/os/container.h"
#include "lib/os/owner.h"
#include "orchestrator/base/hint.h"
#include "topologies/cluster/cluster.h"

static const char deploy_node_script[] = {
#embed "node.sh"
    , 0};
static const char deploy_service_script[] = {
#embed "service.sh"
    , 0};

static const char **copy_of(struct arena *arena, const char *const *words)
{
    return arena_copy(arena, words, texts_of_argv(words).count, sizeof *words);
}

struct remote_command node_command(struct arena *arena, const char *const *words)
{
    return (struct remote_command){.script = deploy_node_script,
                                   .arguments = copy_of(arena, words)};
}

struct remote_command service_command(struct arena *arena, const char *const *words)
{
    enum { SERVICE_MS = 200000 }; /* starting and stopping include undos */

    return (struct remote_command){
        .script = arena_printf(arena, "%s%s%s", owner_sh, container_sh, deploy_service_script),
        .arguments = copy_of(arena, words),
        .timeout_ms = SERVICE_MS};
}

static const char *find_value(const struct inspection *inspection, const char *key)
{
    size_t length = strlen(key);

    for (const char *line = inspection->facts; line != NULL; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, key, length) == 0 && line[length] == ' ')
            return line + length + 1;
    }
    return NULL;
}

const char *inspection_fact(struct arena *arena, const struct inspection *inspection,
                            const char *key, const char *fallback)
{
    const char *value = find_value(inspection, key);

    return value != NULL ? arena_strndup(arena, value, strcspn(value, "\n")) : fallback;
}

bool inspection_has(const struct inspection *inspection, const char *key)
{
    return find_value(inspection, key) != NULL;
}

bool inspection_has_file(struct arena *arena, const struct inspection *inspection,
                         const struct payload *file)
{
    return strstr(inspection->facts,
                  arena_printf(arena, "\nfile %s  %s\n", file->sha256, file->path)) != NULL;
}

/* One of the node's faults, if the undo of each has failed. Only its agent knows that. */
static const struct open_fault *stuck_fault(const struct site *site, const char *node)
{
    enum { ASK_MS = 5000 };
    const struct cluster_options options = {.run = "deploy", .no_session = true};
    const struct fault_list_reply *list = NULL;
    struct cluster *cluster = NULL;
    struct error ignored = {0};

    if (cluster_new(site->topology, &options, &cluster, &ignored) != STATUS_OK)
        return NULL;
    bool listed =
        cluster_wait_connected(cluster, node, deadline_in_ms(ASK_MS), &ignored) == STATUS_OK &&
        CLUSTER_CALL(site->arena, cluster, node, fault_list, ASK_MS, &list, &ignored) == STATUS_OK;
    cluster_free(cluster);
    if (!listed || list->faults.count == 0)
        return NULL;
    EACH (fault, list->faults)
        if (fault->text == NULL)
            return NULL;
    return list->faults.items;
}

static void refuse_busy(const struct site *site, const struct inspection *inspection, bool removes,
                        struct site_host *host)
{
    const char *fault = inspection_fact(site->arena, inspection, "fault", NULL);
    const struct open_fault *stuck = fault != NULL && inspection_has(inspection, "listening")
                                         ? stuck_fault(site, host->node->name)
                                         : NULL;
    struct error *err = &host->error;

    if (stuck != NULL && removes) {
        error_set(err, STATUS_CONFLICT, "fault %s is active: %s", stuck->fault, stuck->text);
        error_hint(err, HINT_GIVE_UP);
    } else if (stuck == NULL && fault != NULL) {
        error_set(err, STATUS_CONFLICT, "fault %s is active", fault);
        if (inspection_has(inspection, "listening"))
            error_hint(err, "Wait until it ends, or undo it with `ordeal recover`.");
        else if (inspection->systemd)
            error_hint(err,
                       "The agent is not running. `systemctl start ordeald` undoes the fault.");
        else
            error_hint(err, "The agent is not running. Start it as root to undo the fault: "
                            "sh " SITE_CONFIG "/ordeald.sh --supervise");
    } else if (inspection_has(inspection, "connected") && inspection->running) {
        error_set(err, STATUS_CONFLICT, "an orchestrator is connected to the agent");
        error_hint(err, "Wait until its run ends; `ordeal status` shows it.");
    }
}

static void inspection_services(struct site *site, struct inspection *inspections)
{
    struct remote_command *commands = site_commands(site);

    for (size_t i = 0; i < site->count; i++)
        commands[i] = SERVICE_COMMAND(site->arena, "status");
    site_run(site, commands, "could not query the agent's service");
    for (size_t i = 0; i < site->count; i++) {
        inspections[i].facts = site_host_ok(&site->hosts[i]) ? commands[i].output : "";
        const char *service = inspection_fact(site->arena, &inspections[i], "service", "");

        inspections[i].systemd = strstr(service, "systemd") != NULL;
        inspections[i].running = strstr(service, "running") != NULL;
    }
}

struct inspection *inspection_of_all(struct site *site, bool removes)
{
    struct arena *arena = site->arena;
    struct inspection *inspections = arena_array(arena, site->count, sizeof *inspections);
    struct remote_command *commands = site_commands(site);

    inspection_services(site, inspections);
    for (size_t i = 0; i < site->count; i++) {
        const struct topology_node *node = site->hosts[i].node;

        commands[i] = NODE_COMMAND(arena, "inspect", node->address,
                                   arena_printf(arena, "%" PRId64, node->agent_port));
    }
    site_run(site, commands, "could not inspect the host");
    for (size_t i = 0; i < site->count; i++) {
        inspections[i].facts =
            site_host_ok(&site->hosts[i])
                ? arena_printf(arena, "%s%s", commands[i].output, inspections[i].facts)
                : "";
        refuse_busy(site, &inspections[i], removes, &site->hosts[i]);
    }
    return inspections;
}
