/* SPDX-License-Identifier: MIT */
#include "agents/userload/supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "agents/core/halt_file.h"
#include "agents/load/descriptors.h"
#include "agents/logs/excerpt.h"
#include "agents/userload/launch.h"
#include "agents/userload/tally.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/json.h"
#include "lib/os/namespace.h"
#include "lib/os/own_process.h"

enum {
    TICK_MS = 100,
    RESTART_MS = 500,
    ABORT_MS = 500,  /* for pgbench to exit by itself after a client has aborted */
    STATUS_MS = 400, /* at least, between two statuses */
    LINE_BYTES_MAX = 8192
};

static constexpr int64_t NEVER = INT64_MAX;

struct order {
    const struct method_call *call;
    const struct user_load_spec *spec;
    bool check_only;
    int socket;
};

struct supervisor {
    const struct order *order;
    struct launch launch;
    struct loop *loop;
    loop_handle socket_watch;
    char route[64];
    bool stopping;
    struct error problem; /* why it stops without being asked to */

    pid_t program;                     /* 0: none is running */
    int64_t start_ns, ask_ns, kill_ns; /* when to start it, ask it to stop, and kill it */

    int output;
    struct buffer line;
    struct redact_stream redactor;
    struct excerpt log;
    struct tally tally;
    int64_t changed_ns, told_ns; /* changed_ns: 0 if the agent has the current counters */
};

/* --- messages --------------------------------------------------------------------------------- */

/* Takes `body`. Counters are cumulative, so a status that finds the socket full can be dropped. */
static void tell(int socket, const char *kind, json_t *body)
{
    OWNED_JSON json_t *message = json_pack("{s:o}", kind, body);
    OWNED_MEMORY char *text = json_dumps(message, JSON_COMPACT);

    if (text != NULL)
        send(socket, text, strlen(text), MSG_NOSIGNAL);
}

json_t *load_supervisor_receive(int socket)
{
    char text[SUPERVISOR_MESSAGE_MAX];
    ssize_t length = recv(socket, text, sizeof text, 0);

    if (length < 0 && errno == ECONNRESET) /* it exited with a route unread; its messages follow */
        length = recv(socket, text, sizeof text, 0);
    return length > 0 ? json_loadb(text, (size_t) length, 0, NULL) : NULL;
}

static void tell_status(struct supervisor *supervisor)
{
    if (supervisor->changed_ns == 0)
        return;
    tell(supervisor->order->socket, "status",
         tally_json(&supervisor->tally, supervisor->changed_ns));
    supervisor->changed_ns = 0;
    supervisor->told_ns = clock_boot_ns();
}

/* --- the program's output --------------------------------------------------------------------- */

static const char *redacted(struct redact_stream *stream, const struct buffer *line)
{
    buffer_reset(&stream->ready);
    redact_stream_add(stream, buffer_text(line), line->length);
    redact_stream_flush(stream);
    return buffer_text(&stream->ready);
}

static void take_line(struct supervisor *supervisor)
{
    const char *line = redacted(&supervisor->redactor, &supervisor->line);
    enum tally_news news =
        tally_line(&supervisor->tally, buffer_text(&supervisor->line), line, clock_boot_ns());

    excerpt_add(&supervisor->log, line, strlen(line));
    excerpt_add(&supervisor->log, "\n", 1);
    if (news != TALLY_NOTHING)
        supervisor->changed_ns = clock_boot_ns();
    /* pgbench would go on with fewer clients */
    if (news == TALLY_ABORT && supervisor->order->spec->pgbench != NULL &&
        supervisor->ask_ns == NEVER && supervisor->kill_ns == NEVER)
        supervisor->ask_ns = deadline_in_ms(ABORT_MS);
}

/* A part of a line could end in a part of a secret. */
static void end_line(struct supervisor *supervisor)
{
    if (supervisor->line.overflow)
        excerpt_note(&supervisor->log, "left out a line of more than %d bytes", LINE_BYTES_MAX);
    else if (supervisor->line.length > 0)
        take_line(supervisor);
    buffer_reset(&supervisor->line);
}

static bool read_output(struct supervisor *supervisor)
{
    char chunk[LINE_BYTES_MAX];
    ssize_t length = read(supervisor->output, chunk, sizeof chunk);

    for (ssize_t i = 0; i < length; i++) {
        if (chunk[i] == '\n' || chunk[i] == '\r')
            end_line(supervisor);
        else
            buffer_append(&supervisor->line, &chunk[i], 1);
    }
    return length > 0;
}

static void on_output(void *argument, short)
{
    read_output(argument);
}

/* Its user owns the pipe, so that the program can open /dev/stderr. */
static enum status capture_output(struct supervisor *supervisor, struct error *err)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) != 0)
        return error_system(err, "could not create a pipe");
    OWNED_FD int input = ends[1];
    supervisor->output = ends[0];
    if (fcntl(ends[0], F_SETFL, O_NONBLOCK) != 0 ||
        fchown(input, supervisor->launch.uid, supervisor->launch.gid) != 0 ||
        dup2(input, STDOUT_FILENO) < 0 || dup2(input, STDERR_FILENO) < 0)
        return error_system(err, "could not redirect the output");
    return STATUS_OK;
}

/* The log is no evidence for the verdict: the orchestrator notes that it is missing. */
static void save_log(struct supervisor *supervisor)
{
    const struct session *session = supervisor->launch.session;
    const char *path = arena_printf(supervisor->launch.arena, "%s/%s-load-%s.log", session->spool,
                                    session->node, supervisor->order->spec->name);
    OWNED_BUFFER struct buffer text = BUFFER(EXCERPT_MAX_BYTES);
    OWNED_FD int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    excerpt_finish(&supervisor->log, &text);
    if (fd >= 0 && !file_write_all(fd, buffer_text(&text), text.length))
        unlink(path);
}

/* --- the program ------------------------------------------------------------------------------ */

static void note(struct supervisor *supervisor, const char *what)
{
    char wall[WALL_TEXT_SIZE];

    clock_wall_text(clock_wall_ns(), wall);
    excerpt_note(&supervisor->log, "%s %s %s", wall, supervisor->launch.program, what);
    supervisor->changed_ns = clock_boot_ns();
}

static void start_program(struct supervisor *supervisor)
{
    struct process process;
    struct error error = {0};

    tally_start(&supervisor->tally, clock_boot_ns());
    note(supervisor, "starts");
    supervisor->start_ns = deadline_in_ms(RESTART_MS);
    supervisor->ask_ns = supervisor->kill_ns = NEVER;
    if (launch_start(&supervisor->launch, supervisor->route, &process, &error) == STATUS_OK) {
        supervisor->program = process.pid;
        close(process.pidfd);
        return;
    }
    excerpt_note(&supervisor->log, "%s", error.message);
    tally_line(&supervisor->tally, error.message, error.message, clock_boot_ns());
    tally_failure(&supervisor->tally, "did not start");
}

/* For PID 1, -1 means the other processes of its namespace. */
static void kill_all(void)
{
    if (getpid() == 1)
        kill(-1, SIGKILL);
}

static void program_ended(struct supervisor *supervisor, int wait_status)
{
    char how[64];

    kill_all();
    while (read_output(supervisor))
        ;
    end_line(supervisor);
    if (WIFEXITED(wait_status))
        snprintf(how, sizeof how, "exited with code %d", WEXITSTATUS(wait_status));
    else
        snprintf(how, sizeof how, "was terminated by signal %d", WTERMSIG(wait_status));
    note(supervisor, how);
    if (wait_status != 0 && !supervisor->stopping)
        tally_failure(&supervisor->tally, how);
    supervisor->program = 0;
    supervisor->start_ns = deadline_in_ms(RESTART_MS);
}

static void ask_to_stop(struct supervisor *supervisor)
{
    if (supervisor->order->spec->pgbench != NULL)
        kill(supervisor->program, SIGALRM);
    else
        kill(-supervisor->program, SIGTERM);
    supervisor->ask_ns = NEVER;
    supervisor->kill_ns = deadline_in_ms(SUPERVISOR_GRACE_MS);
}

/* Does whatever is due. */
static void advance(struct supervisor *supervisor)
{
    bool open = !supervisor->launch.session->endpoint_managed || supervisor->route[0] != '\0';

    if (supervisor->program == 0 && supervisor->stopping)
        loop_stop(supervisor->loop);
    else if (supervisor->program == 0 && open && deadline_passed(supervisor->start_ns))
        start_program(supervisor);
    else if (supervisor->program != 0 && deadline_passed(supervisor->kill_ns))
        kill_all();
    else if (supervisor->program != 0 && supervisor->kill_ns == NEVER &&
             (supervisor->stopping || deadline_passed(supervisor->ask_ns)))
        ask_to_stop(supervisor);
    if (deadline_passed(supervisor->told_ns + STATUS_MS * NS_PER_MS))
        tell_status(supervisor);
}

/* --- the loop --------------------------------------------------------------------------------- */

/* PID 1 also reaps the orphans of its namespace. */
static void on_child(void *argument, int)
{
    struct supervisor *supervisor = argument;
    int wait_status = 0;

    for (pid_t pid; (pid = waitpid(-1, &wait_status, WNOHANG)) > 0;)
        if (pid == supervisor->program)
            program_ended(supervisor, wait_status);
    advance(supervisor);
}

static void on_order(void *argument, short)
{
    struct supervisor *supervisor = argument;

    if (recv(supervisor->order->socket, supervisor->route, sizeof supervisor->route - 1, 0) <= 0) {
        supervisor->stopping = true;
        loop_remove(supervisor->loop, supervisor->socket_watch);
    }
    advance(supervisor);
}

/* The emergency stop does not wait for the orchestrator, which undoes the faults first. */
static void on_tick(void *argument)
{
    struct supervisor *supervisor = argument;
    struct halt halt;

    if (!supervisor->stopping && halt_read(supervisor->order->call->state_folder, &halt)) {
        error_set(&supervisor->problem, STATUS_ABORTED, "the emergency stop ended it");
        supervisor->stopping = true;
    }
    advance(supervisor);
}

static enum status run_load(struct supervisor *supervisor, struct error *err)
{
    TRY(capture_output(supervisor, err));
    TRY(loop_new(&supervisor->loop, err));
    /* pgbench always reports these; failed transactions only from version 15 */
    supervisor->tally.transactions.known = supervisor->order->spec->pgbench != NULL;
    supervisor->tally.aborts.known = supervisor->order->spec->pgbench != NULL;
    supervisor->socket_watch =
        loop_watch(supervisor->loop, supervisor->order->socket, POLLIN, on_order, supervisor);
    loop_watch(supervisor->loop, supervisor->output, POLLIN, on_output, supervisor);
    loop_on_signal(supervisor->loop, SIGCHLD, on_child, supervisor);
    loop_every(supervisor->loop, TICK_MS, on_tick, supervisor);
    enum status status = loop_run(supervisor->loop, err);
    tell_status(supervisor);
    save_log(supervisor);
    return status;
}

static json_t *ready_json(const struct launch *launch)
{
    return JSON_OF(user_load_check_reply, .program = launch->program, .version = launch->version,
                   .account = launch->account);
}

/* If the agent died before prctl(), the end of the socket stops the load. */
static int supervise(void *argument)
{
    const struct order *order = argument;
    struct supervisor supervisor = {
        .order = order,
        .launch = {.arena = arena_new(), .session = order->call->session, .spec = order->spec},
        .line = BUFFER(LINE_BYTES_MAX),
        .redactor = redact_stream(LINE_BYTES_MAX, NULL),
        .log = EXCERPT};
    struct error *problem = &supervisor.problem;

    prctl(PR_SET_PDEATHSIG, SIGKILL);
    own_signals_reset();
    setsid();
    descriptors_close_all_but(&order->socket, 1);
    enum status status = launch_prepare(&supervisor.launch, order->call->state_folder, problem);
    if (status == STATUS_OK)
        tell(order->socket, "ready", ready_json(&supervisor.launch));
    if (status == STATUS_OK && !order->check_only)
        status = run_load(&supervisor, problem);
    if (problem->code != STATUS_OK)
        tell(order->socket, "error", json_from_error(problem));
    return status == STATUS_OK ? 0 : 1;
}

enum status load_supervisor_start(const struct method_call *call, const struct user_load_spec *spec,
                                  bool check_only, struct process *ret_process, int *ret_socket,
                                  struct error *err)
{
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0)
        return error_system(err, "could not create a socket pair");
    OWNED_FD int ours = ends[0];
    OWNED_FD int theirs = ends[1];
    struct order order = {.call = call, .spec = spec, .check_only = check_only, .socket = theirs};
    enum status status =
        namespace_fork(CLONE_NEWPID | CLONE_NEWNS, supervise, &order, ret_process, err);
    if (status == STATUS_OK)
        *ret_socket = take_fd(&ours);
    else
        error_hint(err, "A load runs in its own PID and mount namespaces. In a container, the "
                        "agent needs CAP_SYS_ADMIN for that.");
    return status;
}
