/* SPDX-License-Identifier: MIT */
/* tier: fast */
#include <arpa/inet.h>
#include <check.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "faults/common/tcp_probe.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "tests/support/suite.h"

enum { TIMEOUT_MS = 100 };

static int64_t earliest_end_ns;

/* Replaces the C library's: the caller stalls for longer than its timeout, as on a busy host. */
int connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t length)
{
    poll(NULL, 0, 2 * TIMEOUT_MS);
    earliest_end_ns = deadline_in_ms(TIMEOUT_MS - 1);
    return (int) syscall(SYS_connect, fd, address.__sockaddr__, length);
}

/* It accepts nothing: the first connection gets no answer, and later ones are dropped. */
static int listen_with_room_for_one(int *ret_port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(bind(fd, (struct sockaddr *) &address, length), 0);
    ck_assert_int_eq(listen(fd, 0), 0);
    ck_assert_int_eq(getsockname(fd, (struct sockaddr *) &address, &length), 0);
    *ret_port = ntohs(address.sin_port);
    return fd;
}

static void expect_no_answer(int port, enum tcp_outcome expected)
{
    enum tcp_outcome outcome = TCP_REFUSED;
    bool answered = true;

    ck_assert_int_eq(tcp_probe_postgres("127.0.0.1", port, TIMEOUT_MS, &outcome, &answered, NULL),
                     STATUS_OK);
    ck_assert(deadline_passed(earliest_end_ns));
    ck_assert_int_eq(outcome, expected);
    ck_assert(!answered);
}

START_TEST(a_stall_of_the_caller_is_not_taken_from_the_timeout)
{
    enum tcp_outcome outcome = TCP_REFUSED;
    int port = 0;
    OWNED_FD int listener = listen_with_room_for_one(&port);

    expect_no_answer(port, TCP_CONNECTED);
    expect_no_answer(port, TCP_SILENT);
    ck_assert_int_eq(tcp_probe("127.0.0.1", port, TIMEOUT_MS, &outcome, NULL), STATUS_OK);
    ck_assert(deadline_passed(earliest_end_ns));
    ck_assert_int_eq(outcome, TCP_SILENT);
}
END_TEST

TEST_MAIN("TCP probes", 10, NULL, NULL, a_stall_of_the_caller_is_not_taken_from_the_timeout)
