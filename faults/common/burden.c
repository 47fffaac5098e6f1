/* SPDX-License-Identifier: MIT */
#include "faults/common/burden.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "faults/common/needs.h"
#include "faults/common/process_set.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "lib/kernel/proc.h"
#include "lib/os/cgroup.h"
#include "lib/os/container.h"
#include "lib/os/own_process.h"
#include "lib/os/process.h"
#include "lib/os/title.h"
#include "lib/pg/pg_processes.h"
#include "lib/pg/pg_url.h"

/* The board is at this descriptor in each of its processes: /proc/PID/fd/3. */
#define BOARD_NAME "ordeal-board"

enum { BOARD_FD = 3, REPORT_FD = 4, FAR_FD = 10 };

/* The first is the one by which members are found and killed. On version 2 it is the only one. */
static const char *const controllers[] = {"freezer", "memory", "cpu", "blkio"};
enum { CONTROLLERS = countof(controllers) };

/* NULL if there is none for that item of `controllers`. */
static const char *group_at(const struct burden_groups *groups, size_t index)
{
    if (groups == NULL)
        return NULL;
    const char *const paths[CONTROLLERS] = {groups->freezer, groups->memory, groups->cpu,
                                            groups->blkio};
    return paths[index];
}

static const struct burden_groups *groups_of(struct arena *arena,
                                             const char *const paths[CONTROLLERS])
{
    struct burden_groups *groups = arena_alloc(arena, sizeof *groups);

    *groups = (struct burden_groups){
        .freezer = paths[0], .memory = paths[1], .cpu = paths[2], .blkio = paths[3]};
    return groups;
}

enum burden_scope burden_scope_from_name(const char *name)
{
    return strcmp(name, "node") == 0 ? BURDEN_NODE : BURDEN_SERVER;
}

/* --- the record ------------------------------------------------------------------------------ */

/* PostgreSQL's postmaster; where no server runs, this agent is as good a landmark. */
static enum status find_landmark(struct arena *arena, const struct fault_context *context,
                                 struct process_id *ret_id, struct error *err)
{
    struct pg_processes all = {0};

    if (context->data_directory != NULL)
        TRY(pg_processes_list(arena, context->data_directory, &all, err));
    if (all.count == 0)
        return process_identify(getpid(), ret_id, err);
    *ret_id = all.items[0].id;
    return STATUS_OK;
}

/* Its own group is below `home`, or beside it. */
static const char *parent_group(struct arena *arena, const char *home, enum burden_scope scope)
{
    const char *slash = strrchr(home, '/');

    if (scope == BURDEN_SERVER)
        return home;
    return slash == NULL ? "" : arena_strndup(arena, home, (size_t) (slash - home));
}

/*
 * Version 1 has a hierarchy for each controller. A burden on the server joins the server's own
 * groups there, so that it is one process among its processes; for the node it is a neighbour with
 * groups of its own. On version 2 the one group is both, as it has no controllers of its own below
 * a group with processes.
 */
static enum status choose_groups(const struct fault_context *context, enum burden_scope scope,
                                 struct process_id landmark, struct burden *ret_burden,
                                 struct error *err)
{
    size_t hierarchies = cgroup_version() == CGROUP_V1 ? CONTROLLERS : 1;
    const char *made[CONTROLLERS] = {0}, *joined[CONTROLLERS] = {0};

    for (size_t i = 0; i < hierarchies; i++) {
        const char *home = "";

        if (i > 0 && !cgroup_has(controllers[i]))
            continue;
        TRY(cgroup_of_in(context->arena, controllers[i], landmark.pid, &home, err));
        const char *container = container_cgroup(context->arena, home);
        if (scope == BURDEN_NODE && container != NULL && container_holds(landmark.pid))
            home = container;
        const char *parent = parent_group(context->arena, home, scope);
        TRY(cgroup_writable_in(controllers[i], parent, err));
        if (i == 0 || scope == BURDEN_NODE)
            made[i] = arena_printf(context->arena, "%s%sordeal-%s", parent,
                                   parent[0] == '\0' ? "" : "/", context->uid);
        else
            joined[i] = home;
    }
    *ret_burden = (struct burden){.scope = scope == BURDEN_SERVER ? "server" : "node",
                                  .groups = groups_of(context->arena, made),
                                  .joined = groups_of(context->arena, joined),
                                  .landmark = recorded_id_of(landmark)};
    return STATUS_OK;
}

/* The caller is a job, so its parent is the agent. */
static enum status record_without_group(const struct fault_context *context,
                                        struct burden *ret_burden, struct error *err)
{
    struct process_id agent = {0};

    TRY(process_identify(getppid(), &agent, err));
    *ret_burden =
        (struct burden){.scope = "node",
                        .board = arena_printf(context->arena, BOARD_NAME "-%s", context->uid),
                        .landmark = recorded_id_of(agent)};
    return STATUS_OK;
}

static bool has_group(const struct burden *burden)
{
    return burden->board == NULL;
}

static bool is_on_server(const struct burden *burden)
{
    return burden_scope_from_name(burden->scope) == BURDEN_SERVER;
}

static const char *board_name(const struct burden *burden)
{
    return has_group(burden) ? BOARD_NAME : burden->board;
}

enum status burden_record(const struct fault_context *context, enum burden_scope scope,
                          struct burden *ret_burden, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    /* on version 2 any of them is in the one group, and the burden itself needs no controller */
    const char *controller = cgroup_version() == CGROUP_V2 ? controllers[0] : "memory";
    const char *group = NULL;
    struct process_id landmark = {0};

    if (pg_url_inherited() != NULL || (geteuid() != 0 && scope == BURDEN_NODE))
        return record_without_group(context, ret_burden, err);
    if (scope == BURDEN_SERVER)
        TRY(needs_own_group(arena, context, controller, &group, err));
    TRY(find_landmark(arena, context, &landmark, err));
    return choose_groups(context, scope, landmark, ret_burden, err);
}

enum status burden_supported(const struct fault_context *context, enum burden_scope scope,
                             struct error *err)
{
    return burden_record(context, scope, &(struct burden){0}, err);
}

enum status burden_record_among(const struct fault_context *context, pid_t pid,
                                struct burden *ret_burden, struct error *err)
{
    struct process_id landmark = {0};

    TRY(process_identify(pid, &landmark, err));
    return choose_groups(context, BURDEN_SERVER, landmark, ret_burden, err);
}

static enum status read_group(const struct burden *burden, const char **ret_group,
                              struct error *err)
{
    *ret_group = group_at(burden->groups, 0);
    if (*ret_group == NULL)
        return error_set(err, STATUS_INVALID, "record: the helper process has no cgroup");
    return STATUS_OK;
}

/* --- the process ----------------------------------------------------------------------------- */

struct start {
    const struct burden_groups *groups, *joined;
    const char *title;
    int (*run)(void *argument, struct burden_board *board);
    void *argument;
    int board, go, report; /* descriptors */
    pid_t parent;
    struct process_id agent; /* with which it ends; pid 0: it has a group */
    struct process_id init;  /* of the container in whose cgroup it runs; pid 0: none */
};

/* What it tells the job: where it failed, and errno 0 when it did not. */
struct report {
    int errnum;
    char step[160];
};

[[noreturn]] static void fail(const struct start *start, const char *step)
{
    struct report report = {.errnum = errno != 0 ? errno : EIO};

    snprintf(report.step, sizeof report.step, "%s", step);
    ssize_t ignored = write(start->report, &report, sizeof report);
    (void) ignored;
    _exit(1);
}

static void join_groups(const struct start *start, const struct burden_groups *groups)
{
    struct error err = {0};

    for (size_t i = 0; i < CONTROLLERS; i++)
        if (group_at(groups, i) != NULL &&
            cgroup_join_in(controllers[i], group_at(groups, i), getpid(), &err) != STATUS_OK)
            fail(start, err.message);
}

/* Only the board and the report are left, at their places. */
static void keep_descriptors(struct start *start)
{
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    int board = fcntl(start->board, F_DUPFD_CLOEXEC, FAR_FD);
    int report = fcntl(start->report, F_DUPFD_CLOEXEC, FAR_FD);

    if (null < 0 || board < 0 || report < 0)
        fail(start, "could not close the agent's file descriptors");
    for (int fd = 0; fd < BOARD_FD; fd++)
        dup2(null, fd);
    dup2(board, BOARD_FD);
    dup2(report, REPORT_FD);
    start->report = REPORT_FD;
    own_descriptors_close(REPORT_FD + 1U, UINT_MAX, CLOSE_NOW);
}

/* No service manager would start a guardian again that was killed together with its agent. */
static int end_with_agent(void *argument)
{
    const struct start *start = argument;
    enum status status = process_wait_gone(start->agent, INT64_MAX, NULL);

    kill(getsid(0), SIGKILL);
    return status != STATUS_OK;
}

/*
 * An engine cannot remove or reuse a cgroup that still has a process. The watcher stays outside it,
 * so it is neither short of memory nor counted as a worker.
 */
static int end_with_container(void *argument)
{
    const struct start *start = argument;

    own_descriptors_close(0, UINT_MAX, CLOSE_NOW);
    title_set("ordeal %s watcher", start->title);
    enum status status = process_wait_gone(start->init, INT64_MAX, NULL);
    kill(-getsid(0), SIGKILL);
    return status != STATUS_OK;
}

/*
 * From birth until it is in its group it dies with the job; from then on whoever undoes finds it.
 * The guardian undoes only after the job's death, and the kernel signals the children of the dead
 * before it tells anybody else: there is no moment between the two.
 */
[[noreturn]] static void be_burden(struct start *start)
{
    struct report ready = {0};
    struct process child;
    char word = 0;

    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != start->parent || read(start->go, &word, 1) != 1)
        _exit(1);
    own_signals_reset();
    setsid();
    if (start->init.pid != 0 && process_fork(end_with_container, start, &child, NULL) != STATUS_OK)
        fail(start, "could not watch the container");
    /* an installed agent's lowered score would save the burden */
    if (start->agent.pid == 0 && !own_oom_score_set(0))
        fail(start, "could not drop the agent's protection from the OOM killer");
    join_groups(start, start->groups);
    join_groups(start, start->joined);
    keep_descriptors(start);
    prctl(PR_SET_PDEATHSIG, 0);
    struct burden_board *board =
        mmap(NULL, sizeof *board, PROT_READ | PROT_WRITE, MAP_SHARED, BOARD_FD, 0);
    if (board == MAP_FAILED)
        fail(start, "could not map the shared counters");
    if (start->agent.pid == 0 && chdir("/") != 0) /* a connection string may have relative paths */
        fail(start, "could not change the working directory");
    title_set("ordeal %s", start->title);
    if (start->agent.pid != 0 && process_fork(end_with_agent, start, &child, NULL) != STATUS_OK)
        fail(start, "could not watch the agent");
    if (write(REPORT_FD, &ready, sizeof ready) != (ssize_t) sizeof ready)
        _exit(1);
    close(REPORT_FD);
    _exit(start->run(start->argument, board));
}

/* --- the job's side -------------------------------------------------------------------------- */

static enum status await_report(int fd, const char *title, int64_t deadline_ns, struct error *err)
{
    struct pollfd ready = {.fd = fd, .events = POLLIN};
    struct report report = {0};

    while (poll(&ready, 1, deadline_left_ms(deadline_ns)) <= 0)
        if (deadline_passed(deadline_ns))
            return error_set(err, STATUS_TIMEOUT,
                             "the helper process of %s could not enter its cgroup", title);
    if (read(fd, &report, sizeof report) != (ssize_t) sizeof report)
        return error_set(err, STATUS_FAILED, "the helper process of %s was killed during startup",
                         title);
    if (report.errnum == 0)
        return STATUS_OK;
    errno = report.errnum;
    return error_system(err, "could not start the helper process of %s: %s", title, report.step);
}

static enum status create_groups(const struct burden_groups *groups, struct error *err)
{
    for (size_t i = 0; i < CONTROLLERS; i++)
        if (group_at(groups, i) != NULL)
            TRY(cgroup_create_in(controllers[i], group_at(groups, i), err));
    return STATUS_OK;
}

/* Forks the helper process, which waits for a byte from the job before it enters its cgroups. */
static enum status fork_helper(struct start *start, int64_t deadline_ns, struct error *err)
{
    int go[2], report[2];

    if (pipe2(go, O_CLOEXEC) != 0)
        return error_system(err, "could not create a pipe");
    OWNED_FD int go_in = go[0], go_out = go[1];
    if (pipe2(report, O_CLOEXEC) != 0)
        return error_system(err, "could not create a pipe");
    OWNED_FD int report_in = report[0], report_out = report[1];
    start->go = go_in;
    start->report = report_out;
    start->parent = getpid();
    fflush(NULL);
    pid_t pid = fork();
    if (pid < 0)
        return error_system(err, "forking");
    if (pid == 0) {
        close(go_out); /* else it would wait for itself */
        be_burden(start);
    }
    close(take_fd(&report_out));
    KILL_POINT("inside-inject");
    if (write(go_out, "g", 1) != 1)
        return error_system(err, "could not write to the helper process of %s", start->title);
    return await_report(report_in, start->title, deadline_ns, err);
}

enum status burden_start(const struct burden *burden, const char *title,
                         int (*run)(void *argument, struct burden_board *board), void *argument,
                         int64_t deadline_ns, struct error *err)
{
    const char *group = NULL;
    OWNED_FD int board = (int) syscall(SYS_memfd_create, board_name(burden), 1U /* MFD_CLOEXEC */);
    struct start start = {.groups = burden->groups,
                          .joined = burden->joined,
                          .title = title,
                          .run = run,
                          .argument = argument,
                          .board = board};

    if (has_group(burden))
        TRY(read_group(burden, &group, err));
    else
        start.agent = process_id_of(&burden->landmark);
    pid_t server = process_id_of(&burden->landmark).pid;
    if (is_on_server(burden) && container_holds(server))
        TRY(process_identify(container_host_pid(server, 1), &start.init, err));
    if (board < 0 || ftruncate(board, (off_t) sizeof(struct burden_board)) != 0)
        return error_system(err, "could not allocate the shared counters of %s", title);
    TRY(create_groups(start.groups, err));
    return fork_helper(&start, deadline_ns, err);
}

/* --- looking at it --------------------------------------------------------------------------- */

/* A program that a burden has started has a file of its own there. */
static int open_board(const struct burden *burden, pid_t pid)
{
    char path[48], wanted[NAME_MAX], target[NAME_MAX] = "";

    snprintf(path, sizeof path, "/proc/%d/fd/%d", (int) pid, BOARD_FD);
    snprintf(wanted, sizeof wanted, "/memfd:%s", board_name(burden));
    if (readlink(path, target, sizeof target - 1) < 0)
        return -1;
    target[strcspn(target, " ")] = '\0'; /* " (deleted)" */
    return strcmp(target, wanted) == 0 ? open(path, O_RDONLY | O_CLOEXEC) : -1;
}

/* Of a burden without a group: its first process, with which the others end. */
static bool find_member(const struct burden *burden, struct process_id *ret_id)
{
    OWNED_DIR DIR *proc = proc_open();

    for (pid_t pid; (pid = proc_next(proc)) != 0;) {
        OWNED_FD int fd = getsid(pid) == pid && process_identify(pid, ret_id, NULL) == STATUS_OK
                              ? open_board(burden, pid)
                              : -1;
        if (fd >= 0)
            return true;
    }
    return false;
}

enum status burden_members(struct arena *arena, const struct burden *burden, pid_t **ret_pids,
                           size_t *ret_count, struct error *err)
{
    const char *group = NULL;
    enum status status = read_group(burden, &group, err);

    *ret_count = 0;
    if (status == STATUS_OK)
        status = cgroup_members_in(arena, controllers[0], group, ret_pids, ret_count, err);
    if (status != STATUS_NOT_FOUND)
        return status;
    error_clear(err);
    return STATUS_OK;
}

bool burden_ended_with_server(const struct burden *burden)
{
    return is_on_server(burden) && !process_alive(process_id_of(&burden->landmark));
}

const char *burden_group_in_server(const struct burden *burden)
{
    return cgroup_version() == CGROUP_V2 && is_on_server(burden) ? group_at(burden->groups, 0)
                                                                 : NULL;
}

enum status burden_read_board(const struct burden *burden, int64_t ret_numbers[BURDEN_NUMBERS],
                              struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct process_id member = {0};
    pid_t *pids = &member.pid;
    size_t count = 0;

    if (has_group(burden))
        TRY(burden_members(arena, burden, &pids, &count, err));
    else if (find_member(burden, &member))
        count = 1;
    for (size_t i = 0; i < count; i++) {
        OWNED_FD int fd = open_board(burden, pids[i]);
        const struct burden_board *board =
            fd < 0 ? MAP_FAILED : mmap(NULL, sizeof *board, PROT_READ, MAP_SHARED, fd, 0);
        if (board == MAP_FAILED)
            continue; /* it ends */
        for (size_t j = 0; j < BURDEN_NUMBERS; j++)
            ret_numbers[j] = atomic_load(&board->numbers[j]);
        munmap((void *) (uintptr_t) board, sizeof *board);
        return STATUS_OK;
    }
    return error_set(err, STATUS_NOT_FOUND, "no helper process of the fault is running");
}

/* --- the end --------------------------------------------------------------------------------- */

static enum status end_group(const struct burden *burden, int64_t deadline_ns, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *group = NULL;
    pid_t *pids = NULL;
    size_t count = 0;

    TRY(read_group(burden, &group, err));
    if (!cgroup_has(controllers[0])) /* not mounted: this fails only if a process is left */
        return burden_members(arena, burden, &pids, &count, err);
    TRY(cgroup_kill(group, deadline_ns, err));
    KILL_POINT("inside-undo");
    for (size_t i = 0; i < CONTROLLERS; i++)
        if (group_at(burden->groups, i) != NULL)
            TRY(cgroup_remove_in(controllers[i], group_at(burden->groups, i), deadline_ns, err));
    return STATUS_OK;
}

enum status burden_end(const struct burden *burden, int64_t deadline_ns, struct error *err)
{
    struct process_id member = {0};

    if (has_group(burden))
        return end_group(burden, deadline_ns, err);
    if (!find_member(burden, &member) || process_signal(member, SIGKILL, NULL) == STATUS_NOT_FOUND)
        return STATUS_OK;
    return process_wait_gone(member, deadline_ns, err);
}

/* The first number is written last, so that a reader finds the first text whole or not at all. */
void burden_put_text(_Atomic int64_t numbers[BURDEN_TEXT_NUMBERS], const char *text)
{
    int64_t packed[BURDEN_TEXT_NUMBERS] = {0};

    memcpy(packed, text, strnlen(text, sizeof packed));
    for (size_t i = BURDEN_TEXT_NUMBERS; i > 0; i--)
        atomic_store(&numbers[i - 1], packed[i - 1]);
}

const char *burden_text(struct arena *arena, const int64_t numbers[BURDEN_TEXT_NUMBERS])
{
    size_t size = BURDEN_TEXT_NUMBERS * sizeof *numbers;
    char *text = arena_alloc(arena, size + 1);

    memcpy(text, numbers, size);
    return utf8_repair(text);
}
