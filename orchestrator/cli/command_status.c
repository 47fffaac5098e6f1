/* SPDX-License-Identifier: MIT */
/* `ordeal status` */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/pg/pg.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/scenario/owners.h"
#include "topologies/ha/ha.h"
#include "topologies/ha/role_text.h"

enum { LIST_MS = 5000 };

static void print_member(const struct ha_member *member)
{
    char lsn[PG_LSN_TEXT_SIZE];

    pg_lsn_text(member->lsn, lsn);
    printf("%-12s %-15s timeline %" PRIu32 "  %-14s %s\n", member->node->name,
           role_text_of_member(member), member->timeline, lsn,
           member->problem != NULL ? member->problem
           : member->streaming     ? "streaming"
                                   : "");
}

static const char *agent_text(struct arena *arena, const struct cluster *cluster,
                              const struct topology_node *node)
{
    const struct error *ssh = cluster_ssh_failure(cluster, node->name);

    if (cluster_connected(cluster, node->name))
        return cluster_uses_ssh(cluster, node->name) ? "agent answers through SSH"
                                                     : "agent answers";
    if (ssh != NULL)
        return arena_printf(arena, "agent does not answer: %s", ssh->message);
    if (cluster_address(cluster, node->name) == NULL)
        return arena_printf(arena, "cannot resolve host name %s", node->address);
    return "agent does not answer";
}

static void print_others(struct arena *arena, const struct topology *topology,
                         const struct cluster *cluster)
{
    for (size_t i = 0; i < topology->node_count; i++) {
        const struct topology_node *node = &topology->nodes[i];

        printf("%-12s %-13s %s\n", node->name, role_text_of_node(node),
               agent_text(arena, cluster, node));
    }
}

static void print_faults(struct arena *arena, const struct topology *topology,
                         struct cluster *cluster)
{
    size_t total = 0, asked = 0;

    for (size_t i = 0; i < topology->node_count; i++) {
        const char *name = topology->nodes[i].name;
        const struct fault_list_reply *list = NULL;

        if (!cluster_connected(cluster, name) ||
            CLUSTER_CALL(arena, cluster, name, fault_list, LIST_MS, &list, NULL) != STATUS_OK)
            continue;
        asked++;
        total += list->faults.count;
        if (list->halted != NULL)
            printf("%-12s %s\n", name, owners_halt_text(arena, list->halted));
        EACH (fault, list->faults) {
            printf("%-12s active: %s %s (run %s, %s)\n", name, fault->fault, fault->uid, fault->run,
                   fault->state);
            if (fault->text != NULL)
                printf("%-12s   %s\n%-12s   %s\n", "", fault->text, "",
                       hint_with_topology(arena, HINT_GIVE_UP, topology->file));
        }
    }
    if (asked < topology->node_count)
        printf("%zu of %zu nodes reported their faults; the other agents do not answer\n", asked,
               topology->node_count);
    else if (total == 0)
        puts("no fault is active");
}

static enum status show_members(struct arena *arena, const struct topology *topology,
                                struct error *err)
{
    struct cluster *cluster = NULL;
    struct ha_state state = {0};

    TRY(files_connect(arena, topology, "status", false, &cluster, err));
    enum status status = files_members(arena, topology, cluster, &state, err);
    for (size_t i = 0; status == STATUS_OK && i < state.count; i++)
        print_member(&state.members[i]);
    struct error why = {0};
    if (status == STATUS_OK)
        puts(ha_healthy(&state, &why) ? "the cluster is healthy" : why.message);
    cluster_free(cluster);
    return status;
}

static enum status show(struct arena *arena, const struct invocation *invocation, struct error *err)
{
    struct topology *topology = NULL;
    struct cluster *look = NULL;
    const char *run = NULL;
    struct error other = {0};

    TRY(files_topology(arena, invocation, &topology, err));
    TRY(files_look(arena, topology, "status", &look, err));
    /* what PostgreSQL says is told to the run that has the session only */
    enum status status = files_find_run(look, topology, arena, &run, err);
    if (status == STATUS_OK) {
        print_others(arena, topology, look);
        print_faults(arena, topology, look);
    }
    bool is_current = cluster_check_releases(look, &other) == STATUS_OK;
    cluster_free(look);
    TRY(status);
    if (run != NULL)
        printf("run %s is in progress\n", run);
    else if (is_current)
        return show_members(arena, topology, err);
    else
        printf("the members were not examined: %s\n  hint: %s\n", other.message, other.hint);
    return STATUS_OK;
}

static int run_status(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct error err = {0};

    return show(arena, invocation, &err) == STATUS_OK ? EXIT_PASS : command_fail(&err);
}

static const struct command_option options[] = {
    OPTION_TOPOLOGY,
    {.name = NULL},
};

const struct command command_status = {
    .name = "status",
    .arguments = "",
    .summary = "show nodes, roles, active faults and the emergency stop",
    .text = "Queries every reachable agent. Shows which nodes are halted, by whom and why, which "
            "faults are active and which run is in progress. If no run is in progress, it also "
            "shows which node is primary and which standbys are streaming.",
    .options = options,
    .run = run_status,
};
