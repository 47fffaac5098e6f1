/* SPDX-License-Identifier: MIT */
/* `ordeal recover [RUN]` */
#include <stdio.h>
#include <string.h>

#include "faults/fault.h"
#include "lib/base/owned.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/cli/access.h"
#include "orchestrator/cli/recover_actions.h"
#include "orchestrator/cli/recover_audit.h"
#include "orchestrator/cli/recover_kept.h"
#include "orchestrator/cli/recover_members.h"
#include "orchestrator/engine/engine.h"
#include "orchestrator/profile/sequence.h"
#include "orchestrator/record/record.h"
#include "topologies/cluster/boots.h"

enum { RECOVER_MS = 120000 };

struct undoing {
    struct arena *arena;
    const struct topology *topology;
    struct cluster *cluster;
    bool if_idle, accept;
};

static enum status spare_live_run(const struct undoing *self, struct error *err)
{
    const char *run = NULL;

    if (self->if_idle)
        TRY(files_find_run(self->cluster, self->topology, self->arena, &run, err));
    if (run == NULL)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "run %s is in progress", run);
    error_hint(err, "It undoes its own faults, and checks its nodes when it ends.");
    return STATUS_REFUSED;
}

static enum status undo_faults(const struct undoing *self, const char *name,
                               const struct recover_reply **ret_reply, struct error *err)
{
    *ret_reply = NULL;
    TRY(spare_live_run(self, err)); /* one may have begun during an earlier undo or a boot */
    return CLUSTER_CALL(self->arena, self->cluster, name, recover, RECOVER_MS, ret_reply, err);
}

static const char *what_is_left(const char *name)
{
    const struct fault *fault = fault_find(name);

    return fault != NULL && fault->leaves != NULL ? fault->leaves : "the effect of the fault";
}

/* Not beside a run, which would take the fault for undone. */
static enum status give_up(const struct undoing *self, const char *name,
                           const struct recover_reply **reply, struct error *err)
{
    struct undoing idle = *self;

    idle.if_idle = true;
    TRY(spare_live_run(&idle, err));
    TRY(CLUSTER_CALL(self->arena, self->cluster, name, recover, RECOVER_MS, reply, err,
                     .give_up = true));
    EACH (fault, (*reply)->given_up) {
        printf("%-12s gave up the undo of %s (%s): %s\n", name, fault->fault, fault->uid,
               fault->text != NULL ? fault->text : fault->state);
        printf("%-12s   may be left: %s\n", "", what_is_left(fault->fault));
    }
    return STATUS_OK;
}

/*
 * `boots`: only for the power node. An undo there starts a boot, and succeeds only once the booting
 * kernel answers.
 */
static bool recover_node(const struct undoing *self, const char *name, struct boots *boots)
{
    const struct recover_reply *reply;
    struct error error = {0};
    enum status status = undo_faults(self, name, &reply, &error);
    bool open = status == STATUS_TIMEOUT || (reply != NULL && reply->failed.count > 0);

    if (boots != NULL && (open || (reply != NULL && reply->undone.count > 0)) &&
        boots_await(boots, NULL, &error) == STATUS_OK && open)
        (void) undo_faults(self, name, &reply, &error); /* a failure leaves no reply */
    if (reply == NULL) {
        printf("%-12s NOT recovered: %s\n", name, error.message);
        return false;
    }
    printf("%-12s %zu undone, %zu failed\n", name, reply->undone.count, reply->failed.count);
    if (self->accept && reply->failed.count > 0 && give_up(self, name, &reply, &error) != STATUS_OK)
        printf("%-12s could NOT give up: %s\n", name, error.message);
    EACH (failure, reply->failed)
        printf("%-12s   %s: %s\n", name, failure->uid, failure->message);
    if (reply->failed.count > 0 && !self->accept)
        printf("%-12s   %s\n", name,
               hint_with_topology(self->arena, HINT_GIVE_UP, self->topology->file));
    return reply->failed.count == 0;
}

/* The nodes that answer come first, so that no boot delays their undo. */
static bool recover_each(const struct undoing *self)
{
    const struct topology *topology = self->topology;
    const struct topology_node *power = topology_first(topology, ROLE_POWER);
    const char **silent = arena_array(self->arena, topology->node_count, sizeof *silent);
    size_t count = 0;
    bool clean = true;

    for (size_t i = 0; i < topology->node_count; i++) {
        const struct topology_node *node = &topology->nodes[i];

        if (node != power && cluster_connected(self->cluster, node->name))
            clean = recover_node(self, node->name, NULL) && clean;
        else if (node != power)
            silent[count++] = node->name;
    }
    if (power != NULL)
        clean = recover_node(self, power->name,
                             boots_new(self->arena, self->cluster, topology, NULL, NULL)) &&
                clean;
    for (size_t i = 0; i < count; i++)
        clean = recover_node(self, silent[i], NULL) && clean;
    return clean;
}

static bool recover_undos(const struct recover_actions *actions)
{
    bool settled = recover_actions_settle(actions);

    return recover_actions_report(actions) && settled;
}

/* Without agents there is nothing else to recover. */
static enum status recover_url(const struct recover_actions *actions, int *ret_exit_code)
{
    *ret_exit_code = recover_undos(actions) ? EXIT_PASS : EXIT_NOT_RECOVERED;
    if (*ret_exit_code == EXIT_PASS)
        printf("this host has no record of an owed undo; the server was not contacted\n");
    return STATUS_OK;
}

static bool has_other_release(struct arena *arena, const struct topology *topology)
{
    struct cluster *look = NULL;
    struct error error = {0};
    bool other = files_look(arena, topology, "recover", &look, &error) == STATUS_OK &&
                 cluster_check_releases(look, &error) != STATUS_OK;

    cluster_free(look);
    return other;
}

/* `ret_run`: the run that is in progress, or NULL. */
static enum status undo_everywhere(struct arena *arena, const struct invocation *invocation,
                                   const struct topology *topology, bool *ret_clean,
                                   const char **ret_run, struct error *err)
{
    struct cluster *cluster = NULL;

    TRY(files_look(arena, topology, "recover", &cluster, err));
    const struct undoing undoing = {arena, topology, cluster,
                                    invocation_flag(invocation, "if-idle"),
                                    invocation_flag(invocation, "accept")};
    enum status status = spare_live_run(&undoing, err);
    *ret_clean = status == STATUS_OK && recover_each(&undoing);
    if (status == STATUS_OK)
        status = files_find_run(cluster, topology, arena, ret_run, err);
    cluster_free(cluster);
    return status;
}

/* `finished`: a run whose members are repaired and whose tables are dropped too, or NULL. */
static enum status recover_nodes(struct arena *arena, const struct invocation *invocation,
                                 const struct topology *topology, const struct record *finished,
                                 int *ret_exit_code, struct error *err)
{
    const char *run = NULL;
    bool clean = false;

    /* First, because the undo of an erase waits for the members to be rebuilt. */
    TRY(recover_kept_start(arena, topology, finished, invocation_option(invocation, "start-from"),
                           invocation_flag(invocation, "risk-all-data"), err));
    TRY(undo_everywhere(arena, invocation, topology, &clean, &run, err));
    if (run == NULL && finished != NULL && !invocation_flag(invocation, "accept") &&
        !has_other_release(arena, topology)) {
        bool healthy = recover_members(arena, topology, finished);

        if (healthy && !clean) /* an undo may have needed a node's boot or its rebuild */
            TRY(undo_everywhere(arena, invocation, topology, &clean, &run, err));
        clean &= healthy;
    }
    if (run != NULL) {
        printf("run %s is in progress; it checks its nodes for leftovers when it ends\n", run);
    } else {
        clean &= recover_undos(&(struct recover_actions){arena, invocation, topology, finished});
        clean &= !recover_kept_advise(arena, topology, finished) &&
                 recover_audit(arena, topology, finished != NULL ? finished->start : NULL,
                               invocation_flag(invocation, "accept"));
    }
    *ret_exit_code = clean ? EXIT_PASS : EXIT_NOT_RECOVERED;
    return STATUS_OK;
}

static enum status recover_topology(struct arena *arena, const struct invocation *invocation,
                                    int *ret_exit_code, struct error *err)
{
    const char *url = invocation_option(invocation, "url");
    struct topology *topology = arena_alloc(arena, sizeof *topology);

    TRY(url != NULL ? topology_set_url(arena, topology, url, err)
                    : files_topology(arena, invocation, &topology, err));
    if (url != NULL)
        return recover_url(&(struct recover_actions){arena, invocation, topology, NULL},
                           ret_exit_code);
    if (invocation_flag(invocation, "discard-copy")) {
        *ret_exit_code = EXIT_PASS;
        return recover_kept_discard(arena, topology, NULL, err);
    }
    return recover_nodes(arena, invocation, topology, NULL, ret_exit_code, err);
}

static enum status recover_finished(struct arena *arena, const struct invocation *invocation,
                                    const struct topology *topology, const struct record *record,
                                    int *ret_exit_code, struct error *err)
{
    TRY(engine_check_topology(topology, record, err));
    printf("run %s has finished; removing what it left\n", record->start->run);
    return recover_nodes(arena, invocation, topology, record, ret_exit_code, err);
}

static enum status recover_died(struct arena *arena, const struct invocation *invocation,
                                const struct topology *topology, const struct record *record,
                                int *ret_exit_code, struct error *err)
{
    const struct engine_options options = {.topology = topology,
                                           .folder = record->folder,
                                           .verbose = invocation_flag(invocation, "verbose")};
    const char *given = invocation_argument(invocation, 0);
    struct engine_result result = {0};
    struct sequence sequence;
    const struct recover_actions actions = {arena, invocation, topology, record};
    bool settled = record->complete || recover_actions_settle(&actions);
    enum status status = engine_resume(&options, &result, err);

    *ret_exit_code = result.exit_code;
    if (status == STATUS_OK && !(recover_actions_report(&actions) && settled))
        *ret_exit_code = EXIT_NOT_RECOVERED;
    if (status != STATUS_OK || strcmp(given, record->folder) == 0)
        return status;
    TRY(sequence_load(arena, given, false, &sequence, err));
    return sequence_write_reports(&sequence, err);
}

/* A run whose recovery has timed out may have failed with every node clean. */
static bool left_something(const struct record *record)
{
    const struct event_run_end *end = RECORD_LAST(record, run_end);

    return record->complete && end != NULL &&
           (!end->clean || RECORD_LAST(record, recovery_timeout) != NULL);
}

static enum status recover_recorded(struct arena *arena, const struct invocation *invocation,
                                    const struct record *record, int *ret_exit_code,
                                    struct error *err)
{
    bool starts = invocation_option(invocation, "start-from") != NULL;
    struct topology *topology = NULL;

    if (record->topology->connection != NULL && RECORD_FIRST(record, action_owed) != NULL)
        return recover_url(&(struct recover_actions){arena, invocation, NULL, record},
                           ret_exit_code);
    enum status status = files_topology_of(arena, invocation, record->topology, &topology, err);
    if (status == STATUS_OK)
        status = files_require_idle(arena, topology, record->start->run, err);
    if (status == STATUS_OK && invocation_flag(invocation, "discard-copy")) {
        *ret_exit_code = EXIT_PASS;
        return recover_kept_discard(arena, topology, record, err);
    }
    if (status == STATUS_OK && !record->complete && has_other_release(arena, topology)) {
        printf("run %s stays unfinished; repeat this command after the upgrade\n",
               record->start->run);
        return recover_nodes(arena, invocation, topology, NULL, ret_exit_code, err);
    }
    if (status == STATUS_OK && !left_something(record) && !(record->complete && starts))
        status = recover_died(arena, invocation, topology, record, ret_exit_code, err);
    if (status == STATUS_OK && (left_something(record) || starts))
        status = recover_finished(arena, invocation, topology, record, ret_exit_code, err);
    if (status != STATUS_OK && topology != NULL)
        hint_add_topology(err, topology->file);
    return status;
}

/* Of a profile or repeats, only the last run can be unfinished or have leftovers. */
static enum status recover_directory(struct arena *arena, const struct invocation *invocation,
                                     int *ret_exit_code, struct error *err)
{
    const char *given = invocation_argument(invocation, 0), *last = sequence_last_run(arena, given);
    struct record *record = NULL;

    TRY(record_load(arena, last != NULL ? last : given, &record, err));
    enum status status = recover_recorded(arena, invocation, record, ret_exit_code, err);
    record_close(record);
    return status;
}

static enum status check_options(struct arena *arena, const struct invocation *invocation,
                                 struct error *err)
{
    bool starts = invocation_option(invocation, "start-from") != NULL;
    bool discards = invocation_flag(invocation, "discard-copy");
    const char *const *unused = NULL;

    if (invocation_option(invocation, "url") != NULL &&
        (invocation_count(invocation) > 0 || invocation_option(invocation, "topology") != NULL))
        return error_set(err, STATUS_USAGE, "--url cannot be combined with RUN or --topology");
    if (invocation_option(invocation, "url") != NULL && (starts || discards))
        return error_set(err, STATUS_USAGE, "--url cannot be combined with --%s",
                         starts ? "start-from" : "discard-copy");
    if (starts && discards)
        return error_set(err, STATUS_USAGE, "--start-from cannot be combined with --discard-copy");
    if (!starts && invocation_flag(invocation, "risk-all-data"))
        return error_set(err, STATUS_USAGE, "--risk-all-data needs --start-from");
    return recover_actions_command(arena, invocation, "", &unused, err);
}

static int run_recover(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct error err = {0};
    int exit_code = EXIT_INTERNAL;

    if (check_options(arena, invocation, &err) != STATUS_OK)
        return command_fail(&err);
    enum status status = invocation_count(invocation) == 1
                             ? recover_directory(arena, invocation, &exit_code, &err)
                             : recover_topology(arena, invocation, &exit_code, &err);

    return status == STATUS_OK ? exit_code : command_fail(&err);
}

static const struct command_option options[] = {
    OPTION_TOPOLOGY,
    OPTION_URL,
    {.name = "undo",
     .value = "NAME=COMMAND",
     .help = "shell command to run if the undo of that action is owed; may be repeated"},
    {.name = "accept",
     .help = "accept the current state of the nodes; give up undos that keep failing, and discard "
             "the saved earlier state and the owed undos"},
    {.name = "start-from",
     .value = "NODE",
     .help = "make the data that a run has kept on that node the primary, and rebuild the others"},
    {.name = "risk-all-data",
     .help = "with --start-from: stop every member, and give up what was committed since that run"},
    {.name = "discard-copy",
     .help = "delete the copy of the data that a run has set aside, and do nothing else"},
    {.name = "if-idle", .help = "while a run holds the agents, change nothing and exit with 4"},
    OPTION_VERBOSE,
    {.name = NULL},
};

const struct command command_recover = {
    .name = "recover",
    .is_main = true,
    .arguments = "[RUN]",
    .minimum = 0,
    .maximum = 1,
    .summary = "undo all faults and report leftovers, or finish or repair a run",
    .text =
        "Without RUN, every agent undoes all faults in its journal, including those of a run "
        "in progress unless --if-idle is given. If no run is in progress, Ordeal then "
        "reconnects the standbys whose "
        "replication an unfinished failover had disabled, compares every node with its state "
        "before the last run that did not end clean, and prints the leftovers with the "
        "commands that remove them. The exit code is 5 if a node did not answer, a fault could "
        "not be undone, or there are leftovers. With --accept, an undo that fails twice is given "
        "up, and Ordeal prints what it may have left.\n\n"
        "RUN is the directory of a run whose orchestrator died, or of its profile or repeats. "
        "Ordeal finishes that run: it "
        "undoes the faults, completes a failover that was in progress (with `ha: manual`) or "
        "waits for the cluster to recover, stops the workload, collects the ledgers, drops the "
        "workload's tables and checks every node for leftovers. All of this is added to the "
        "run's journal and reported. The exit code is 3 if every node is confirmed clean, and "
        "5 otherwise.\n\n"
        "If that run has finished with exit code 5, or before its cluster had recovered, its "
        "verdict and its reports stay as they are. Ordeal repairs the members (with `ha: manual`) "
        "or waits for them, drops the run's tables and otherwise acts as without RUN. The exit "
        "code is 0 if the members are healthy and every node is clean, and 5 otherwise.\n\n"
        "The exit code is also 5 while the undo of an action is owed, until --undo has run it "
        "or --accept is given. For a connection string, Ordeal handles only these undos.",
    .options = options,
    .run = run_recover,
};
