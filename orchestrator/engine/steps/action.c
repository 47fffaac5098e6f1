/* SPDX-License-Identifier: MIT */
/*
 * A step that runs a command of the user's on this host. A keeper runs it, and later its undo
 * command, so that the undo happens even if the orchestrator is killed. In case the keeper dies
 * too, the undo is recorded as owed before the command starts (owed_undo.h).
 */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/os/keeper.h"
#include "lib/os/output_filter.h"
#include "lib/os/process.h"
#include "orchestrator/engine/engine_state.h"
#include "orchestrator/engine/steps/action.h"
#include "orchestrator/record/owed_undo.h"
#include "orchestrator/scenario/step_outlook.h"
#include "topologies/cluster/child_agent.h"

enum { TERMINATE_MS = 5000, QUOTED_BYTES = 600 };

struct action {
    struct action *next;
    struct step_run *run;
    const struct topology_action *command;
    const char *uid, *node;
    const char *log;       /* in the run directory */
    struct owed_undo owed; /* recorded only if it has an undo command */
    int64_t offset_ns;     /* of the client node's clock */
    struct keeper keeper;
    loop_handle watch;
    enum { ACTION_RUNNING, ACTION_DONE, ACTION_UNDONE } state;
};

/* ---- in the keeper ---- */

static void terminate(struct process *process)
{
    kill(-process->pid, SIGTERM);
    poll(&(struct pollfd){.fd = process->pidfd, .events = POLLIN}, 1, TERMINATE_MS);
    process_kill(process);
}

static enum status run_command(const struct action *action, bool undo, int log, struct error *err)
{
    const struct process_spec spec = {
        .argv = undo ? action->command->undo : action->command->run,
        .env = owed_undo_environment(action->run->engine->arena, &action->owed),
        .directory = "."};
    int64_t deadline_ns = deadline_in_ms(ACTION_MINUTES * 60000);
    struct process process = {.pidfd = -1};
    OWNED_OUTPUT_FILTER struct output_filter filter = {0};
    int ended = 0;

    redact_learn_command(spec.argv);
    child_agent_learn_password();
    TRY(output_filter_start(log, &filter, err));
    TRY(process_start_on(&spec, (const int[]){STDIN_FILENO, filter.input, filter.input}, &process,
                         err));
    bool dismissed = !undo && keeper_is_dismissed(process.pidfd, deadline_left_ms(deadline_ns));
    if (process_reap(&process, dismissed ? 0 : deadline_ns, &ended, err) != STATUS_OK) {
        terminate(&process);
        return dismissed ? error_set(err, STATUS_ABORTED, "it was ended with the run")
                         : error_set(err, STATUS_TIMEOUT, "it was ended after %d minutes",
                                     ACTION_MINUTES);
    }
    if (WIFSIGNALED(ended))
        return error_set(err, STATUS_FAILED, "it was killed by signal %d", WTERMSIG(ended));
    if (WEXITSTATUS(ended) != 0)
        return error_set(err, STATUS_FAILED, "it exited with code %d", WEXITSTATUS(ended));
    return STATUS_OK;
}

/* The log has the outcome, too: the orchestrator may be gone. */
static void run_and_report(const struct action *action, bool undo, int log)
{
    struct error error = {0};
    enum status status = run_command(action, undo, log, &error);

    dprintf(log, "ordeal: the %scommand %s%s\n", undo ? "undo " : "",
            status == STATUS_OK ? "succeeded" : "failed: ", error.message);
    if (undo && status == STATUS_OK)
        owed_undo_end(&action->owed, action->run->engine->options->folder);
    keeper_tell(status, &error);
}

static int open_log(const struct action *action)
{
    const struct engine *engine = action->run->engine;

    mkdir(arena_printf(engine->arena, "%s/actions", engine->options->folder), 0700);
    return open(arena_printf(engine->arena, "%s/%s", engine->options->folder, action->log),
                O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
}

static void keep(void *argument)
{
    const struct action *action = argument;
    OWNED_FD int log = open_log(action);

    if (log < 0)
        return;
    OWNED_FD int lock = action->command->undo == NULL
                            ? -1
                            : owed_undo_begin(&action->owed, action->run->engine->options->folder);
    run_and_report(action, false, log);
    while (!keeper_is_dismissed(-1, -1))
        continue;
    if (action->command->undo != NULL)
        run_and_report(action, true, log);
    else
        keeper_tell(STATUS_OK, &(struct error){0});
}

/* ---- in the orchestrator ---- */

static void take_done(struct action *action, const char *failure)
{
    struct step_run *run = action->run;
    struct engine *engine = run->engine;

    action->state = ACTION_DONE;
    engine->method.switchovers -= failure != NULL;
    if (failure == NULL) {
        engine->method.action_wait.last = action->command;
        engine->method.action_wait.ended_ns = clock_boot_ns();
    } else if (engine->method.action_wait.request == run) {
        engine->method.action_wait.request = NULL;
    }
    JOURNAL(engine->journal, action, .uid = action->uid, .step = run->step->name,
            .fault = arena_printf(engine->arena, "action %s", action->command->name),
            .node = action->node, .clock = load_first_node(engine),
            .f0_ns = run->effective_ns + action->offset_ns,
            .f1_ns = clock_boot_ns() + action->offset_ns, .holds = action->command->undo != NULL,
            .effect = {.state = failure == NULL ? STATE_ACTIVE : STATE_UNKNOWN,
                       .text = failure == NULL ? "the command succeeded" : failure});
    if (failure != NULL && !run->step->optional &&
        (run->step->kind == STEP_SWITCHOVER || outlook_has_own_target(run->step)))
        steps_give_up(engine, "an earlier action has failed");
    step_ended(run);
}

static void take_undone(struct action *action, const char *failure)
{
    struct engine *engine = action->run->engine;

    action->state = ACTION_UNDONE;
    loop_remove(cluster_loop(engine->cluster), action->watch);
    keeper_end(&action->keeper);
    if (action->command->undo == NULL)
        return;
    engine->method.action_wait.ended_ns = clock_boot_ns();
    const char *text =
        arena_printf(engine->arena, "the undo of action %s %s%s", action->command->name,
                     failure == NULL ? "succeeded" : "failed: ", failure == NULL ? "" : failure);
    if (failure != NULL)
        engine_unclean(engine, NULL, text);
    JOURNAL(engine->journal, action_undone, .uid = action->uid, .ok = failure == NULL,
            .text = text);
}

/* In a container, the file may be gone before anybody can read it. */
static void quote_output(const struct action *action)
{
    OWNED_FD int log = open_log(action);
    char tail[QUOTED_BYTES + 1] = "";
    off_t from = log < 0 ? 0 : MAX(lseek(log, 0, SEEK_END) - QUOTED_BYTES, 0);

    if (log < 0 || pread(log, tail, QUOTED_BYTES, from) <= 0)
        return;
    progress_quote(action->run->engine->progress, from == 0 ? tail : strchrnul(tail, '\n'));
}

static void on_report(void *argument, short)
{
    struct action *action = argument;
    struct error error = {0};
    const char *failure = keeper_hear(&action->keeper, &error) == STATUS_OK
                              ? NULL
                              : arena_printf(action->run->engine->arena, "%s; its output is in %s",
                                             error.message, action->log);

    (action->state == ACTION_RUNNING ? take_done : take_undone)(action, failure);
    if (failure != NULL)
        quote_output(action);
}

static struct action *new_action(struct step_run *run, const char *node, const char *to,
                                 const struct ha_state *state)
{
    const struct engine *engine = run->engine;
    struct arena *arena = engine->arena;
    struct action *action = arena_alloc(arena, sizeof *action);
    const char *primary = state->primary != NULL ? state->primary->name : NULL;
    bool named = engine->access->names_members;

    *action =
        (struct action){.next = engine->method.actions,
                        .run = run,
                        .command = topology_action(engine->topology, run->step->action),
                        .uid = arena_printf(arena, "%s-s%zu-0", engine->prefix, run->index + 1),
                        .node = node != NULL      ? node
                                : primary != NULL ? primary
                                                  : engine->preflight.primary,
                        .log = arena_printf(arena, "actions/%s.log", run->step->name)};
    action->owed = (struct owed_undo){.uid = action->uid,
                                      .run = engine->run,
                                      .step = run->step->name,
                                      .action = action->command->name,
                                      .cluster = owed_undo_cluster(engine->topology),
                                      .wall_ns = clock_wall_ns(),
                                      .node = named ? action->node : "",
                                      .primary = primary != NULL && named ? primary : "",
                                      .candidate = to != NULL ? to : ""};
    return action;
}

static enum status start_keeper(struct action *action, struct error *err)
{
    struct engine *engine = action->run->engine;

    if (action->command->undo != NULL)
        JOURNAL(engine->journal, action_owed, .undo = action->owed);
    enum status status = journal_failure(engine->journal, err);
    if (status == STATUS_OK)
        status = keeper_start(keep, action, action->next != NULL ? &action->next->keeper : NULL,
                              &action->keeper, err);
    if (status != STATUS_OK && action->command->undo != NULL)
        owed_undo_end(&action->owed, engine->options->folder);
    return status;
}

enum status action_start(struct step_run *run, const char *node, const char *to,
                         const struct ha_state *state, struct error *err)
{
    struct engine *engine = run->engine;
    struct action *action = new_action(run, node, to, state);
    OWNED_FD int log = open_log(action);
    int64_t error_ns;

    if (log < 0)
        return error_system(err, "could not create %s", action->log);
    TRY(cluster_clock(engine->cluster, load_first_node(engine), &action->offset_ns, &error_ns,
                      err));
    step_journal_exposure(engine, action->uid, state);
    if (run->step->expect.failover == FAILOVER_YES) {
        const char *started = state->primary != NULL ? ha_primary(state)->server.started : NULL;

        load_expect_move(engine, &run->writer);
        engine->method.action_wait.request = run;
        engine->method.action_wait.started =
            started != NULL ? arena_strdup(engine->arena, started) : NULL;
    }
    run->effective_ns = clock_boot_ns();
    TRY(start_keeper(action, err));
    action->watch =
        loop_watch(cluster_loop(engine->cluster), action->keeper.socket, POLLIN, on_report, action);
    engine->method.actions = action;
    engine->method.switchovers++;
    steps_advance(engine);
    return STATUS_OK;
}

static bool is_undone(void *argument)
{
    return ((const struct action *) argument)->state == ACTION_UNDONE;
}

void actions_undo(struct engine *engine)
{
    struct error error = {0};

    for (struct action *action = engine->method.actions; action != NULL; action = action->next) {
        if (!is_undone(action))
            keeper_dismiss(&action->keeper);
        /* the keeper has its own deadlines */
        if (cluster_wait(engine->cluster, is_undone, action, INT64_MAX, &error) != STATUS_OK)
            engine_note_unclean(engine, NULL, "could not wait for the undo of action %s: %s",
                                action->command->name, error.message);
    }
}

void actions_warn_of_owed(struct engine *engine)
{
    struct owed_undos undos = {0};
    struct error error = {0};

    if (owed_undos_list(engine->arena, owed_undo_cluster(engine->topology), &undos, &error) !=
        STATUS_OK)
        preflight_warn(engine, "owed-undo", NULL, error.message, error.hint);
    EACH (undo, undos)
        preflight_warn(
            engine, "owed-undo", NULL,
            arena_printf(engine->arena, "%s is still owed", owed_undo_name(engine->arena, undo)),
            engine->topology->url != NULL ? "Run or accept it with `ordeal recover --url URL`."
                                          : "Run or accept it with `ordeal recover`.");
}
