/* SPDX-License-Identifier: MIT */
#include "agents/service/supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agents/service/manager.h"
#include "agents/service/service_log.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/os/loop.h"
#include "lib/os/own_process.h"
#include "lib/os/process.h"

#define PID_FILE SUPERVISOR_PID_FILE
#define SOCKET_FILE "supervisor.sock"

/* The first three are as in packaging/ordeald.service. */
enum { TIMEOUT_MS = 180000, RESTART_MS = 1000, OPEN_FILES = 200000 };
enum { ROTATE_MS = 1000, LOCK_MS = 200, RETRY_MS = 10, PID_WIDTH = 10, REPORT_FD = 3 };

struct supervisor {
    const char *state;
    char *const *command;
    struct loop *loop;
    int directory, pid_file, notifications;
    int report; /* to the process that waits for the start; -1 once it has its answer */
    off_t log_start;
    struct process guardian;
    loop_handle guardian_watch;
    bool started, stopping, clean;
    struct error failure; /* of the start */
};

/* --- the pid file ---------------------------------------------------------------------------- */

/* The file is overwritten in place, which also works on a full disk. A clean stop writes 0. */
static bool write_pid(int fd, pid_t pid)
{
    char text[PID_WIDTH + 8];
    int length = snprintf(text, sizeof text, "%-*d\n", PID_WIDTH, (int) pid);

    return pwrite(fd, text, (size_t) length, 0) == length;
}

static pid_t read_pid(int fd)
{
    char text[PID_WIDTH + 1] = "";

    return pread(fd, text, PID_WIDTH, 0) > 0 ? (pid_t) strtol(text, NULL, 10) : 0;
}

static bool lock_by(int fd, int kind, int64_t deadline_ns)
{
    while (flock(fd, kind | LOCK_NB) != 0)
        if (!wait_more(deadline_ns, RETRY_MS))
            return false;
    return true;
}

static enum status claim_state(struct supervisor *self, struct error *err)
{
    if (mkdir(self->state, 0700) != 0 && errno != EEXIST)
        return error_system(err, "could not create directory %s", self->state);
    self->directory = open(self->state, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (self->directory < 0)
        return error_system(err, "could not open directory %s", self->state);
    self->pid_file =
        openat(self->directory, PID_FILE, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (self->pid_file < 0)
        return error_system(err, "could not open %s/" PID_FILE, self->state);
    if (!lock_by(self->pid_file, LOCK_EX, deadline_in_ms(LOCK_MS))) {
        OWNED_ARENA struct arena *arena = arena_new();

        error_set(err, STATUS_CONFLICT, "a supervisor is already running for %s (process %d)",
                  self->state, (int) read_pid(self->pid_file));
        error_hint(err, "Stop it with: ordeald --stop --state %s", quote_shell(arena, self->state));
        return STATUS_CONFLICT;
    }
    if (!write_pid(self->pid_file, getpid()))
        return error_system(err, "could not write %s/" PID_FILE, self->state);
    return STATUS_OK;
}

/* --- the guardian ---------------------------------------------------------------------------- */

/* If the supervisor is killed, the guardian undoes open faults and exits. */
static int become_guardian(void *argument)
{
    const struct supervisor *self = argument;

    prctl(PR_SET_PDEATHSIG, SIGTERM);
    execv(self->command[0], self->command);
    log_line(LOG_ERROR, "could not execute %s: %s", self->command[0], strerror(errno));
    return EXIT_FAILURE;
}

static void on_stop_timeout(void *argument)
{
    const struct supervisor *self = argument;

    log_line(LOG_ERROR, "the guardian did not stop within %d s; killing it", TIMEOUT_MS / 1000);
    if (self->guardian.pid > 0)
        kill(self->guardian.pid, SIGKILL);
}

static void begin_stop(struct supervisor *self)
{
    if (self->stopping)
        return;
    self->stopping = true;
    if (self->guardian.pid <= 0) {
        loop_stop(self->loop);
        return;
    }
    kill(self->guardian.pid, SIGTERM);
    loop_at(self->loop, deadline_in_ms(TIMEOUT_MS), on_stop_timeout, self);
}

static void fail_start(struct supervisor *self, const char *reason)
{
    if (self->started || self->stopping)
        return;
    error_set(&self->failure, STATUS_FAILED, "could not start the agent: %s", reason);
    error_hint(&self->failure, "See %s/" SERVICE_LOG ".", self->state);
    begin_stop(self);
}

static void start_guardian(void *argument);

static void on_guardian_gone(struct supervisor *self, const char *how)
{
    char line[sizeof self->failure.message];

    service_log_last_line(self->log_start, line, sizeof line);
    fail_start(self, line[0] != '\0' ? line : how);
    log_line(LOG_INFO, "%s", how);
    if (self->stopping)
        loop_stop(self->loop);
    else
        loop_at(self->loop, deadline_in_ms(RESTART_MS), start_guardian, self);
}

static void on_guardian_exit(void *argument, short)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct supervisor *self = argument;
    int wait = 0;

    loop_remove(self->loop, self->guardian_watch);
    self->clean = process_reap(&self->guardian, INT64_MAX, &wait, NULL) == STATUS_OK && wait == 0;
    on_guardian_gone(
        self, WIFSIGNALED(wait)
                  ? arena_printf(arena, "the guardian was terminated by signal %d", WTERMSIG(wait))
                  : arena_printf(arena, "the guardian exited with code %d", WEXITSTATUS(wait)));
}

static void start_guardian(void *argument)
{
    struct supervisor *self = argument;
    struct error err = {0};

    if (self->stopping)
        return;
    self->log_start = service_log_size();
    if (process_fork(become_guardian, self, &self->guardian, &err) != STATUS_OK)
        on_guardian_gone(self, err.message);
    else
        self->guardian_watch =
            loop_watch(self->loop, self->guardian.pidfd, POLLIN, on_guardian_exit, self);
}

/* --- the supervisor's process ---------------------------------------------------------------- */

static void answer(struct supervisor *self)
{
    if (self->report < 0)
        return;
    if (!file_write_all(self->report, &self->failure, sizeof self->failure))
        log_line(LOG_INFO, "the command that started the supervisor has ended");
    close(self->report);
    self->report = -1;
}

static void on_notification(void *argument, short)
{
    struct supervisor *self = argument;
    char text[sizeof self->failure.message] = "";
    const char *status = text + strlen(MANAGER_READY);

    if (recv(self->notifications, text, sizeof text - 1, MSG_DONTWAIT) <= 0 || self->stopping ||
        strncmp(text, MANAGER_READY, strlen(MANAGER_READY)) != 0)
        return;
    if (strncmp(status, MANAGER_LISTENING, strlen(MANAGER_LISTENING)) != 0) {
        fail_start(self, status);
        return;
    }
    self->started = true;
    answer(self);
}

static void on_start_timeout(void *argument)
{
    fail_start(argument, "it did not become ready in time");
}

static void on_terminate(void *argument, int number)
{
    log_line(LOG_INFO, "received signal %d", number);
    fail_start(argument, "it was stopped");
    begin_stop(argument);
}

static void on_rotate(void *argument)
{
    const struct supervisor *self = argument;

    service_log_rotate(self->directory);
}

static enum status open_notifications(struct supervisor *self, struct error *err)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t size = sizeof address.sun_path;

    if ((size_t) snprintf(address.sun_path, size, "%s/" SOCKET_FILE, self->state) >= size)
        return error_set(err, STATUS_INVALID, "the path %s is too long for a socket", self->state);
    unlinkat(self->directory, SOCKET_FILE, 0);
    self->notifications = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (self->notifications < 0 ||
        bind(self->notifications, (struct sockaddr *) &address, sizeof address) != 0)
        return error_system(err, "could not create the socket %s", address.sun_path);
    setenv("NOTIFY_SOCKET", address.sun_path, 1);
    return STATUS_OK;
}

/* Without CAP_SYS_RESOURCE, up to the hard limit. */
static void raise_open_files(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= OPEN_FILES)
        return;
    limit.rlim_cur = limit.rlim_max;
    if (setrlimit(RLIMIT_NOFILE, &(struct rlimit){OPEN_FILES, OPEN_FILES}) != 0)
        setrlimit(RLIMIT_NOFILE, &limit);
}

/* An inherited descriptor would keep the caller's SSH session or lock open. */
static void detach(struct supervisor *self)
{
    setsid();
    self->report = dup2(self->report, REPORT_FD);
    fcntl(REPORT_FD, F_SETFD, FD_CLOEXEC);
    closefrom(REPORT_FD + 1);
    own_signals_reset();
    signal(SIGPIPE, SIG_IGN);
    signal(SIGHUP, SIG_IGN);
    umask(022);
    unsetenv("INVOCATION_ID"); /* of the caller's systemd unit */
    raise_open_files();
    (void) own_oom_score_set(-1000);
    log_init("supervisor", LOG_INFO);
}

static enum status prepare(struct supervisor *self, struct error *err)
{
    TRY(loop_new(&self->loop, err));
    loop_on_signal(self->loop, SIGTERM, on_terminate, self);
    loop_on_signal(self->loop, SIGINT, on_terminate, self);
    TRY(claim_state(self, err));
    TRY(service_log_open(self->directory, err));
    return open_notifications(self, err);
}

static void serve(struct supervisor *self)
{
    loop_watch(self->loop, self->notifications, POLLIN, on_notification, self);
    loop_every(self->loop, ROTATE_MS, on_rotate, self);
    loop_at(self->loop, deadline_in_ms(TIMEOUT_MS), on_start_timeout, self);
    loop_at(self->loop, clock_boot_ns(), start_guardian, self);
    if (loop_run(self->loop, &self->failure) != STATUS_OK)
        log_error(&self->failure);
    unlinkat(self->directory, SOCKET_FILE, 0);
    if (self->clean && !write_pid(self->pid_file, 0))
        log_line(LOG_WARNING, "could not write " PID_FILE ": %s", strerror(errno));
}

[[noreturn]] static void supervise(struct supervisor *self)
{
    detach(self);
    if (prepare(self, &self->failure) == STATUS_OK)
        serve(self);
    if (self->pid_file >= 0)
        close(self->pid_file); /* before the answer: the caller may start another at once */
    answer(self);
    _exit(EXIT_SUCCESS);
}

/* --- the commands ---------------------------------------------------------------------------- */

static enum status await_answer(int report, const char *state, struct error *err)
{
    struct error result;

    /* It is shorter than PIPE_BUF, and so arrives whole. */
    if (read(report, &result, sizeof result) != (ssize_t) sizeof result)
        return error_set(err, STATUS_FAILED, "the supervisor ended; see %s/" SERVICE_LOG, state);
    if (result.code != STATUS_OK && err != NULL)
        *err = result;
    return result.code;
}

/* A caller may have closed stdin, stdout or stderr, whose numbers the log will take. */
static bool fill_standard_descriptors(void)
{
    int fd;

    do
        fd = open("/dev/null", O_RDWR);
    while (fd >= 0 && fd <= STDERR_FILENO);
    return fd >= 0 && close(fd) == 0;
}

enum status supervisor_launch(const char *state, char *const *command, struct error *err)
{
    int ends[2];

    if (!fill_standard_descriptors() || pipe2(ends, O_CLOEXEC) != 0)
        return error_system(err, "could not create a pipe");
    OWNED_FD int report = ends[0];
    pid_t pid = fork();
    if (pid == 0)
        supervise(&(struct supervisor){
            .state = state, .command = command, .report = ends[1], .pid_file = -1});
    enum status status = pid < 0 ? error_system(err, "could not fork") : STATUS_OK;
    close(ends[1]);
    return status == STATUS_OK ? await_answer(report, state, err) : status;
}

static enum status terminate(pid_t pid, struct error *err)
{
    struct process_id id;
    enum status status = process_identify(pid, &id, err);

    if (status == STATUS_OK)
        status = process_signal(id, SIGTERM, err);
    if (status == STATUS_OK)
        status = process_wait_gone(id, deadline_in_ms(TIMEOUT_MS + RESTART_MS), err);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status supervisor_terminate(const char *state, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = arena_printf(arena, "%s/" PID_FILE, state);
    OWNED_FD int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);

    if (fd < 0)
        return errno == ENOENT ? STATUS_OK : error_system(err, "could not open %s", path);
    /* The wait also lets a supervisor that has just taken the lock write its pid. */
    if (lock_by(fd, LOCK_SH, deadline_in_ms(LOCK_MS)))
        return STATUS_OK;
    if (terminate(read_pid(fd), err) != STATUS_OK)
        return error_context(err, "could not stop the supervisor");
    if (read_pid(fd) == 0)
        return STATUS_OK;
    error_set(err, STATUS_FAILED, "the agent has stopped, but a fault may still be active");
    error_hint(err, "See %s/" SERVICE_LOG ". The guardian undoes open faults at its next start.",
               state);
    return STATUS_FAILED;
}
