/* SPDX-License-Identifier: MIT */
#include "topologies/ssh/client/relay.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "topologies/ssh/backend.h"

enum { CHUNK = 64 * 1024, KEEPALIVE_MS = SSH_KEEPALIVE_SECONDS * 1000 };

struct pending {
    char data[CHUNK];
    size_t start, end;
};

struct relay {
    struct transport *transport;
    LIBSSH2_CHANNEL *channel;
    struct pending up, down;
    enum { INPUT_OPEN, INPUT_ENDED, INPUT_END_SENT } input;
    bool moved, failed;
    int unanswered; /* keepalives since something was received */
    int64_t keepalive_ns;
};

static bool is_empty(const struct pending *pending)
{
    return pending->start == pending->end;
}

/* The number of bytes in a result of libssh2. */
static size_t account(struct relay *relay, ssize_t result)
{
    if (result < 0 && result != LIBSSH2_ERROR_EAGAIN && !relay->failed) {
        transport_log_error(relay->transport, "connection lost");
        relay->failed = true;
    }
    relay->moved |= result > 0;
    return result > 0 ? (size_t) result : 0;
}

static void read_input(struct relay *relay)
{
    ssize_t length = read(STDIN_FILENO, relay->up.data, CHUNK);

    relay->up.start = 0;
    relay->up.end = length > 0 ? (size_t) length : 0;
    if (length == 0 || (length < 0 && errno != EAGAIN && errno != EINTR))
        relay->input = INPUT_ENDED;
}

static void move_up(struct relay *relay)
{
    struct pending *up = &relay->up;

    if (is_empty(up) && relay->input == INPUT_OPEN)
        read_input(relay);
    if (!is_empty(up))
        up->start += account(relay, libssh2_channel_write(relay->channel, up->data + up->start,
                                                          up->end - up->start));
    else if (relay->input == INPUT_ENDED && libssh2_channel_send_eof(relay->channel) == 0)
        relay->input = INPUT_END_SENT;
}

static void move_down(struct relay *relay)
{
    struct pending *down = &relay->down;

    if (is_empty(down)) {
        down->start = 0;
        down->end = account(relay, libssh2_channel_read(relay->channel, down->data, CHUNK));
    }
    if (is_empty(down))
        return;
    ssize_t length = write(STDOUT_FILENO, down->data + down->start, down->end - down->start);
    relay->failed |= length < 0 && errno != EAGAIN && errno != EINTR;
    relay->moved |= length > 0;
    down->start += length > 0 ? (size_t) length : 0;
}

/* This also lets libssh2 answer the host's keepalives while stdout is full. */
static void move_errors(struct relay *relay)
{
    char data[CHUNK];
    size_t length = account(relay, libssh2_channel_read_stderr(relay->channel, data, CHUNK));

    file_write_all(STDERR_FILENO, data, length);
}

static void keep_alive(struct relay *relay)
{
    int next_seconds = 0;

    if (!deadline_passed(relay->keepalive_ns))
        return;
    relay->keepalive_ns = deadline_in_ms(KEEPALIVE_MS);
    if (++relay->unanswered < SSH_KEEPALIVE_COUNT)
        account(relay, libssh2_keepalive_send(relay->transport->session, &next_seconds));
    else {
        fprintf(stderr, "no answer for %d s\n", SSH_KEEPALIVE_SECONDS * SSH_KEEPALIVE_COUNT);
        relay->failed = true;
    }
}

static void wait_for_work(struct relay *relay)
{
    bool wants_input = is_empty(&relay->up) && relay->input == INPUT_OPEN;
    struct pollfd fds[] = {{.fd = relay->transport->fd, .events = POLLIN},
                           {.fd = wants_input ? STDIN_FILENO : -1, .events = POLLIN},
                           {.fd = is_empty(&relay->down) ? -1 : STDOUT_FILENO, .events = POLLOUT}};

    if (poll(fds, countof(fds), deadline_left_ms(relay->keepalive_ns)) == 0 || fds[0].revents == 0)
        keep_alive(relay);
}

/*
 * Any call may queue packets inside libssh2 that an earlier call would have wanted, so waiting is
 * safe only after a turn in which nothing was received. False when the command has ended.
 */
static bool take_turn(struct relay *relay)
{
    int64_t received_ns = relay->transport->received_ns;

    relay->moved = false;
    move_up(relay);
    move_down(relay);
    move_errors(relay);
    if (is_empty(&relay->down) && libssh2_channel_eof(relay->channel) == 1 &&
        libssh2_channel_wait_closed(relay->channel) == 0)
        return false;
    if (relay->transport->received_ns != received_ns) {
        relay->unanswered = 0;
        relay->keepalive_ns = deadline_in_ms(KEEPALIVE_MS);
    } else if (!relay->moved && !relay->failed)
        wait_for_work(relay);
    return !relay->failed;
}

static int exit_code(const struct relay *relay)
{
    char *signal_name = NULL;

    libssh2_channel_get_exit_signal(relay->channel, &signal_name, NULL, NULL, NULL, NULL, NULL);
    bool has_none = relay->failed || signal_name != NULL;
    if (signal_name != NULL)
        libssh2_free(relay->transport->session, signal_name);
    return has_none ? EXIT_SSH_FAILURE : libssh2_channel_get_exit_status(relay->channel);
}

int relay_command(struct transport *transport, const char *command)
{
    static struct relay relay;

    relay.transport = transport;
    relay.keepalive_ns = deadline_in_ms(KEEPALIVE_MS);
    relay.channel = libssh2_channel_open_session(transport->session);
    if (relay.channel == NULL || libssh2_channel_exec(relay.channel, command) != 0) {
        transport_log_error(transport, "the host does not run commands");
        return EXIT_SSH_FAILURE;
    }
    fputs(SSH_LOG_COMMAND "\n", stderr);
    signal(SIGPIPE, SIG_IGN);
    fcntl(STDIN_FILENO, F_SETFL, fcntl(STDIN_FILENO, F_GETFL) | O_NONBLOCK);
    fcntl(STDOUT_FILENO, F_SETFL, fcntl(STDOUT_FILENO, F_GETFL) | O_NONBLOCK);
    libssh2_session_set_blocking(transport->session, 0);
    libssh2_keepalive_config(transport->session, 1, 1); /* keep_alive() decides when */
    while (take_turn(&relay))
        ;
    return exit_code(&relay);
}
