/* SPDX-License-Identifier: MIT */
#include "lib/rpc/relay.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/rpc/rpc.h"

enum { CONNECT_MS = 1000, RETRY_MS = 100, CHUNK = 64 * 1024 };

/* --- reaching the agent ---------------------------------------------------------------------- */

static enum status connect_to(const char *address, int port, int *ret_fd, struct error *err)
{
    OWNED_FD int fd = -1;
    int errnum = ETIMEDOUT;
    socklen_t size = sizeof errnum;

    TRY(rpc_dial(address, port, &fd, err));
    if (poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, CONNECT_MS) > 0)
        getsockopt(fd, SOL_SOCKET, SO_ERROR, &errnum, &size);
    if (errnum != 0)
        return error_set(err, STATUS_UNREACHABLE, "connecting: %s", strerror(errnum));
    *ret_fd = take_fd(&fd);
    return STATUS_OK;
}

static enum status try_agent(const struct relay_options *options, int *ret_fd, struct error *err)
{
    enum status status = connect_to(options->address, options->port, ret_fd, err);

    if (status == STATUS_UNREACHABLE &&
        connect_to("127.0.0.1", options->port, ret_fd, NULL) == STATUS_OK)
        return STATUS_OK;
    return status;
}

/* The orchestrator sends nothing before it is told to, so any input is its end. */
static bool is_abandoned(const struct relay_options *options)
{
    return poll(&(struct pollfd){.fd = options->input, .events = POLLIN}, 1, RETRY_MS) > 0;
}

/* Waiting here for an agent that restarts saves sshd a login for each attempt. */
static enum status reach_agent(const struct relay_options *options, int *ret_fd, struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(options->idle_ms);
    enum status status = try_agent(options, ret_fd, err);

    if (status == STATUS_UNREACHABLE)
        dprintf(options->output, "\n" RELAY_MARK "waiting %s\n", err->message);
    while (status == STATUS_UNREACHABLE && !deadline_passed(deadline_ns) && !is_abandoned(options))
        status = try_agent(options, ret_fd, err);
    return status;
}

/* --- copying --------------------------------------------------------------------------------- */

struct direction {
    int from, to;
    size_t length, written;
    char data[CHUNK];
};

static struct pollfd awaited(const struct direction *direction)
{
    if (direction->written < direction->length)
        return (struct pollfd){.fd = direction->to, .events = POLLOUT};
    return (struct pollfd){.fd = direction->from, .events = POLLIN};
}

/* False when either end is closed. */
static bool copy_some(struct direction *direction)
{
    ssize_t count;

    if (direction->written == direction->length) {
        count = read(direction->from, direction->data, sizeof direction->data);
        if (count <= 0)
            return count < 0 && (errno == EAGAIN || errno == EINTR);
        direction->length = (size_t) count;
        direction->written = 0;
    }
    count = write(direction->to, direction->data + direction->written,
                  direction->length - direction->written);
    if (count < 0)
        return errno == EAGAIN || errno == EINTR;
    direction->written += (size_t) count;
    return true;
}

static enum status copy_all(const struct relay_options *options, int agent, struct error *err)
{
    struct direction requests = {.from = options->input, .to = agent};
    struct direction answers = {.from = agent, .to = options->output};
    int64_t deadline_ns = deadline_in_ms(options->idle_ms);

    for (;;) {
        struct pollfd fds[] = {awaited(&requests), awaited(&answers)};

        if (poll(fds, 2, deadline_left_ms(deadline_ns)) < 0 && errno != EINTR)
            return error_system(err, "could not wait for data");
        if ((fds[1].revents != 0 && !copy_some(&answers)) ||
            (fds[0].revents != 0 && !copy_some(&requests)))
            return STATUS_OK;
        if (fds[0].revents != 0)
            deadline_ns = deadline_in_ms(options->idle_ms);
        else if (deadline_passed(deadline_ns))
            return error_set(err, STATUS_TIMEOUT,
                             "no data from the orchestrator for %" PRId64 " ms", options->idle_ms);
    }
}

static bool unblock(int fd)
{
    return fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK) == 0;
}

enum status relay_run(const struct relay_options *options, struct error *err)
{
    const char *connection = getenv("SSH_CONNECTION");
    OWNED_FD int agent = -1;

    if (reach_agent(options, &agent, err) != STATUS_OK)
        return error_context(err, "no agent at %s port %d", options->address, options->port);
    if (dprintf(options->output, "\n" RELAY_MARK "connected %s\n",
                connection != NULL ? connection : "") < 0 ||
        !unblock(options->input) || !unblock(options->output))
        return error_system(err, "could not use the SSH session");
    return copy_all(options, agent, err);
}
