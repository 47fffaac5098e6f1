/* SPDX-License-Identifier: MIT */
/*
 * Jobs: methods that block. Each runs in a forked child, which writes one JSON object,
 * {"result": ...} or {"error": ...}, to a pipe and ends. Its member "output" has what the programs
 * printed that failed during the job. Lines before that object report progress (lib/os/work.h).
 *
 * With stall_ms, each report restarts the job's timer. When that runs out, a signal makes the
 * child's deadline pass, so that it stops its programs and cleans up. Then it is killed.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agents/core/agent.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/own_process.h"
#include "lib/os/program_output.h"

enum { GRACE_MS = 2000, TIMEOUT_MAX_MS = 7 * 24 * 3600 * 1000, CHUNK = 16 * 1024 };
enum { STALLED_GRACE_MS = 15000 };
enum { KEPT_BYTES = 256 * 1024, ENVELOPE_BYTES = 256 /* that job.done adds to a result */ };

/* --- the child ------------------------------------------------------------------------------- */

struct child_work {
    const struct method *method;
    struct method_call call;
    int output;
};

struct failures {
    const struct session *session;
    struct buffer text;
};

/* A job may try again and again: the last failures are kept. */
static void keep_failure(void *argument, const char *text)
{
    struct buffer *kept = &((struct failures *) argument)->text;

    if (kept->length + strlen(text) > kept->maximum)
        buffer_reset(kept);
    buffer_puts(kept, text);
}

static const char *const *secrets_of(void *argument, struct arena *arena)
{
    return session_secrets(arena, ((const struct failures *) argument)->session);
}

static json_t *work_out(const struct child_work *work)
{
    struct error err = {0};
    json_t *result = NULL;

    if (work->method->call(&work->call, &result, &err) == STATUS_OK)
        return json_pack("{s:o}", "result", result != NULL ? result : json_object());
    return json_pack("{s:o}", "error", json_from_error(&err));
}

/* A child that kept the agent's sockets would keep its connections alive. */
static void close_inherited(int keep)
{
    if (keep > 3)
        own_descriptors_close(3U, (unsigned) keep - 1, CLOSE_NOW);
    own_descriptors_close((unsigned) keep + 1, UINT_MAX, CLOSE_NOW);
}

static void on_stall_signal(int)
{
    deadlines_expire_distant();
}

static int run_child(void *argument)
{
    const struct child_work *work = argument;
    struct failures failures = {.session = work->call.session, .text = BUFFER(KEPT_BYTES)};

    close_inherited(work->output);
    sigaction(SIGURG, &(struct sigaction){.sa_handler = on_stall_signal}, NULL);
    work_report_to(work->output);
    program_output_keeper(
        (struct program_keeper){.keep = keep_failure,
                                .secrets = failures.session != NULL ? secrets_of : NULL,
                                .argument = &failures});
    OWNED_JSON json_t *answer = work_out(work);
    work_report_to(-1);
    if (answer != NULL && failures.text.length > 0)
        json_object_set_new(answer, "output", json_string(buffer_text(&failures.text)));
    program_output_keeper((struct program_keeper){0});
    buffer_done(&failures.text);
    OWNED_MEMORY char *text = answer == NULL ? NULL : json_dumps(answer, JSON_COMPACT);
    return text != NULL && file_write_all(work->output, text, strlen(text)) ? 0 : 1;
}

/* --- the agent's side ------------------------------------------------------------------------ */

static void job_free(struct job *job)
{
    struct job **link = &job->agent->jobs;

    while (*link != job)
        link = &(*link)->next;
    *link = job->next;
    loop_remove(job->agent->loop, job->output_watch);
    loop_remove(job->agent->loop, job->end_watch);
    loop_remove(job->agent->loop, job->timer);
    if (job->output >= 0)
        close(job->output);
    if (job->process.pidfd >= 0)
        close(job->process.pidfd);
    buffer_done(&job->said);
    json_decref(job->params);
    free(job);
}

/* Takes `answer`. */
static void notify(struct job *job, const char *method, json_t *answer)
{
    struct connection *connection = agent_connection(job->agent, job->connection);
    struct error err;

    json_object_set_new(answer, "job", json_integer(job->id));
    if (connection == NULL)
        json_decref(answer);
    else if (rpc_send(connection->rpc, rpc_notification(method, answer), &err) != STATUS_OK)
        log_line(LOG_WARNING, "could not send %s of job %lld (%s): %s", method, (long long) job->id,
                 job->method->name, err.message);
}

static json_t *error_answer(const struct error *err)
{
    return json_pack("{s:o}", "error", json_from_error(err));
}

static void tell(struct job *job, json_t *answer)
{
    const json_t *failure = json_object_get(answer, "error");
    struct error err = {0};

    if (job->stalled && failure != NULL) {
        json_to_error(failure, &err);
        error_context(&err, "no progress for %g s (%s)", (double) job->stall_ms / 1000,
                      job->progress[0] != '\0' ? job->progress : "from the start");
        json_object_set_new(answer, "error", json_from_error(&err));
    }
    notify(job, "job.done", answer);
}

/* The child has ended: what did it say, or how did it end without a word? */
static json_t *conclude(const struct job *job, int wait_status)
{
    struct error err = {0};
    json_t *answer = NULL;

    if (job->said.length > 0 && !job->said.overflow &&
        json_parse_text(job->said.data, job->said.length, &answer, &err) == STATUS_OK)
        return answer;
    if (job->said.overflow)
        error_set(&err, STATUS_PROTOCOL, "the result of %s is larger than the limit of %d MiB",
                  job->method->name, RPC_FRAME_MAX >> 20);
    else if (WIFSIGNALED(wait_status))
        error_set(&err, STATUS_INTERNAL, "%s was terminated by signal %d", job->method->name,
                  WTERMSIG(wait_status));
    else
        error_set(&err, STATUS_INTERNAL, "%s exited without a result", job->method->name);
    return error_answer(&err);
}

static void on_deadline(void *argument);

static void set_timer(struct job *job, int64_t ms)
{
    loop_remove(job->agent->loop, job->timer);
    job->timer = loop_at(job->agent->loop, deadline_in_ms(ms), on_deadline, job);
}

static void send_progress(struct job *job, const char *text)
{
    notify(job, "job.progress", json_pack("{s:o}", "text", json_lossy_string(text)));
}

/* A warning is passed on, but is no progress. */
static void take_report(struct job *job, const char *text)
{
    send_progress(job, text);
    if (strncmp(text, WORK_WARNING, strlen(WORK_WARNING)) == 0)
        return;
    snprintf(job->progress, sizeof job->progress, "%s", text);
    if (job->stall_ms > 0)
        set_timer(job, job->stall_ms);
}

/* Compact JSON has no line breaks. */
static void take_output(struct job *job, const char *data, const char *end)
{
    for (const char *line_end; (line_end = memchr(data, '\n', (size_t) (end - data))) != NULL;) {
        buffer_append(&job->said, data, (size_t) (line_end - data));
        if (!job->told && !job->stalled)
            take_report(job, buffer_text(&job->said));
        buffer_reset(&job->said);
        data = line_end + 1;
    }
    buffer_append(&job->said, data, (size_t) (end - data));
}

/* Take what is there; closes the pipe at its end. */
static void drain(struct job *job)
{
    char chunk[CHUNK];
    ssize_t count = 0;

    while (job->output >= 0 && (count = read(job->output, chunk, sizeof chunk)) > 0)
        take_output(job, chunk, chunk + count);
    if (job->output < 0 || (count < 0 && (errno == EAGAIN || errno == EINTR)))
        return;
    loop_remove(job->agent->loop, job->output_watch);
    close(job->output);
    job->output = -1;
}

static void on_output(void *argument, short)
{
    drain(argument);
}

/* What a child of the child still writes is not waited for. */
static void on_end(void *argument, short)
{
    struct job *job = argument;
    int wait_status = 0;

    drain(job);
    if (process_reap(&job->process, deadline_in_ms(GRACE_MS), &wait_status, NULL) != STATUS_OK)
        return;
    if (!job->told)
        tell(job, conclude(job, wait_status));
    job_free(job);
}

/* It may hang in the kernel: it is reaped when it ends, not waited for. */
static void give_up(struct job *job)
{
    job->told = true;
    kill(-job->process.pid, SIGKILL);
}

static void on_deadline(void *argument)
{
    struct job *job = argument;
    struct error err = {0};

    job->timer = 0;
    if (job->told)
        return;
    if (job->stall_ms > 0 && !job->stalled) {
        job->stalled = true;
        kill(job->process.pid, SIGURG);
        send_progress(job, job->progress); /* so that the caller waits for the error */
        set_timer(job, MIN(job->stall_ms, STALLED_GRACE_MS));
        return;
    }
    error_set(&err, STATUS_TIMEOUT, "%s timed out and was killed", job->method->name);
    tell(job, error_answer(&err));
    give_up(job);
}

static int64_t timeout_of(const struct method *method, const json_t *params)
{
    int64_t timeout_ms = json_number(params, "timeout_ms", method->timeout_ms);

    return timeout_ms < 1 ? 1 : timeout_ms > TIMEOUT_MAX_MS ? TIMEOUT_MAX_MS : timeout_ms;
}

static size_t job_count(const struct agent *agent)
{
    size_t count = 0;

    for (const struct job *job = agent->jobs; job != NULL; job = job->next)
        count++;
    return count;
}

static enum status fork_job(const struct method *method, const struct method_call *call,
                            int64_t timeout_ms, struct job *job, struct error *err)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) != 0)
        return error_system(err, "could not create a pipe");
    struct child_work work = {.method = method, .call = *call, .output = ends[1]};
    work.call.agent = NULL;
    work.call.deadline_ns = deadline_in_ms(timeout_ms);
    enum status status = process_fork(run_child, &work, &job->process, err);
    close(ends[1]);
    if (status != STATUS_OK) {
        close(ends[0]);
        return status;
    }
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    job->output = ends[0];
    return STATUS_OK;
}

enum status job_start(const struct method *method, const struct method_call *call, int64_t *ret_job,
                      struct error *err)
{
    struct agent *agent = call->agent;
    const json_t *params = call->params;
    int64_t stall_ms = json_number(params, "stall_ms", 0);
    int64_t timeout_ms = stall_ms > 0 ? TIMEOUT_MAX_MS : timeout_of(method, params);

    if (job_count(agent) >= JOBS_MAX)
        return error_set(err, STATUS_REFUSED, "%d jobs are already running", JOBS_MAX);
    struct job *job = calloc(1, sizeof *job);
    if (job == NULL)
        abort();
    *job = (struct job){.agent = agent,
                        .id = ++agent->last_job,
                        .connection = agent->serving->id,
                        .method = method,
                        .output = -1,
                        .stall_ms = stall_ms,
                        .said = BUFFER(RPC_FRAME_MAX - ENVELOPE_BYTES)};
    enum status status = fork_job(method, call, timeout_ms, job, err);
    if (status != STATUS_OK) {
        free(job);
        return status;
    }
    job->params = json_incref((json_t *) (uintptr_t) params);
    job->output_watch = loop_watch(agent->loop, job->output, POLLIN, on_output, job);
    job->end_watch = loop_watch(agent->loop, job->process.pidfd, POLLIN, on_end, job);
    set_timer(job, stall_ms > 0 ? stall_ms : timeout_ms + GRACE_MS);
    job->next = agent->jobs;
    agent->jobs = job;
    *ret_job = job->id;
    return STATUS_OK;
}

void jobs_call_off(struct agent *agent, const char *method, const char *uid)
{
    struct error err = {0};

    for (struct job *job = agent->jobs; job != NULL; job = job->next) {
        if (job->told || strcmp(job->method->name, method) != 0 ||
            (uid != NULL && strcmp(json_text(job->params, "uid", ""), uid) != 0))
            continue;
        /* first: once it is pending the kernel runs no instruction of it any more */
        give_up(job);
        error_set(&err, STATUS_CONFLICT, "%s was canceled by an undo request", method);
        tell(job, error_answer(&err));
    }
}

void jobs_kill(struct agent *agent)
{
    for (struct job *job = agent->jobs; job != NULL; job = job->next)
        if (!method_has(job->method, NO_SESSION))
            give_up(job);
}
