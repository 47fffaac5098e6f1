/* SPDX-License-Identifier: MIT */
/*
 * archive.backup: a base backup is begun with the cluster's own archiver, and killed in its middle.
 *
 * Archivers tell their progress each in its own way, or not at all. The kernel knows how much any
 * process has read (rchar of /proc/PID/io, proc(5)), and the burden's group who belongs to it.
 */
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "faults/common/burden.h"
#include "faults/common/needs.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/kernel/proc.h"
#include "lib/os/container.h"
#include "lib/os/owner.h"
#include "lib/os/process.h"
#include "lib/os/program_output.h"
#include "lib/pg/backup_environment.h"

enum { SETTLE_MS = 2000, PACE_MS = 2, REAP_MS = 5000 };
enum { BOARD_STATE, BOARD_READ_BYTES, BOARD_EXIT_CODE, BOARD_ERROR /* a text */ };
enum state { RUNNING, KILLED, ENDED, NOT_BEGUN };

PARAMS(DEFAULT(SIZE, after, "8MiB",
               .minimum = 4 << 20, /* a program reads some before it does anything */
               .maximum = INT64_MAX, .help = "amount that the archiver reads before it is killed"));

RECORD(REQUIRED(A(burden), burden, UNDO_NEEDS), REQUIRED(TEXTS, argv, .filled = true),
       REQUIRED(TEXT, user), REQUIRED(BITS(63), after_bytes));

static enum status supported(const struct fault_context *context, const struct fault_params *,
                             struct error *err)
{
    if (context->archive == NULL) {
        error_set(err, STATUS_UNSUPPORTED, "the topology has no archive");
        error_hint(err, "Add an archive section to the topology, without list-only.");
        return STATUS_UNSUPPORTED;
    }
    if (access("/proc/self/io", R_OK) != 0) {
        error_set(err, STATUS_UNSUPPORTED,
                  "this kernel does not count the bytes that a process reads");
        error_hint(err, "Use a kernel built with CONFIG_TASK_IO_ACCOUNTING.");
        return STATUS_UNSUPPORTED;
    }
    TRY(needs_database(context, err));
    return burden_supported(context, BURDEN_NODE, err);
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    const json_t *argv = context->archive->back_up;

    record->argv = (struct texts){json_array_size(argv), json_argv(context->arena, argv)};
    record->user = owner_of(context->arena, context->data_directory);
    record->after_bytes = params->after;
    return burden_record(context, BURDEN_NODE, &record->burden, err);
}

/* --- the burden ------------------------------------------------------------------------------- */

static int64_t read_by(pid_t pid)
{
    char text[256];
    int64_t bytes = 0;

    proc_read(pid, "io", text, sizeof text);
    return sscanf(text, "rchar: %" SCNd64, &bytes) == 1 ? bytes : 0;
}

static int64_t read_by_others(const struct burden *burden)
{
    OWNED_ARENA struct arena *arena = arena_new();
    pid_t *pids = NULL;
    size_t count = 0;
    int64_t bytes = 0;

    if (burden_members(arena, burden, &pids, &count, NULL) != STATUS_OK)
        return 0;
    for (size_t i = 0; i < count; i++)
        bytes += pids[i] != getpid() ? read_by(pids[i]) : 0;
    return bytes;
}

/* Whether it was killed is the kernel's word: it may have ended just before. */
static enum state watch(const struct undo_record *record, struct process *archiver,
                        struct burden_board *board)
{
    struct pollfd ended = {.fd = archiver->pidfd, .events = POLLIN};
    int how = 0;

    while (board->numbers[BOARD_READ_BYTES] < record->after_bytes && poll(&ended, 1, PACE_MS) <= 0)
        board->numbers[BOARD_READ_BYTES] = read_by_others(&record->burden);
    process_abort(archiver);
    if (process_reap(archiver, deadline_in_ms(REAP_MS), &how, NULL) != STATUS_OK)
        return RUNNING;
    board->numbers[BOARD_EXIT_CODE] = WIFEXITED(how) ? WEXITSTATUS(how) : 128 + WTERMSIG(how);
    return WIFSIGNALED(how) && ended.revents == 0 ? KILLED : ENDED;
}

struct plan {
    const struct undo_record *record;
    pid_t container;
    const char *const *variables; /* with the mark, since it may finish before the kill */
};

/* It stays until the undo, since the board lives no longer than it does. */
static int back_up(void *argument, struct burden_board *board)
{
    const struct plan *plan = argument;
    const struct undo_record *record = plan->record;
    const struct process_spec spec = {.argv = record->argv.items,
                                      .env = plan->variables,
                                      .user = record->user,
                                      .container = plan->container};
    struct process archiver;
    struct error failure = {0};
    int output = -1;
    enum state state = program_start_captured(&spec, &archiver, &output, &failure) == STATUS_OK
                           ? watch(record, &archiver, board)
                           : NOT_BEGUN;

    if (state == ENDED && board->numbers[BOARD_EXIT_CODE] != 0)
        program_explain_file(output, 0, &failure);
    burden_put_text(&board->numbers[BOARD_ERROR], failure.message);
    board->numbers[BOARD_STATE] = state;
    while (pause() < 0)
        continue;
    return 0;
}

/* --- the fault -------------------------------------------------------------------------------- */

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    pid_t container = container_for_programs(context->data_directory, context->container_data);
    struct plan plan = {record, container,
                        backup_environment(arena, context->data_directory, container,
                                           context->archive->config,
                                           json_argv(arena, context->archive->back_up))};

    return burden_start(&record->burden, "archive.backup", back_up, &plan, context->deadline_ns,
                        err);
}

static void describe(const int64_t *board, struct observation *observation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *error = burden_text(arena, &board[BOARD_ERROR]);
    double mib = (double) board[BOARD_READ_BYTES] / 0x1p20;
    json_t *numbers = json_pack("{s:I}", "read_bytes", (json_int_t) board[BOARD_READ_BYTES]);

    if (error[0] != '\0')
        json_object_set_new(numbers, "error", json_string(error));
    if (board[BOARD_STATE] == KILLED)
        observation_set(observation, EFFECT_ACTIVE, numbers,
                        "the base backup was killed after reading %.1f MiB", mib);
    else if (board[BOARD_STATE] == RUNNING)
        observation_set(observation, EFFECT_PARTIAL, numbers,
                        "the base backup has read %.1f MiB so far", mib);
    else if (board[BOARD_STATE] == ENDED)
        observation_set(observation, EFFECT_PARTIAL, numbers,
                        "the archiver exited with status %" PRId64 " before it could be killed%s%s",
                        board[BOARD_EXIT_CODE], error[0] != '\0' ? ": " : "", error);
    else
        observation_set(observation, EFFECT_PARTIAL, numbers, "could not start the archiver: %s",
                        error);
}

static enum status observe(const struct fault_context *, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    int64_t board[BURDEN_NUMBERS] = {0};
    enum status status = burden_read_board(&record->burden, board, err);

    if (status == STATUS_OK)
        describe(board, ret_observation);
    if (status != STATUS_NOT_FOUND)
        return status;
    error_clear(err);
    observation_set(ret_observation, EFFECT_ABSENT, NULL,
                    "no process of the base backup is running");
    return STATUS_OK;
}

static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    return burden_end(&record->burden, context->deadline_ns, err);
}

const struct fault fault_archive_backup = {
    .abi = FAULT_ABI,
    .name = "archive.backup",
    .summary = "start a base backup and kill it midway",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "a running backup in the fault's cgroup",
    .loses = "archive space for the partial backup, until the archiver removes it",
    .excludes = "base-backup",
    FAULT_TABLES,
    .paths = PATHS_ARCHIVE,
    .manual = {.effect = "The archiver starts a base backup, and gets SIGKILL once it has read "
                         "`after` bytes. The check restore with `from: latest` shows whether the "
                         "incomplete backup is taken for a valid one.",
               .verified =
                   "It is partial if the archiver exits first, or has not read that much in time.",
               .undo = "Uploaded files stay in the archive. Remove them with `wal-g delete "
                       "garbage`; pgBackRest does so at its next backup.",
               .models = "an OOM kill, a restart of the backup service, a job's time limit"},
    .example = {.target = "n1", .hold_ms = 5000},
    .needs = NEEDS_ARCHIVE,
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .settle_ms = SETTLE_MS,
};
