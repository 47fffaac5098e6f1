/* SPDX-License-Identifier: MIT */
/* `ordeal recover [RUN]` */
#include <stdio.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/cli/recover/recover_audit.h"
#include "orchestrator/engine/engine.h"
#include "orchestrator/profile/sequence.h"
#include "orchestrator/record/record.h"

enum { RECOVER_MS = 120000 };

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
                               const char *folder, int *ret_exit_code, struct error *err)
{
    struct engine_options options = {.folder = folder,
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

/* Of a profile or repeats, only the last run can be unfinished. */
static enum status recover_directory(struct arena *arena, const struct invocation *invocation,
                                     int *ret_exit_code, struct error *err)
{
    const char *folder = invocation_argument(invocation, 0),
               *last = sequence_last_run(arena, folder);
    struct sequence sequence;
    enum status status =
        recover_run(arena, invocation, last != NULL ? last : folder, ret_exit_code, err);

    if (status != STATUS_OK || last == NULL)
        return status;
    status = sequence_load(arena, folder, false, &sequence, err);
    return status == STATUS_OK ? sequence_write_reports(&sequence, err) : status;
}

static int run_recover(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct error err = {0};
    int exit_code = EXIT_INTERNAL;
    bool clean = true;

    if (invocation_count(invocation) == 1)
        return recover_directory(arena, invocation, &exit_code, &err) == STATUS_OK
                   ? exit_code
                   : command_fail(&err);
    if (recover(arena, invocation, &clean, &err) != STATUS_OK)
        return command_fail(&err);
    return clean ? EXIT_PASS : EXIT_NOT_RECOVERED;
}

static const struct command_option options[] = {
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
            "RUN is the directory of a run whose orchestrator died, or of its profile or repeats. "
            "Ordeal finishes that run: it "
            "undoes the faults, completes a failover that was in progress (with `ha: manual`) or "
            "waits for the cluster to recover, stops the workload, collects the ledgers, drops the "
            "workload's tables and checks every node for leftovers. All of this is added to the "
            "run's journal and reported. The exit code is 3 if every node is confirmed clean, and "
            "5 otherwise.",
    .options = options,
    .run = run_recover,
};
