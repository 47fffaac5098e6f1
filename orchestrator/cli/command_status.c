/* SPDX-License-Identifier: MIT */
/* `ordeal status` and `ordeal recover`. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/cli/recover_audit.h"
#include "orchestrator/engine/engine.h"
#include "orchestrator/record/record.h"
#include "orchestrator/scenario/owners.h"
#include "orchestrator/scenario/role_text.h"
#include "topologies/ha/ha.h"

enum { LIST_MS = 5000, RECOVER_MS = 120000 };

/* ---- status ---- */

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

static void print_others(const struct topology *topology, const struct cluster *cluster)
{
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < topology->node_count; i++) {
        const struct topology_node *node = &topology->nodes[i];

        printf("%-12s %-13s %s\n", node->name, role_text_of_node(node),
               agent_text(arena, cluster, node));
    }
}

static void print_halted(const char *name, const json_t *halted)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (json_is_object(halted))
        printf("%-12s %s\n", name, owners_halt_text(arena, halted));
}

static void print_faults(const struct topology *topology, struct cluster *cluster)
{
    size_t total = 0, asked = 0;

    for (size_t i = 0; i < topology->node_count; i++) {
        const char *name = topology->nodes[i].name;
        OWNED_JSON json_t *result = NULL;
        struct error error = {0};

        if (!cluster_connected(cluster, name) ||
            cluster_call(cluster, name, "fault.list", NULL, LIST_MS, &result, &error) != STATUS_OK)
            continue;
        asked++;
        print_halted(name, json_object_get(result, "halted"));
        const json_t *faults = json_object_get(result, "faults");
        for (size_t j = 0; j < json_array_size(faults); j++) {
            const json_t *fault = json_array_get(faults, j);

            printf("%-12s active: %s %s (run %s, %s)\n", name, json_text(fault, "fault", "?"),
                   json_text(fault, "uid", "?"), json_text(fault, "run", "?"),
                   json_text(fault, "state", "?"));
            total++;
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
    enum status status = files_connect(arena, topology, "status", false, &cluster, err);

    if (status != STATUS_OK)
        return status;
    status = files_members(arena, topology, cluster, &state, err);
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
    enum status status = files_topology(arena, invocation, &topology, err);

    if (status == STATUS_OK)
        status = files_look(arena, topology, "status", &look, err);
    if (status != STATUS_OK)
        return status;
    /* what PostgreSQL says is told to the run that has the session only */
    status = files_find_run(look, topology, arena, &run, err);
    if (status == STATUS_OK) {
        print_others(topology, look);
        print_faults(topology, look);
    }
    cluster_free(look);
    if (status == STATUS_OK && run != NULL)
        printf("run %s is in progress\n", run);
    else if (status == STATUS_OK)
        status = show_members(arena, topology, err);
    return status;
}

static int run_status(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct error err = {0};

    return show(arena, invocation, &err) == STATUS_OK ? EXIT_PASS : command_fail(&err);
}

/* ---- recover ---- */

static bool recover_node(struct cluster *cluster, const char *name)
{
    OWNED_JSON json_t *result = NULL;
    struct error error = {0};

    if (cluster_call(cluster, name, "recover", json_pack("{s:n}", "run"), RECOVER_MS, &result,
                     &error) != STATUS_OK) {
        printf("%-12s NOT recovered: %s\n", name, error.message);
        return false;
    }
    const json_t *undone = json_object_get(result, "undone");
    const json_t *failed = json_object_get(result, "failed");
    printf("%-12s %zu undone, %zu failed\n", name, json_array_size(undone),
           json_array_size(failed));
    for (size_t i = 0; i < json_array_size(failed); i++)
        printf("%-12s   %s: %s\n", name, json_text(json_array_get(failed, i), "uid", "?"),
               json_text(json_array_get(failed, i), "message", "?"));
    return json_array_size(failed) == 0;
}

/* A node that cannot be compared is not confirmed clean. */
static void audit(struct arena *arena, const struct invocation *invocation,
                  const struct topology *topology, bool *ret_clean)
{
    bool clean = false, accept = invocation_flag(invocation, "accept");
    struct error error = {0};

    if (recover_audit(arena, topology, accept, &clean, &error) != STATUS_OK)
        printf("could NOT compare the nodes with their earlier state: %s\n", error.message);
    *ret_clean = *ret_clean && clean;
}

static enum status recover(struct arena *arena, const struct invocation *invocation,
                           bool *ret_clean, struct error *err)
{
    struct topology *topology = NULL;
    struct cluster *cluster = NULL;
    const char *run = NULL;
    enum status status = files_topology(arena, invocation, &topology, err);

    if (status == STATUS_OK)
        status = files_look(arena, topology, "recover", &cluster, err);
    if (status != STATUS_OK)
        return status;
    for (size_t i = 0; i < topology->node_count; i++)
        *ret_clean = recover_node(cluster, topology->nodes[i].name) && *ret_clean;
    status = files_find_run(cluster, topology, arena, &run, err);
    cluster_free(cluster);
    if (status != STATUS_OK)
        return status;
    if (run != NULL)
        printf("run %s is in progress; it checks its nodes for leftovers when it ends\n", run);
    else
        audit(arena, invocation, topology, ret_clean);
    return STATUS_OK;
}

/* The whole end of a run whose orchestrator died. */
static enum status recover_run(struct arena *arena, const struct invocation *invocation,
                               int *ret_exit_code, struct error *err)
{
    struct engine_options options = {.folder = invocation_argument(invocation, 0),
                                     .verbose = invocation_flag(invocation, "verbose")};
    struct engine_result result = {0};
    struct record *record = NULL;
    struct topology *topology = NULL;
    enum status status = record_load(arena, options.folder, &record, err);

    if (status == STATUS_OK)
        status = files_topology_of(arena, invocation, record->topology->file, &topology, err);
    if (status == STATUS_OK)
        status = files_require_idle(arena, topology, record->start->run, err);
    options.topology = topology;
    if (status == STATUS_OK)
        status = engine_resume(&options, &result, err);
    *ret_exit_code = result.exit_code;
    record_close(record);
    return status;
}

static int run_recover(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct error err = {0};
    int exit_code = EXIT_INTERNAL;
    bool clean = true;

    if (invocation_count(invocation) == 1)
        return recover_run(arena, invocation, &exit_code, &err) == STATUS_OK ? exit_code
                                                                             : command_fail(&err);
    if (recover(arena, invocation, &clean, &err) != STATUS_OK)
        return command_fail(&err);
    return clean ? EXIT_PASS : EXIT_NOT_RECOVERED;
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

static const struct command_option recover_options[] = {
    OPTION_TOPOLOGY,
    {.name = "accept",
     .help = "accept the current state of the nodes and discard their saved earlier state"},
    OPTION_VERBOSE,
    {.name = NULL},
};

const struct command command_recover = {
    .name = "recover",
    .arguments = "[RUN]",
    .minimum = 0,
    .maximum = 1,
    .summary = "undo all faults and report leftovers, or finish a run that died",
    .text = "Without RUN, every agent undoes all faults in its journal, including those of a run "
            "in progress. If no run is in progress, Ordeal then reconnects the standbys whose "
            "replication an unfinished failover had disabled, compares every node with its state "
            "before the last run that did not end clean, and prints the leftovers with the "
            "commands that remove them. The exit code is 5 if a node did not answer, a fault could "
            "not be undone, or there are leftovers.\n\n"
            "RUN is the directory of a run whose orchestrator died. Ordeal finishes that run: it "
            "undoes the faults, completes a failover that was in progress (with `ha: manual`) or "
            "waits for the cluster to recover, stops the workload, collects the ledgers, drops the "
            "workload's tables and checks every node for leftovers. All of this is added to the "
            "run's journal and reported. The exit code is 3 if every node is confirmed clean, and "
            "5 otherwise.",
    .options = recover_options,
    .run = run_recover,
};
