/* SPDX-License-Identifier: MIT */
/*
 * `ordeal halt` and `ordeal resume`: the emergency stop of every node. Each node is told the moment
 * that it answers, whatever the others do; one that a fault took away is told when it is back.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/scenario/owners.h"

enum { PATIENCE_MS = 15000, CALL_MS = 70000 };

struct told {
    struct broadcast *broadcast;
    const char *node;
    bool asked, answered, done;
    struct error error; /* why it is not done */
};

struct broadcast {
    struct arena *arena;
    const char *method, *file; /* of the topology */
    const json_t *params;
    const char *(*words)(struct arena *arena, const json_t *result, bool *ret_done);
    struct cluster *cluster;
    size_t count;
    struct told *nodes;
};

/* ---- what came of it, in words ---- */

static const char *halt_words(struct arena *arena, const json_t *result, bool *ret_done)
{
    const struct node_halt_reply *reply = REPLY_OF(arena, node_halt, result);
    size_t undone = reply->undone.count;
    const char *words = undone == 0 ? "halted"
                                    : arena_printf(arena, "halted, %zu fault%s undone", undone,
                                                   undone == 1 ? "" : "s");

    *ret_done = reply->failed.count == 0;
    EACH (failure, reply->failed)
        words = arena_printf(arena, "%s; NOT undone yet: %s: %s", words, failure->uid,
                             failure->message);
    return *ret_done ? words : arena_printf(arena, "%s. %s", words, HINT_GIVE_UP);
}

static const char *resume_words(struct arena *arena, const json_t *result, bool *ret_done)
{
    const struct emergency_stop *was = REPLY_OF(arena, node_resume, result)->was;

    *ret_done = true;
    return was != NULL ? arena_printf(arena, "released; it was %s", owners_halt_text(arena, was))
                       : "was not halted";
}

/* ---- telling ---- */

static void on_answer(void *argument, enum status status, const json_t *result,
                      const struct error *error)
{
    struct told *told = argument;
    struct broadcast *broadcast = told->broadcast;

    told->asked = false;
    told->answered = status != STATUS_UNREACHABLE; /* else it is told again when it is back */
    if (status != STATUS_OK) {
        told->error = *error;
        return;
    }
    printf("%-12s %s\n", told->node,
           hint_with_topology(broadcast->arena,
                              broadcast->words(broadcast->arena, result, &told->done),
                              broadcast->file));
    fflush(stdout);
}

static void on_connection(void *argument, const struct topology_node *node, bool connected,
                          const struct error *)
{
    struct broadcast *broadcast = argument;

    for (size_t i = 0; connected && i < broadcast->count; i++) {
        struct told *told = &broadcast->nodes[i];

        if (strcmp(told->node, node->name) != 0 || told->asked || told->answered)
            continue;
        told->asked = true;
        cluster_post(broadcast->cluster, node->name, broadcast->method,
                     json_deep_copy(broadcast->params), CALL_MS, on_answer, told);
    }
}

static bool all_answered(void *argument)
{
    const struct broadcast *broadcast = argument;

    for (size_t i = 0; i < broadcast->count; i++)
        if (!broadcast->nodes[i].answered)
            return false;
    return true;
}

/* One that has been asked is waited for as long as its undoing may take. */
static enum status tell_all(struct broadcast *broadcast, struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(PATIENCE_MS);
    bool asked = true;
    enum status status = STATUS_TIMEOUT;

    while (status == STATUS_TIMEOUT && asked) {
        status = cluster_wait(broadcast->cluster, all_answered, broadcast, deadline_ns, err);
        asked = false;
        for (size_t i = 0; i < broadcast->count; i++)
            asked = asked || broadcast->nodes[i].asked;
        deadline_ns = deadline_in_ms(PATIENCE_MS);
    }
    return status == STATUS_TIMEOUT ? STATUS_OK : status;
}

static size_t report(const struct broadcast *broadcast)
{
    size_t done = 0;

    for (size_t i = 0; i < broadcast->count; i++) {
        const struct told *told = &broadcast->nodes[i];
        const struct error *ssh = cluster_ssh_failure(broadcast->cluster, told->node);

        done += told->done;
        if (!told->answered && ssh != NULL)
            printf("%-12s NOT confirmed: %s\n", told->node, ssh->message);
        else if (!told->done && told->error.message[0] != '\0')
            printf("%-12s NOT confirmed: %s\n", told->node, told->error.message);
        else if (!told->answered)
            printf("%-12s NOT confirmed: its agent does not answer\n", told->node);
    }
    return done;
}

static enum status move(struct broadcast *broadcast, const struct invocation *invocation,
                        size_t *ret_done, struct error *err)
{
    struct topology *topology = NULL;
    const struct cluster_options options = {.run = "lever",
                                            .no_session = true,
                                            .events = {.connection = on_connection},
                                            .argument = broadcast};

    TRY(files_topology(broadcast->arena, invocation, &topology, err));
    broadcast->file = topology->file;
    broadcast->count = topology->node_count;
    broadcast->nodes = arena_array(broadcast->arena, broadcast->count, sizeof *broadcast->nodes);
    for (size_t i = 0; i < broadcast->count; i++)
        broadcast->nodes[i] =
            (struct told){.broadcast = broadcast, .node = topology->nodes[i].name};
    TRY(cluster_new(topology, &options, &broadcast->cluster, err));
    enum status status = tell_all(broadcast, err);
    if (status == STATUS_OK)
        *ret_done = report(broadcast);
    cluster_free(broadcast->cluster);
    return status;
}

static int run(struct broadcast *broadcast, const struct invocation *invocation, const char *what)
{
    int64_t began_ns = clock_boot_ns();
    size_t done = 0;
    struct error err = {0};

    if (move(broadcast, invocation, &done, &err) != STATUS_OK)
        return command_fail(&err);
    printf("%zu of %zu nodes are %s after %.3f s\n", done, broadcast->count, what,
           (double) (clock_boot_ns() - began_ns) / NS_PER_SECOND);
    return done == broadcast->count ? EXIT_PASS : EXIT_NOT_RECOVERED;
}

/* ---- the commands ---- */

/* "jane@ops1", also behind sudo. */
static int run_halt(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *reason = invocation_option(invocation, "reason");
    OWNED_JSON json_t *params =
        JSON_OF(node_halt_request, .reason = reason != NULL ? reason : "", .by = files_user(arena));
    struct broadcast broadcast = {
        .arena = arena, .method = "node.halt", .params = params, .words = halt_words};

    return run(&broadcast, invocation, "halted");
}

static int run_resume(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *params = json_object();
    struct broadcast broadcast = {
        .arena = arena, .method = "node.resume", .params = params, .words = resume_words};

    return run(&broadcast, invocation, "released");
}

static const struct command_option halt_options[] = {
    OPTION_TOPOLOGY,
    {.name = "reason",
     .value = "TEXT",
     .help = "reason to show in `ordeal status` and in refusals"},
    {.name = NULL},
};

const struct command command_halt = {
    .name = "halt",
    .is_main = true,
    .arguments = "",
    .summary = "emergency stop: undo all faults and block new ones",
    .text = "Sets the emergency stop on every node of the topology, even during a run. Active "
            "faults are undone immediately, and new faults are refused until `ordeal resume`. A "
            "run in progress is "
            "aborted (exit code 3) and may still recover the cluster.\n\n"
            "To stop a node without the network or its agent, create the file `halt` in the "
            "agent's state directory on that node.\n\n"
            "The exit code is 5 if a node did not answer or a fault has not been undone yet.",
    .options = halt_options,
    .run = run_halt,
};

static const struct command_option resume_options[] = {
    OPTION_TOPOLOGY,
    {.name = NULL},
};

const struct command command_resume = {
    .name = "resume",
    .arguments = "",
    .summary = "release the emergency stop",
    .text = "Releases the emergency stop on every node of the topology, regardless of who set it, "
            "and prints who set it and why. The exit code is 5 if a node did not answer.",
    .options = resume_options,
    .run = run_resume,
};
