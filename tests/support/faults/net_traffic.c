/* SPDX-License-Identifier: MIT */
#include "tests/support/faults/net_traffic.h"

#include <check.h>
#include <errno.h>
#include <limits.h>
#include <linux/tcp.h>
#include <netdb.h>
#include <poll.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/own_process.h"

enum { BUFFER_BYTES = 32 << 20, CHUNK = 1 << 16, BURST = 50, PATIENCE_MS = 30000 };

void net_link_queue_program(void)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char link[PATH_MAX];
    const char *tests = own_program_beside(link, sizeof link, "ordeal-queue", NULL) == STATUS_OK
                            ? strstr(link, "/tests/")
                            : NULL;

    if (tests != NULL &&
        symlink(arena_printf(arena, "%.*s/ordeal-queue", (int) (tests - link), link), link) != 0 &&
        errno != EEXIST)
        perror(link);
}

static void set_option(int fd, int level, int name, int value)
{
    ck_assert_int_eq(setsockopt(fd, level, name, &value, sizeof value), 0);
}

static int open_receiver(const struct net_node *node, const struct addrinfo *address)
{
    int back = net_enter(node);
    int fd = socket(address->ai_family, address->ai_socktype | SOCK_CLOEXEC, 0);

    net_leave(back);
    set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
    set_option(fd, SOL_SOCKET, SO_RCVBUFFORCE, BUFFER_BYTES);
    ck_assert_int_eq(bind(fd, address->ai_addr, address->ai_addrlen), 0);
    ck_assert(address->ai_socktype != SOCK_STREAM || listen(fd, 1) == 0);
    return fd;
}

struct net_flow net_flow_open(const struct net_node *to, int type, const char *address, int port)
{
    const struct addrinfo hints = {.ai_socktype = type, .ai_flags = AI_NUMERICHOST};
    struct addrinfo *found = NULL;
    char service[16];

    snprintf(service, sizeof service, "%d", port);
    ck_assert_int_eq(getaddrinfo(address, service, &hints, &found), 0);
    OWNED_FD int bound = open_receiver(to, found);
    int sender = socket(found->ai_family, type | SOCK_CLOEXEC, 0);
    set_option(sender, SOL_SOCKET, SO_SNDBUFFORCE, BUFFER_BYTES);
    ck_assert_int_eq(connect(sender, found->ai_addr, found->ai_addrlen), 0);
    freeaddrinfo(found);
    if (type != SOCK_STREAM)
        return (struct net_flow){sender, take_fd(&bound)};
    set_option(sender, IPPROTO_TCP, TCP_NODELAY, 1);
    return (struct net_flow){sender, accept4(bound, NULL, NULL, SOCK_CLOEXEC)};
}

/* With a reset, so that nothing is sent later. */
void net_flow_close(const struct net_flow *flow)
{
    const struct linger now = {.l_onoff = 1};

    setsockopt(flow->sender, SOL_SOCKET, SO_LINGER, &now, sizeof now);
    setsockopt(flow->receiver, SOL_SOCKET, SO_LINGER, &now, sizeof now);
    close(flow->sender);
    close(flow->receiver);
}

static int by_value(const void *one, const void *other)
{
    double difference = *(const double *) one - *(const double *) other;

    return (difference > 0) - (difference < 0);
}

void net_flow_times(const struct net_flow *flow, int count, double *ret_ms)
{
    char byte = 0;

    for (int i = 0; i < count; i++) {
        int64_t began_ns = clock_boot_ns();
        ck_assert(send(flow->sender, &byte, 1, 0) == 1 && recv(flow->receiver, &byte, 1, 0) == 1);
        ret_ms[i] = (double) (clock_boot_ns() - began_ns) / (double) NS_PER_MS;
    }
    qsort(ret_ms, (size_t) count, sizeof *ret_ms, by_value);
}

double net_flow_median_ms(const struct net_flow *flow, int count)
{
    double times_ms[NET_SAMPLES_MAX] = {0};

    ck_assert_int_le(count, NET_SAMPLES_MAX);
    net_flow_times(flow, count, times_ms);
    return times_ms[count / 2];
}

double net_flow_transfer(const struct net_flow *flow, int64_t bytes)
{
    static char chunk[CHUNK];
    int64_t began_ns = clock_boot_ns(), unsent = bytes;

    while (bytes > 0) {
        struct pollfd fds[] = {{.fd = flow->receiver, .events = POLLIN},
                               {.fd = unsent > 0 ? flow->sender : -1, .events = POLLOUT}};
        if (poll(fds, 2, PATIENCE_MS) <= 0 || ((fds[0].revents | fds[1].revents) & POLLERR) != 0)
            ck_abort_msg("the transfer stopped with %lld bytes left", (long long) bytes);
        if (fds[0].revents != 0)
            bytes -= recv(flow->receiver, chunk, CHUNK, 0);
        if (fds[1].revents != 0)
            unsent -= send(flow->sender, chunk, unsent < CHUNK ? (size_t) unsent : CHUNK, 0);
    }
    return (double) (clock_boot_ns() - began_ns) / (double) NS_PER_SECOND;
}

static struct tcp_info info_of(int fd)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof info;

    ck_assert_int_eq(getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size), 0);
    return info;
}

double net_flow_segments_lost(const struct net_flow *flow)
{
    double sent = info_of(flow->sender).tcpi_data_segs_out;

    return 100 * (sent - info_of(flow->receiver).tcpi_data_segs_in) / sent;
}

/* Until a datagram numbered `wanted` or higher has come, or none for a while. */
static void receive_until(int fd, int wanted, int count, int *last, int *received)
{
    struct pollfd ready = {.fd = fd, .events = POLLIN};
    int number = 0;

    while (*last < wanted && poll(&ready, 1, 10) > 0 && recv(fd, &number, sizeof number, 0) > 0) {
        if (number <= *last)
            ck_abort_msg("datagram %d came after %d", number, *last);
        *received += number < count;
        *last = number;
    }
}

/* Further datagrams follow until one arrives: then none of the counted ones is on its way. */
double net_flow_datagrams_lost(const struct net_flow *flow, int count)
{
    int last = -1, received = 0;

    for (int number = 0; last < count; number++) {
        if (send(flow->sender, &number, sizeof number, 0) < 0)
            ck_abort_msg("the sender was told of a loss");
        if (number % BURST == BURST - 1 || number >= count)
            receive_until(flow->receiver, number - (number < count ? BURST / 2 : 0), count, &last,
                          &received);
    }
    return 100.0 * (count - received) / count;
}
