/* SPDX-License-Identifier: MIT */
/* Processes of anybody's: identity by pid and start time, signals through pidfds. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "lib/kernel/proc.h"
#include "lib/os/process.h"

static bool is_dead(char state)
{
    return state == 'Z' || state == 'X' || state == 'x';
}

enum status process_identify(pid_t pid, struct process_id *ret_id, struct error *err)
{
    struct proc_stat line;

    if (!proc_stat(pid, &line) || is_dead(line.state))
        return error_set(err, STATUS_NOT_FOUND, "process %d does not exist", (int) pid);
    *ret_id = (struct process_id){.pid = pid, .start_ticks = line.start_ticks};
    return STATUS_OK;
}

char process_state(struct process_id id)
{
    struct proc_stat line;

    if (id.pid <= 0 || !proc_stat(id.pid, &line) || line.start_ticks != id.start_ticks)
        return 0;
    return line.state;
}

bool process_alive(struct process_id id)
{
    char state = process_state(id);

    return state != 0 && !is_dead(state);
}

pid_t process_parent(struct process_id id)
{
    struct proc_stat line;

    if (!proc_stat(id.pid, &line) || line.start_ticks != id.start_ticks || is_dead(line.state))
        return 0;
    return line.parent;
}

bool process_child(struct process_id parent, struct process_id *ret_child)
{
    OWNED_DIR DIR *proc = proc_open();
    struct proc_stat line;

    for (pid_t pid; (pid = proc_next(proc)) != 0;) {
        if (proc_stat(pid, &line) && line.parent == parent.pid && !is_dead(line.state)) {
            *ret_child = (struct process_id){.pid = pid, .start_ticks = line.start_ticks};
            return true;
        }
    }
    return false;
}

static int64_t tick_ns(void)
{
    return NS_PER_SECOND / sysconf(_SC_CLK_TCK);
}

uint64_t process_ticks_now(void)
{
    return (uint64_t) (clock_boot_ns() / tick_ns());
}

int64_t process_age_ms(struct process_id id)
{
    return (clock_boot_ns() - (int64_t) id.start_ticks * tick_ns()) / NS_PER_MS;
}

/* proc(5): signals that wait for the thread and for the whole process, one bit each. */
static bool has_kill_pending(pid_t pid)
{
    static const char *const labels[] = {"\nSigPnd:\t", "\nShdPnd:\t"};
    char text[4096];
    bool pending = false;

    if (proc_read(pid, "status", text, sizeof text) <= 0)
        return false;
    for (size_t i = 0; i < countof(labels); i++) {
        const char *line = strstr(text, labels[i]);
        if (line != NULL)
            pending =
                pending || (strtoull(line + strlen(labels[i]), NULL, 16) >> (SIGKILL - 1) & 1) != 0;
    }
    return pending;
}

bool process_doomed(struct process_id id)
{
    return process_state(id) == 'D' && has_kill_pending(id.pid);
}

static bool is_ourselves(pid_t pid)
{
    pid_t ancestor = getpid();

    while (ancestor > 1) {
        struct proc_stat line;
        if (ancestor == pid)
            return true;
        if (!proc_stat(ancestor, &line))
            return false;
        ancestor = line.parent;
    }
    return false;
}

/* The identity is checked after the pidfd is open, so that it names what the pidfd holds. */
static enum status open_exactly(struct process_id id, int *ret_pidfd, struct error *err)
{
    OWNED_FD int pidfd = (int) syscall(SYS_pidfd_open, id.pid, 0U);

    if (pidfd < 0 && errno != ESRCH && errno != EINVAL)
        return error_system(err, "could not open a pidfd for process %d", (int) id.pid);
    if (pidfd < 0 || !process_alive(id))
        return error_set(err, STATUS_NOT_FOUND, "process %d (started at tick %llu) has exited",
                         (int) id.pid, (unsigned long long) id.start_ticks);
    *ret_pidfd = take_fd(&pidfd);
    return STATUS_OK;
}

enum status process_signal(struct process_id id, int signal, struct error *err)
{
    if (id.pid <= 1 || is_ourselves(id.pid))
        return error_set(err, STATUS_REFUSED,
                         "process %d is init, Ordeal itself or one of its ancestors", (int) id.pid);
    OWNED_FD int pidfd = -1;
    TRY(open_exactly(id, &pidfd, err));
    if (syscall(SYS_pidfd_send_signal, pidfd, signal, NULL, 0U) == 0)
        return STATUS_OK;
    if (errno == ESRCH)
        return error_set(err, STATUS_NOT_FOUND, "process %d has exited", (int) id.pid);
    return error_system(err, "could not send signal %d to process %d", signal, (int) id.pid);
}

enum status process_wait_gone(struct process_id id, int64_t deadline_ns, struct error *err)
{
    OWNED_FD int pidfd = -1;
    enum status status = open_exactly(id, &pidfd, err);

    if (status == STATUS_NOT_FOUND) {
        error_clear(err);
        return STATUS_OK;
    }
    if (status != STATUS_OK)
        return status;
    for (;;) {
        struct pollfd fd = {.fd = pidfd, .events = POLLIN};
        if (poll(&fd, 1, deadline_left_ms(deadline_ns)) > 0)
            return STATUS_OK;
        if (deadline_passed(deadline_ns))
            return error_set(err, STATUS_TIMEOUT, "process %d is still running, in state %c",
                             (int) id.pid, process_state(id));
    }
}

const char **process_environment(struct arena *arena, pid_t pid)
{
    enum { ENVIRONMENT_MAX = 256 * 1024 };
    OWNED_FD int fd =
        open(arena_printf(arena, "/proc/%d/environ", (int) pid), O_RDONLY | O_CLOEXEC);
    char *text = arena_alloc(arena, ENVIRONMENT_MAX + 1);
    size_t count = 0;
    ssize_t length = 0, got = 0;

    while (fd >= 0 && length < ENVIRONMENT_MAX &&
           (got = read(fd, text + length, (size_t) (ENVIRONMENT_MAX - length))) > 0)
        length += got;
    const char **entries = arena_array(arena, (size_t) length / 2 + 2, sizeof *entries);
    for (const char *entry = text; entry < text + length; entry += strlen(entry) + 1)
        if (strchr(entry, '=') != NULL)
            entries[count++] = entry;
    return entries;
}

static bool is_marked(pid_t pid, const char *mark)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return text_is_one_of(mark, process_environment(arena, pid));
}

size_t process_kill_marked(const char *mark)
{
    OWNED_DIR DIR *proc = proc_open();
    struct process_id id = {0};
    size_t count = 0;

    for (pid_t pid; (pid = proc_next(proc)) != 0;)
        count += process_identify(pid, &id, NULL) == STATUS_OK && is_marked(pid, mark) &&
                 process_signal(id, SIGKILL, NULL) == STATUS_OK;
    return count;
}
