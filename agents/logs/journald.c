/* SPDX-License-Identifier: MIT */
#include "agents/logs/journald.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/wait.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"

enum { CHUNK_BYTES = 64 * 1024, NS_PER_US = 1000, CANNOT_EXECUTE = 127 };

struct query {
    const char *match;
    char since[48];
    int output;
};

/* process_run() would keep only the beginning, and the end of a log matters most. */
static int run_journalctl(void *argument)
{
    const struct query *query = argument;

    if (dup2(query->output, STDOUT_FILENO) >= 0)
        execlp("journalctl", "journalctl", "--no-pager", "--quiet", "--all", "--utc",
               "--output=short-iso-precise", query->since, "--until=now", query->match,
               (char *) NULL);
    return CANNOT_EXECUTE;
}

/* Returns how many bytes came, or -1 when the deadline passed first. */
static int64_t drain(int input, int64_t deadline_ns, struct excerpt *excerpt)
{
    char chunk[CHUNK_BYTES];
    int64_t total = 0;

    while (!deadline_passed(deadline_ns)) {
        if (poll(&(struct pollfd){.fd = input, .events = POLLIN}, 1,
                 deadline_left_ms(deadline_ns)) <= 0)
            continue;
        ssize_t length = read(input, chunk, sizeof chunk);
        if (length <= 0)
            return total;
        excerpt_add(excerpt, chunk, (size_t) length);
        total += length;
    }
    return -1;
}

static enum status take_output(struct process *process, int input, int64_t deadline_ns,
                               struct excerpt *excerpt, struct error *err)
{
    int64_t bytes = drain(input, deadline_ns, excerpt);
    int wait_status = 0;

    if (bytes < 0 || process_reap(process, deadline_ns, &wait_status, NULL) != STATUS_OK) {
        process_kill(process);
        excerpt_note(excerpt, "journalctl timed out; later lines are missing");
        return STATUS_OK;
    }
    if (!WIFEXITED(wait_status) || WEXITSTATUS(wait_status) != 0)
        return error_set(err, STATUS_FAILED,
                         "journalctl is not installed or failed (wait status 0x%x)",
                         (unsigned) wait_status);
    if (bytes == 0)
        excerpt_note(excerpt, "journald has no matching entries for the run");
    return STATUS_OK;
}

enum status journald_read(const char *match, int64_t since_wall_ns, int64_t deadline_ns,
                          struct excerpt *excerpt, struct error *err)
{
    struct query query = {.match = match};
    struct process process;
    int ends[2];

    if (access("/run/systemd/journal/socket", F_OK) != 0)
        return error_set(err, STATUS_UNSUPPORTED, "journald is not running on this node");
    if (pipe2(ends, O_CLOEXEC) != 0)
        return error_system(err, "could not create a pipe");
    OWNED_FD int input = ends[0];
    query.output = ends[1];
    snprintf(query.since, sizeof query.since, "--since=@%lld.%06lld",
             (long long) (since_wall_ns / NS_PER_SECOND),
             (long long) (since_wall_ns % NS_PER_SECOND / NS_PER_US));
    enum status status = process_fork(run_journalctl, &query, &process, err);
    close(ends[1]);
    if (status != STATUS_OK)
        return status;
    excerpt_note(excerpt, "journalctl %s %s", query.since, match);
    return take_output(&process, input, deadline_ns, excerpt, err);
}
