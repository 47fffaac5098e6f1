/* SPDX-License-Identifier: MIT */
#include "lib/os/process.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/cgroup.h"
#include "lib/os/container.h"
#include "lib/os/own_process.h"
#include "lib/os/owner.h"
#include "lib/os/program_output.h"
#include "lib/os/reaper.h"
#include "lib/os/sandbox.h"

enum { MIB = 1024 * 1024, OUTPUT_MAX = 16 * MIB, ERRORS_MAX = MIB };
enum { TERM_GRACE_MS = 1000, KILL_GRACE_MS = 2000, CHUNK = 16 * 1024 };

/* What the child needs after fork(), looked up before it. */
struct child_plan {
    const struct process_spec *spec;
    const struct sock_fprog *filter;   /* or NULL */
    struct container_entry *container; /* or NULL */
    bool change_user;
    uid_t uid;
    gid_t gid;
    char home[PATH_MAX]; /* of that user */
    char **environment;
    int input, output, errors; /* descriptors for 0, 1 and 2 */
    int report;                /* write end: errno and step of a failed start */
    int lifeline;              /* the reaper's end, or -1 without a reaper */
    pid_t parent;
};

struct start_failure {
    int errnum;
    char step[32];
};

static bool uses_reapers;

void process_use_reapers(void)
{
    uses_reapers = true;
}

/* In a sandbox and under a user load's supervisor, a PID namespace ends all descendants. */
static bool needs_reaper(const struct process_spec *spec)
{
    return uses_reapers && !spec->service && spec->sandbox == NULL && getpid() != 1;
}

void process_result_done(struct process_result *result)
{
    buffer_done(&result->output);
    buffer_done(&result->errors);
}

static enum status look_up_user(struct child_plan *plan, struct error *err)
{
    if (plan->spec->user == NULL)
        return STATUS_OK;
    errno = 0;
    const struct passwd *entry = owner_account(plan->spec->user);
    if (entry == NULL)
        return error_set(err, STATUS_NOT_FOUND, "user %s does not exist on this host",
                         plan->spec->user);
    plan->change_user = entry->pw_uid != geteuid();
    plan->uid = entry->pw_uid;
    plan->gid = entry->pw_gid;
    snprintf(plan->home, sizeof plan->home, "%s", entry->pw_dir);
    return STATUS_OK;
}

/* A variable that is there already wins. */
static void add_variable(char **environment, size_t *count, char *variable)
{
    size_t length = strcspn(variable, "=") + 1;

    for (size_t i = 0; i < *count; i++)
        if (strncmp(variable, environment[i], length) == 0)
            return;
    environment[(*count)++] = variable;
}

/*
 * The additions, then what belongs to the user, then the parent's environment. With the parent's
 * HOME libpq of another user would look for certificates where it may not look, and give up.
 */
static void build_environment(struct child_plan *plan, struct arena *arena)
{
    enum { OF_USER = 3 };
    size_t added = 0, inherited = 0, count = 0;
    const char *const *base = plan->container != NULL
                                  ? process_environment(arena, plan->spec->container)
                                  : (const char *const *) environ;

    while (plan->spec->env != NULL && plan->spec->env[added] != NULL)
        added++;
    while (plan->spec->sandbox == NULL && base[inherited] != NULL)
        inherited++;
    plan->environment = arena_array(arena, added + OF_USER + inherited + 1, sizeof(char *));
    for (size_t i = 0; i < added; i++)
        add_variable(plan->environment, &count, arena_strdup(arena, plan->spec->env[i]));
    if (plan->change_user) {
        add_variable(plan->environment, &count, arena_printf(arena, "HOME=%s", plan->home));
        add_variable(plan->environment, &count, arena_printf(arena, "USER=%s", plan->spec->user));
        add_variable(plan->environment, &count,
                     arena_printf(arena, "LOGNAME=%s", plan->spec->user));
    }
    for (size_t i = 0; i < inherited; i++)
        add_variable(plan->environment, &count, arena_strdup(arena, base[i]));
}

[[noreturn]] static void child_fails(const struct child_plan *plan, const char *step)
{
    struct start_failure failure = {.errnum = errno};

    snprintf(failure.step, sizeof failure.step, "%s", step);
    ssize_t ignored = write(plan->report, &failure, sizeof failure);
    (void) ignored;
    _exit(127);
}

static void child_identity(const struct child_plan *plan)
{
    const struct process_spec *spec = plan->spec;

    /* a service, and whatever runs as another user, gets none of the agent's protection */
    if (spec->service || plan->change_user || plan->container != NULL)
        (void) own_oom_score_set(0);
    if (spec->cgroup != NULL && cgroup_join(spec->cgroup, getpid(), NULL) != STATUS_OK)
        child_fails(plan, "could not join the cgroup");
    if (plan->change_user &&
        (initgroups(spec->user, plan->gid) != 0 ||
         setgid(spec->group != 0 ? spec->group : plan->gid) != 0 || setuid(plan->uid) != 0))
        child_fails(plan, "could not change the user");
    if (spec->sandbox != NULL && !sandbox_enter(spec->sandbox, spec->container))
        child_fails(plan, "could not build the sandbox");
    if (plan->container != NULL && !((spec->sandbox != NULL || container_join(spec->container)) &&
                                     container_become_user(plan->container)))
        child_fails(plan, "could not enter the container");
    if (chdir(spec->directory != NULL ? spec->directory : "/") != 0)
        child_fails(plan, "could not change the directory");
}

/* While it is still privileged, so that programs such as sudo go on working below it. */
static void child_filter(const struct child_plan *plan)
{
    if (plan->filter == NULL || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, plan->filter) == 0)
        return;
    if (prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) != 0 ||
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, plan->filter) != 0)
        child_fails(plan, "could not set a seccomp filter");
}

static void child_descriptors(const struct child_plan *plan)
{
    if (dup2(plan->input, 0) < 0 || (plan->output >= 0 && dup2(plan->output, 1) < 0) ||
        (plan->errors >= 0 && dup2(plan->errors, 2) < 0))
        child_fails(plan, "could not redirect the output");
    /* descriptors of Ordeal are close-on-exec; what a library opened may not be */
    own_descriptors_close(3U, UINT_MAX, CLOSE_ON_EXEC);
}

/* A parent that entered a PID namespace before it forked is outside of the child's: seen as 0. */
static bool parent_is_gone(pid_t parent)
{
    pid_t seen = getppid();

    return seen != parent && seen != 0;
}

static void child_reaper(struct child_plan *plan)
{
    if (plan->lifeline >= 0 && (plan->parent = reaper_insert(plan->lifeline)) < 0)
        child_fails(plan, "could not start its reaper");
}

/* A reaper keeps the agent's privileges, except in a container, whose processes can see it. */
[[noreturn]] static void child_runs(struct child_plan *plan)
{
    own_signals_reset();
    if (plan->spec->service)
        setsid();
    else
        setpgid(0, 0);
    if (plan->container == NULL)
        child_reaper(plan);
    child_filter(plan);
    child_identity(plan);
    if (plan->container != NULL)
        child_reaper(plan);
    /* after setuid(), which clears it */
    if (!plan->spec->service) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (parent_is_gone(plan->parent))
            _exit(127);
    }
    child_descriptors(plan);
    char **argv = (char **) (uintptr_t) plan->spec->argv;
    if (plan->container != NULL)
        environ = plan->environment; /* execvpe() searches this PATH */
    execvpe(argv[0], argv, plan->environment);
    child_fails(plan, "exec failed");
}

static int open_pidfd(pid_t pid)
{
    return (int) syscall(SYS_pidfd_open, pid, 0U);
}

/* Nothing arrives on the report pipe when exec succeeded: it is closed by exec. */
static enum status await_start(pid_t pid, int report, const char *program, struct error *err)
{
    struct start_failure failure;
    ssize_t length;

    do
        length = read(report, &failure, sizeof failure);
    while (length < 0 && errno == EINTR);
    if (length == 0)
        return STATUS_OK;
    while (waitpid(pid, NULL, 0) < 0 && errno == EINTR)
        ;
    if (length != (ssize_t) sizeof failure)
        return error_set(err, STATUS_SYSTEM,
                         "could not start %s: the child process did not report its status",
                         program);
    errno = failure.errnum;
    error_system(err, "could not start %s: %s", program, failure.step);
    if (failure.errnum == ENOENT)
        error_hint(err, "Install the package that provides %s, or add its directory to PATH.",
                   program);
    return STATUS_SYSTEM;
}

/* Its set-up looks at every mount, and a network file system may hang. */
static enum status await_sandbox(pid_t pid, int report, const struct process_spec *spec,
                                 struct error *err)
{
    struct pollfd started = {.fd = report, .events = POLLIN};

    if (TEMP_FAILURE_RETRY(poll(&started, 1, (int) spec->timeout_ms)) != 0)
        return STATUS_OK;
    kill(pid, SIGKILL);
    if (poll(&started, 1, 1000) > 0) /* otherwise it hangs in the kernel */
        waitpid(pid, NULL, 0);
    return error_set(err, STATUS_SYSTEM,
                     "could not start %s: a mounted file system does not answer", spec->argv[0]);
}

static enum status start_child(struct child_plan *plan, struct process *ret_process,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int ends[2], lifeline[2] = {-1, -1};

    TRY(plan->spec->container != 0
            ? container_open(arena, plan->spec->container, plan->spec->sandbox != NULL,
                             &plan->container, err)
            : look_up_user(plan, err));
    build_environment(plan, arena);
    if (needs_reaper(plan->spec) &&
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, lifeline) != 0)
        return error_system(err, "could not create a socket pair");
    OWNED_FD int ours = lifeline[0];
    OWNED_FD int theirs = lifeline[1];
    plan->lifeline = theirs;
    if (pipe2(ends, O_CLOEXEC) != 0)
        return error_system(err, "could not create a pipe");
    OWNED_FD int report = ends[0];
    plan->report = ends[1];
    plan->parent = getpid();
    pid_t pid = plan->spec->sandbox != NULL ? sandbox_fork()
                : plan->container != NULL   ? container_fork(plan->container)
                                            : fork();
    if (pid == 0)
        child_runs(plan);
    close(ends[1]);
    if (pid < 0)
        return error_system(err, "could not fork for %s", plan->spec->argv[0]);
    if (!plan->spec->service)
        setpgid(pid, pid); /* as the child does: whoever comes first */
    if (plan->spec->sandbox != NULL)
        TRY(await_sandbox(pid, report, plan->spec, err));
    TRY(await_start(pid, report, plan->spec->argv[0], err));
    struct process process = {.pid = pid, .pidfd = open_pidfd(pid)};
    if (process.pidfd < 0) {
        enum status status =
            error_system(err, "could not open a pidfd for %s", plan->spec->argv[0]);
        kill(pid, SIGKILL);
        waitpid(pid, NULL, 0);
        return status;
    }
    if (ours >= 0)
        process.lifeline = take_fd(&ours);
    *ret_process = process;
    return STATUS_OK;
}

static void forget(struct process *process)
{
    if (process->pidfd >= 0)
        close(process->pidfd);
    if (process->lifeline > 0)
        close(process->lifeline);
    *process = (struct process){.pidfd = -1};
}

enum status process_start(const struct process_spec *spec, struct process *ret_process,
                          struct error *err)
{
    OWNED_FD int null = open("/dev/null", O_RDWR | O_CLOEXEC);

    if (null < 0)
        return error_system(err, "could not open /dev/null");
    int output = spec->inherit_output ? -1 : null;
    struct child_plan plan = {.spec = spec, .input = null, .output = output, .errors = output};
    return start_child(&plan, ret_process, err);
}

enum status process_start_on(const struct process_spec *spec, const int fds[3],
                             struct process *ret_process, struct error *err)
{
    return process_start_filtered(spec, fds, NULL, ret_process, err);
}

enum status process_start_filtered(const struct process_spec *spec, const int fds[3],
                                   const struct sock_fprog *filter, struct process *ret_process,
                                   struct error *err)
{
    struct child_plan plan = {
        .spec = spec, .filter = filter, .input = fds[0], .output = fds[1], .errors = fds[2]};

    return start_child(&plan, ret_process, err);
}

/* --- process_run() --------------------------------------------------------------------------- */

struct run {
    const struct process_spec *spec;
    struct process process;
    struct process_result *result;
    int input, output, errors; /* our ends; -1 when closed */
    const char *input_left;
    int64_t deadline_ns, next_ns; /* next_ns: of the next harder step after it */
    bool killed, left;            /* left: it hangs in the kernel and is not waited for */
};

static void close_end(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

static void feed(struct run *run)
{
    ssize_t written = write(run->input, run->input_left, strlen(run->input_left));

    if (written > 0)
        run->input_left += written;
    else if (errno != EAGAIN && errno != EINTR)
        close_end(&run->input);
    if (*run->input_left == '\0')
        close_end(&run->input);
}

static void drain(int *fd, struct buffer *buffer)
{
    char chunk[CHUNK];
    ssize_t length = read(*fd, chunk, sizeof chunk);

    if (length > 0 && !buffer->overflow)
        buffer_append(buffer, chunk, (size_t) length);
    else if (length == 0 || (length < 0 && errno != EAGAIN && errno != EINTR))
        close_end(fd);
}

/* The error comes last, however much progress was reported: drop the second quarter's lines. */
static void make_room(struct buffer *errors)
{
    if (errors->maximum - errors->length >= CHUNK)
        return;
    char *from = errors->data + ERRORS_MAX / 4, *to = errors->data + ERRORS_MAX / 2;
    char *first = memchr(from, '\n', CHUNK), *last = memchr(to, '\n', CHUNK);

    if (first != NULL && last != NULL)
        from = first, to = last;
    memmove(from, to, (size_t) (errors->data + errors->length - to) + 1);
    errors->length -= (size_t) (to - from);
}

static void drain_errors(struct run *run)
{
    struct buffer *errors = &run->result->errors;

    make_room(errors);
    size_t before = errors->length;
    drain(&run->errors, errors);
    if (run->spec->watch_errors != NULL &&
        !run->spec->watch_errors(run->spec->argument, buffer_text(errors) + before))
        run->deadline_ns = clock_boot_ns();
}

static void enforce_deadline(struct run *run)
{
    int64_t now = clock_boot_ns();

    if (!run->result->timed_out && deadline_passed(run->deadline_ns)) {
        run->result->timed_out = true;
        run->next_ns = now + TERM_GRACE_MS * NS_PER_MS;
        kill(-run->process.pid, SIGTERM);
    } else if (run->result->timed_out && now >= run->next_ns) {
        run->left = run->killed;
        run->killed = true;
        run->next_ns = now + KILL_GRACE_MS * NS_PER_MS;
        process_abort(&run->process);
    }
}

/* One turn; true when the child has ended and its output is read, or it is left to itself. */
static bool run_turn(struct run *run)
{
    struct pollfd fds[] = {{.fd = run->process.pidfd, .events = POLLIN},
                           {.fd = run->input, .events = POLLOUT},
                           {.fd = run->output, .events = POLLIN},
                           {.fd = run->errors, .events = POLLIN}};
    int64_t next = run->result->timed_out ? run->next_ns : run->deadline_ns;
    bool was_ended = false;

    poll(fds, 4, deadline_left_ms(next));
    was_ended = fds[0].revents != 0;
    if (run->input >= 0 && fds[1].revents != 0)
        feed(run);
    if (fds[2].revents != 0)
        drain(&run->output, &run->result->output);
    if (fds[3].revents != 0)
        drain_errors(run);
    /* a grandchild may keep the pipes open: what it still writes is not ours to wait for */
    if (was_ended && fds[2].revents == 0 && fds[3].revents == 0)
        return true;
    if (!was_ended)
        enforce_deadline(run);
    return run->left;
}

static enum status conclude(const struct process_spec *spec, struct process_result *result,
                            int wait_status, struct error *err)
{
    result->exit_code = WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : -1;
    result->signal = WIFSIGNALED(wait_status) ? WTERMSIG(wait_status) : 0;
    if (result->exit_code == 0 && !result->timed_out)
        return STATUS_OK;
    if (result->timed_out && deadline_passed(INT64_MAX)) /* see deadlines_expire_distant() */
        error_set(err, STATUS_TIMEOUT, "%s was stopped", spec->argv[0]);
    else if (result->timed_out)
        error_set(err, STATUS_TIMEOUT, "%s did not finish within %lld ms", spec->argv[0],
                  (long long) spec->timeout_ms);
    else if (result->signal != 0)
        error_set(err, STATUS_FAILED, "%s was terminated by signal %d", spec->argv[0],
                  result->signal);
    else
        error_set(err, STATUS_FAILED, "%s exited with code %d", spec->argv[0], result->exit_code);
    /* a line that was cut off could end in a part of a secret */
    for (struct buffer *cut = &result->output;
         cut->overflow && cut->length > 0 && cut->data[cut->length - 1] != '\n';)
        cut->data[--cut->length] = '\0';
    program_explain(buffer_text(&result->output), buffer_text(&result->errors), err);
    return result->timed_out ? STATUS_TIMEOUT : STATUS_FAILED;
}

static enum status make_pipes(int input[2], int output[2], int errors[2], struct error *err)
{
    if (pipe2(input, O_CLOEXEC) != 0)
        return error_system(err, "could not create a pipe");
    if (pipe2(output, O_CLOEXEC) != 0) {
        close(input[0]), close(input[1]);
        return error_system(err, "could not create a pipe");
    }
    if (pipe2(errors, O_CLOEXEC) != 0) {
        close(input[0]), close(input[1]), close(output[0]), close(output[1]);
        return error_system(err, "could not create a pipe");
    }
    fcntl(input[1], F_SETFL, O_NONBLOCK);
    fcntl(output[0], F_SETFL, O_NONBLOCK);
    fcntl(errors[0], F_SETFL, O_NONBLOCK);
    return STATUS_OK;
}

static enum status run_captured(const struct process_spec *spec, struct process_result *result,
                                struct error *err)
{
    int input[2] = {-1, -1}, output[2] = {-1, -1}, errors[2] = {-1, -1};

    TRY(make_pipes(input, output, errors, err));
    assert(input[0] >= 0 && input[1] >= 0 && output[0] >= 0 && errors[0] >= 0);
    struct child_plan plan = {.spec = spec,
                              .input = input[0],
                              .output = spec->inherit_output ? -1 : output[1],
                              .errors = spec->inherit_output ? -1 : errors[1]};
    struct run run = {.spec = spec,
                      .result = result,
                      .input = input[1],
                      .output = output[0],
                      .errors = errors[0],
                      .input_left = spec->input != NULL ? spec->input : "",
                      .deadline_ns =
                          spec->timeout_ms > 0 ? deadline_in_ms(spec->timeout_ms) : INT64_MAX};
    enum status status = start_child(&plan, &run.process, err);
    close(input[0]), close(output[1]), close(errors[1]);
    if (status == STATUS_OK) {
        if (*run.input_left == '\0')
            close_end(&run.input);
        while (!run_turn(&run))
            ;
        int wait_status = SIGKILL; /* of one that is left */
        while (!run.left && waitpid(run.process.pid, &wait_status, 0) < 0 && errno == EINTR)
            ;
        forget(&run.process);
        status = conclude(spec, result, wait_status, err);
    }
    close_end(&run.input), close_end(&run.output), close_end(&run.errors);
    return status;
}

enum status process_run(const struct process_spec *spec, struct process_result *ret_result,
                        struct error *err)
{
    struct process_result result = {.output = BUFFER(OUTPUT_MAX), .errors = BUFFER(ERRORS_MAX)};
    struct sigaction ignore = {.sa_handler = SIG_IGN}, before;

    sigaction(SIGPIPE, &ignore, &before);
    enum status status = run_captured(spec, &result, err);
    sigaction(SIGPIPE, &before, NULL);
    if (status == STATUS_OK && ret_result != NULL && result.output.overflow)
        status = error_set(err, STATUS_PROTOCOL, "the output of %s was truncated at %d MiB",
                           spec->argv[0], OUTPUT_MAX / MIB);
    if (ret_result != NULL)
        *ret_result = result;
    else
        process_result_done(&result);
    return status;
}

/* --- forked children ------------------------------------------------------------------------- */

enum status process_fork(int (*run)(void *), void *argument, struct process *ret_process,
                         struct error *err)
{
    pid_t parent = getpid();

    fflush(NULL);
    pid_t pid = fork();
    if (pid < 0)
        return error_system(err, "forking");
    if (pid == 0) {
        own_signals_reset();
        setpgid(0, 0);
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (parent_is_gone(parent))
            _exit(127);
        int code = run(argument);
        fflush(NULL);
        _exit(code);
    }
    setpgid(pid, pid);
    int pidfd = open_pidfd(pid);
    if (pidfd < 0) {
        enum status status = error_system(err, "could not open a pidfd");
        kill(pid, SIGKILL);
        waitpid(pid, NULL, 0);
        return status;
    }
    fcntl(pidfd, F_SETFD, FD_CLOEXEC);
    *ret_process = (struct process){.pid = pid, .pidfd = pidfd};
    return STATUS_OK;
}

enum status process_reap(struct process *process, int64_t deadline_ns, int *ret_wait,
                         struct error *err)
{
    int wait_status = 0;

    for (;;) {
        pid_t pid = waitpid(process->pid, &wait_status, WNOHANG);
        if (pid == process->pid)
            break;
        if (pid < 0 && errno != EINTR)
            return error_system(err, "could not wait for process %d", (int) process->pid);
        if (deadline_passed(deadline_ns))
            return error_set(err, STATUS_TIMEOUT, "process %d is still running",
                             (int) process->pid);
        struct pollfd fd = {.fd = process->pidfd, .events = POLLIN};
        poll(&fd, 1, deadline_left_ms(deadline_ns));
    }
    forget(process);
    if (ret_wait != NULL)
        *ret_wait = wait_status;
    return STATUS_OK;
}

void process_abort(const struct process *process)
{
    if (process->lifeline > 0) {
        shutdown(process->lifeline, SHUT_RDWR);
        return;
    }
    kill(-process->pid, SIGKILL);
    kill(process->pid, SIGKILL);
}

void process_kill(struct process *process)
{
    if (process->pid <= 0)
        return;
    process_abort(process);
    while (waitpid(process->pid, NULL, 0) < 0 && errno == EINTR)
        ;
    forget(process);
}
