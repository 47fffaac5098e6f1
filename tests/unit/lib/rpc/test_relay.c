/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The relay between two sockets of the test: one is the SSH session, the other the agent. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/os/process.h"
#include "lib/rpc/relay.h"
#include "tests/support/suite.h"

enum { WAIT_MS = 5000, LARGE = 4 * 1024 * 1024 };

static struct relay_options options;
static struct process relay;
static int session, listener;

/* Bound, so that the port stays ours, but not listening yet. */
static void setup(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;

    listener = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq(bind(listener, (struct sockaddr *) &address, size), 0);
    ck_assert_int_eq(getsockname(listener, (struct sockaddr *) &address, &size), 0);
    options = (struct relay_options){
        .address = "127.0.0.1", .port = ntohs(address.sin_port), .idle_ms = RELAY_IDLE_MS};
    setenv("SSH_CONNECTION", "192.0.2.1 40000 192.0.2.2 22", 1);
}

static void teardown(void)
{
    process_kill(&relay);
}

static int run_relay(void *)
{
    struct error err = {0};

    close(session);
    signal(SIGPIPE, SIG_IGN);
    return (int) relay_run(&options, &err);
}

static void start(void)
{
    int ends[2];

    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    session = ends[0];
    options.input = options.output = ends[1];
    ck_assert_int_eq(process_fork(run_relay, NULL, &relay, NULL), STATUS_OK);
    close(ends[1]);
}

static void expect_text(int fd, const char *text)
{
    char seen[128] = "";

    ck_assert_int_eq(recv(fd, seen, strlen(text), MSG_WAITALL), (ssize_t) strlen(text));
    ck_assert_str_eq(seen, text);
}

static int accept_relay(void)
{
    expect_text(session, "\nordeal-relay connected 192.0.2.1 40000 192.0.2.2 22\n");
    return accept(listener, NULL, NULL);
}

static int start_connected(void)
{
    ck_assert_int_eq(listen(listener, 1), 0);
    start();
    return accept_relay();
}

static void expect_end(enum status status)
{
    int wait_status = 0;

    ck_assert_int_eq(process_reap(&relay, deadline_in_ms(WAIT_MS), &wait_status, NULL), STATUS_OK);
    ck_assert(WIFEXITED(wait_status));
    ck_assert_int_eq(WEXITSTATUS(wait_status), status);
}

/* Returns how much fitted into the buffers on the way. */
static size_t fill(int fd)
{
    static unsigned char bytes[LARGE];
    size_t sent = 0;
    ssize_t count;

    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (unsigned char) (i % 251);
    while (sent < sizeof bytes &&
           (count = send(fd, bytes + sent, sizeof bytes - sent, MSG_DONTWAIT | MSG_NOSIGNAL)) > 0)
        sent += (size_t) count;
    return sent;
}

static void expect_filling(int fd, size_t length)
{
    static unsigned char bytes[LARGE];
    size_t same = 0;

    ck_assert_int_eq(recv(fd, bytes, length, MSG_WAITALL), (ssize_t) length);
    while (same < length && bytes[same] == same % 251)
        same++;
    ck_assert_uint_eq(same, length);
}

START_TEST(a_full_direction_does_not_stop_the_other)
{
    int agent = start_connected();
    size_t answers = fill(agent), requests = fill(session);

    expect_filling(agent, requests);
    expect_filling(session, answers);
    close(session);
    expect_end(STATUS_OK);
}
END_TEST

START_TEST(the_last_words_of_the_agent_arrive)
{
    int agent = start_connected();

    ck_assert_int_eq(write(agent, "bye", 3), 3);
    close(agent);
    expect_text(session, "bye");
    expect_end(STATUS_OK);
}
END_TEST

START_TEST(an_agent_that_starts_later_is_awaited)
{
    start();
    expect_text(session, "\nordeal-relay waiting connecting: Connection refused\n");
    ck_assert_int_eq(listen(listener, 1), 0);
    ck_assert_int_ge(accept_relay(), 0);
}
END_TEST

START_TEST(waiting_ends_with_the_session)
{
    start();
    expect_text(session, "\nordeal-relay waiting ");
    close(session);
    expect_end(STATUS_UNREACHABLE);
}
END_TEST

START_TEST(an_agent_on_loopback_is_found)
{
    options.address = "127.0.0.2";
    ck_assert_int_ge(start_connected(), 0);
}
END_TEST

START_TEST(a_silent_orchestrator_is_given_up)
{
    options.idle_ms = 50;
    fill(start_connected());
    expect_end(STATUS_TIMEOUT);
}
END_TEST

TEST_MAIN("relay", 20, setup, teardown, a_full_direction_does_not_stop_the_other,
          the_last_words_of_the_agent_arrive, an_agent_that_starts_later_is_awaited,
          waiting_ends_with_the_session, an_agent_on_loopback_is_found,
          a_silent_orchestrator_is_given_up)
