/* SPDX-License-Identifier: MIT */
/*
 * process.kill: processes of PostgreSQL, or of a daemon beside it, get a signal, alone or all at
 * the same time.
 *
 * Pidfds of all victims are open before the first signal, so that "everything" is one tight loop,
 * the postmaster first: nothing is left that could restart a child or clean up after one. Children
 * that were forked between the look and the loop are found by looking again; what started after
 * the postmaster was seen dead belongs to a restart and is left alone.
 */
#include <errno.h>
#include <signal.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include "faults/common/daemons.h"
#include "faults/common/needs.h"
#include "faults/common/process_set.h"
#include "faults/common/services.h"
#include "faults/fault.h"
#include "faults/process/process_kill.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"

enum { WAIT_GONE_MS = 5000, WAIT_ALL_MS = 40000 };

PARAMS(REQUIRED(CHOICE, process,
                .choices = "postmaster|backend|checkpointer|walwriter|walsender|walreceiver|"
                           "archiver|startup|archive-command|children|everything|" PROCESS_DAEMONS,
                .help = "server process or daemon; archive-command: the command that the archiver "
                        "is running; children: all but the postmaster; everything: postmaster and "
                        "children; manager: the HA manager's daemon"),
       DEFAULT(CHOICE, signal, "kill", .choices = "kill|term|quit|int|abort|segv",
               .help = "signal to send"),
       OPTIONAL(INTEGER, count, .minimum = 1, .maximum = 10000,
                .help = "with backend or walsender: number of processes; default 1"),
       OPTIONAL(INTEGER, choose, .minimum = 0, .maximum = INT64_MAX,
                .help = "with backend or walsender: seed for a random choice; by default the "
                        "oldest are chosen"));

RECORD(EMBEDDED(kill_record, kill));

static const struct {
    const char *name;
    int number;
    bool fatal; /* ends every process of PostgreSQL at once */
} signals[] = {
    {"kill", SIGKILL, true},  {"abort", SIGABRT, true}, {"segv", SIGSEGV, true},
    {"term", SIGTERM, false}, {"quit", SIGQUIT, false}, {"int", SIGINT, false},
};

static enum status find_signal(const char *name, size_t *ret_index, struct error *err)
{
    for (size_t i = 0; i < countof(signals); i++) {
        if (strcmp(signals[i].name, name) == 0) {
            *ret_index = i;
            return STATUS_OK;
        }
    }
    return error_set(err, STATUS_INVALID, "unknown signal \"%s\"", name);
}

static enum status validate(const struct fault_params *params, struct error *err)
{
    const char *process = params->process;
    bool many = process_word_is_many(process);

    if (!many && params->count.known)
        return error_set(err, STATUS_INVALID, "count requires process backend or walsender, not %s",
                         process);
    if (!many && params->choose.known)
        return error_set(err, STATUS_INVALID,
                         "choose requires process backend or walsender, not %s", process);
    if (strcmp(process, "backend") == 0 && choice_is(params->signal, "int")) {
        error_set(err, STATUS_INVALID, "signal int does not end a backend");
        error_hint(err, "It only cancels the backend's statement. Use term to end its session.");
        return STATUS_INVALID;
    }
    return STATUS_OK;
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    return process_can_signal(context, params->process, err);
}

enum status kill_prepare(const struct fault_context *context, const struct process_choice *choice,
                         const char *signal, struct kill_record *record, struct error *err)
{
    struct pg_processes chosen = {0};

    TRY(process_choose_on_node(context->arena, context, choice, &chosen, err));
    record->target = process_record(context, choice->process, &chosen);
    record->signal = signal;
    return STATUS_OK;
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    const struct process_choice choice = {.process = params->process,
                                          .count = params->count.known ? params->count.value : 1,
                                          .drawn = params->choose.known,
                                          .seed = params->choose.value,
                                          .spared = context->own_session};

    return kill_prepare(context, &choice, params->signal, &record->kill, err);
}

/* --- inject ---------------------------------------------------------------------------------- */

struct victims {
    size_t count;
    int *pidfds; /* -1: it is gone already */
};

static void close_victims(struct victims *victims)
{
    for (size_t i = 0; i < victims->count; i++)
        owned_close_fd(&victims->pidfds[i]);
}

/* Signal 0 tells what process_signal() refuses to touch. */
static enum status open_victim(struct process_id id, int *ret_pidfd, struct error *err)
{
    enum status status = process_signal(id, 0, err);

    if (status == STATUS_NOT_FOUND)
        return STATUS_OK;
    if (status != STATUS_OK)
        return status;
    OWNED_FD int pidfd = (int) syscall(SYS_pidfd_open, id.pid, 0U);
    if (pidfd < 0 && errno == EMFILE)
        return error_system(err, "could not open a pidfd for process %d", (int) id.pid);
    if (pidfd >= 0 && process_alive(id))
        *ret_pidfd = take_fd(&pidfd);
    return STATUS_OK;
}

static enum status open_victims(struct arena *arena, const struct pg_processes *set,
                                struct victims *victims, struct error *err)
{
    struct rlimit files;
    size_t open = 0;

    if (getrlimit(RLIMIT_NOFILE, &files) == 0) /* a descriptor for each process */
        setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
    victims->pidfds = arena_array(arena, set->count, sizeof *victims->pidfds);
    for (; victims->count < set->count; victims->count++) {
        int *pidfd = &victims->pidfds[victims->count];
        *pidfd = -1;
        TRY(open_victim(set->items[victims->count].id, pidfd, err));
        open += *pidfd >= 0;
    }
    if (open == 0)
        return error_set(err, STATUS_NOT_FOUND, "all %zu processes to signal have already exited",
                         set->count);
    return STATUS_OK;
}

/* All of them, also after one was refused: what is left of a half-killed server is no fault. */
static enum status signal_all(const struct victims *victims, int number, struct error *err)
{
    enum status status = STATUS_OK;

    for (size_t i = 0; i < victims->count; i++) {
        if (victims->pidfds[i] >= 0 &&
            syscall(SYS_pidfd_send_signal, victims->pidfds[i], number, NULL, 0U) != 0 &&
            errno != ESRCH)
            status = error_system(err, "could not send signal %d", number);
        KILL_POINT("inside-inject");
    }
    return status;
}

/* Thousands of backends take long to free their page tables, so each exit renews the wait. */
struct patience {
    int64_t deadline_ns, latest_ns;
};

static void renew(struct patience *patience)
{
    patience->deadline_ns = deadline_within_ms(patience->latest_ns, WAIT_GONE_MS);
}

static enum status wait_gone(const struct pg_processes *set, struct patience *patience,
                             struct error *err)
{
    for (size_t i = 0; i < set->count; i++) {
        enum status status = process_wait_gone(set->items[i].id, patience->deadline_ns, err);
        if (status == STATUS_TIMEOUT)
            return STATUS_OK; /* observe() tells who is left */
        if (status != STATUS_OK)
            return status;
        renew(patience);
    }
    return STATUS_OK;
}

/* Children that were born between the look and the signals, until none is left. */
static enum status sweep(const char *data_directory, int signal, uint64_t dead_ticks,
                         struct patience *patience, int64_t *silenced_ns, struct error *err)
{
    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct pg_processes all = {0};
        size_t left = 0;
        enum status status = pg_processes_list(arena, data_directory, &all, err);
        for (size_t i = 0; i < all.count && status == STATUS_OK; i++) {
            if (all.items[i].id.start_ticks > dead_ticks)
                continue;
            all.items[left++] = all.items[i];
            status = process_signal(all.items[i].id, signal, err);
            *silenced_ns = clock_boot_ns();
            status = status == STATUS_NOT_FOUND ? STATUS_OK : status;
        }
        all.count = left;
        if (status == STATUS_OK)
            status = wait_gone(&all, patience, err);
        if (status != STATUS_OK || left == 0 || deadline_passed(patience->deadline_ns))
            return status;
    }
}

enum status kill_inject(const struct fault_context *context, const struct kill_record *record,
                        struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    __attribute__((cleanup(close_victims))) struct victims victims = {0};
    struct pg_processes set = {0};
    size_t signal = 0;

    TRY(process_set_read(arena, &record->target, &set, err));
    TRY(find_signal(record->signal, &signal, err));
    TRY(open_victims(arena, &set, &victims, err));
    context_preparing(context, clock_boot_ns());
    TRY(signal_all(&victims, signals[signal].number, err));
    int64_t silenced_ns = clock_boot_ns();
    struct patience patience = {.latest_ns = deadline_within_ms(context->deadline_ns, WAIT_ALL_MS)};
    renew(&patience);
    /* a manager may restart the server while the old children are still exiting */
    TRY(wait_gone(&(struct pg_processes){.count = 1, .items = set.items}, &patience, err));
    uint64_t dead_ticks = process_ticks_now();
    TRY(wait_gone(&set, &patience, err));
    if (!signals[signal].fatal || strcmp(record->target.process, PROCESS_EVERYTHING) != 0)
        return STATUS_OK;
    enum status status = sweep(record->target.data_directory, signals[signal].number, dead_ticks,
                               &patience, &silenced_ns, err);
    if (context->ret_silenced_ns != NULL)
        *context->ret_silenced_ns = silenced_ns;
    return status;
}

/* --- observe, undo, witness ------------------------------------------------------------------ */

/* Has the server of that record been started again since? */
static enum status detect_restart(struct arena *arena, const struct kill_record *record,
                                  const struct pg_processes *set, bool *ret_restarted,
                                  struct error *err)
{
    struct pg_processes now = {0};

    TRY(pg_processes_list(arena, record->target.data_directory, &now, err));
    *ret_restarted = process_word_has_postmaster(record->target.process) && now.count > 0 &&
                     now.items[0].class == PG_POSTMASTER && !process_set_has(set, now.items[0].id);
    return STATUS_OK;
}

/* Only for the text: the effect is that the recorded processes have exited. */
static bool daemon_restarted(struct arena *arena, const char *name, const struct pg_processes *set)
{
    struct daemon_processes now = {0};

    return set->count > 0 && daemon_find(arena, name, &now, NULL) == STATUS_OK &&
           !process_alive(set->items[0].id) &&
           now.items[now.count - 1].start_ticks > set->items[set->count - 1].id.start_ticks;
}

/* These come and go on a healthy server, so their exit does not show that it was hit. */
static bool exits_by_itself(enum pg_class class)
{
    return class == PG_BACKEND || class == PG_WALSENDER || class == PG_AUTOVACUUM ||
           class == PG_OTHER;
}

enum status kill_observe(const struct kill_record *record, struct observation *ret_observation,
                         struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_processes set = {0};
    const char *daemon = record->target.daemon;
    bool tree = process_word_is_tree(record->target.process);
    bool restarted = false, hit = false;
    size_t gone = 0;

    TRY(process_set_read(arena, &record->target, &set, err));
    if (daemon != NULL)
        restarted = daemon_restarted(arena, daemon, &set);
    else
        TRY(detect_restart(arena, record, &set, &restarted, err));
    for (size_t i = 0; i < set.count; i++) {
        if (process_alive(set.items[i].id))
            continue;
        gone++;
        hit = hit || !tree || !exits_by_itself(set.items[i].class);
    }
    enum effect effect = gone > 0 && gone == set.count ? EFFECT_ACTIVE
                         : hit                         ? EFFECT_PARTIAL
                                                       : EFFECT_ABSENT;
    json_t *numbers = json_pack("{s:I, s:I, s:b}", "signalled", (json_int_t) set.count, "gone",
                                (json_int_t) gone, "restarted", restarted);
    if (daemon != NULL)
        observation_set(ret_observation, effect, numbers, "%zu of %zu %s processes exited%s", gone,
                        set.count, daemon, restarted ? ", a new one is running" : "");
    else
        observation_set(ret_observation, effect, numbers, "%zu of %zu processes exited%s", gone,
                        set.count, restarted ? ", a new postmaster is running" : "");
    return STATUS_OK;
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    return kill_inject(context, &record->kill, err);
}

static enum status observe(const struct fault_context *, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    return kill_observe(&record->kill, ret_observation, err);
}

static enum status witness(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    const struct process_record *target = &record->kill.target;

    return process_witness_death(
        context, target, target->daemon != NULL ? target->daemon : "a child of the postmaster",
        ret_observation, err);
}

/* SIGTERM and SIGINT ask for a shutdown, which takes as long as it takes. */
static bool is_crash(const struct fault_params *params)
{
    const char *signal = params->signal;

    return strcmp(signal, "term") != 0 && strcmp(signal, "int") != 0;
}

static enum fault_failure failure(const struct fault_params *params)
{
    bool crash = is_crash(params);

    if (crash && process_word_is_manager(params->process))
        return FAILURE_MANAGER_EXIT;
    return crash && process_word_has_postmaster(params->process) ? FAILURE_POSTGRES : FAILURE_OTHER;
}

static void forecast(const struct fault_context *context, const struct fault_params *params,
                     struct forecast *ret_forecast)
{
    bool crash = is_crash(params);

    service_forecast(context, params->process, crash ? UNIT_KILLED : UNIT_EXITS, ret_forecast);
}

static unsigned impact(const struct fault_params *params)
{
    const char *process = params->process;
    bool crash = is_crash(params);

    /* A child that is asked to end is replaced, and the others go on. */
    return crash || process_word_has_postmaster(process) || process_word_is_daemon(process)
               ? process_word_impact(process, true)
               : 0;
}

const struct fault fault_process_kill = {
    .abi = FAULT_ABI,
    .name = "process.kill",
    .summary = "send a signal to processes of PostgreSQL, Patroni, etcd or a proxy",
    .executor = EXECUTE_NODE,
    .holds = false,
    .reversible = false,
    .restores = "restart: by PostgreSQL itself if a child process died, otherwise by the HA "
                "manager; a daemon is restarted by its service manager",
    .loses = "sessions and transactions in flight; with synchronous_commit = off also the last "
             "acknowledged commits",
    FAULT_TABLES,
    .limitation = "killing a process is not a power loss: the kernel keeps the page cache and "
                  "still sends the data queued in the process's sockets",
    .manual = {.effect =
                   "A killed child causes crash recovery, and a killed startup process shuts the "
                   "standby down. After the postmaster's death, its children can still acknowledge "
                   "commits for a moment. With term, a child ends alone. For the postmaster, term, "
                   "int and quit are a smart, fast and immediate shutdown. `patroni` never "
                   "includes PostgreSQL, and `everything` never includes Patroni. A daemon's name "
                   "selects all of its processes on the node, but only this cluster's Patroni. PID "
                   "1, the agent and the guardian are never signaled.",
               .verified = "All signaled processes must exit within 5 s. For the postmaster, a "
                           "client also confirms that the port refuses connections.",
               .models = "the OOM killer, a crash in an extension"},
    .example = {.target = "n3", .with = "process=walreceiver"},
    .destroys = DESTROYS_PROCESSES,
    .tests = {.quick = "process=everything", .representative = true},
    .validate = validate,
    .supported = supported,
    .forecast = forecast,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo_nothing,
    .witness = witness,
    .failure = failure,
    .impact = impact,
    .variants =
        FAULT_VARIANTS({"database", "process=everything"}, {"database", "process=postmaster"},
                       {"database", "process=checkpointer"}, {"database", "process=manager"},
                       {"dcs", "process=etcd"}),
};
