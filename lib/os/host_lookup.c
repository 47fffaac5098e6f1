/* SPDX-License-Identifier: MIT */
#include "lib/os/host_lookup.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/clock.h"

enum { ADDRESSES_MAX = 64, RANKS = 4 };

/* Below PIPE_BUF, so that it arrives in one piece. */
struct answer {
    char problem[128];
    size_t count;
    char addresses[ADDRESSES_MAX][INET6_ADDRSTRLEN];
};

struct child {
    pid_t pid; /* 0: none was started */
    int fd;
};

bool host_is_numeric(const char *host)
{
    struct in6_addr bytes;

    return inet_pton(AF_INET, host, &bytes) == 1 || inet_pton(AF_INET6, host, &bytes) == 1;
}

bool host_is_loopback(const char *address)
{
    struct in_addr v4;
    struct in6_addr v6;

    if (inet_pton(AF_INET, address, &v4) == 1)
        return ntohl(v4.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
    return inet_pton(AF_INET6, address, &v6) == 1 && IN6_IS_ADDR_LOOPBACK(&v6);
}

static int rank_of(const char *address)
{
    return (host_is_loopback(address) ? 2 : 0) + (strchr(address, ':') != NULL ? 1 : 0);
}

/* An address with a scope ("fe80::1%eth0") means nothing on another host. */
static void add_address(struct answer *answer, const struct addrinfo *found)
{
    char *text = answer->addresses[answer->count];

    if (getnameinfo(found->ai_addr, found->ai_addrlen, text, INET6_ADDRSTRLEN, NULL, 0,
                    NI_NUMERICHOST) != 0 ||
        !host_is_numeric(text))
        return;
    for (size_t i = 0; i < answer->count; i++)
        if (strcmp(answer->addresses[i], text) == 0)
            return;
    answer->count++;
}

[[noreturn]] static void look_up_and_exit(const char *host, int fd)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *list = NULL;
    struct answer answer = {.problem = "the host name has no usable address"};

    prctl(PR_SET_PDEATHSIG, SIGKILL);
    int code = getaddrinfo(host, NULL, &hints, &list);
    if (code != 0)
        snprintf(answer.problem, sizeof answer.problem, "%s",
                 code == EAI_SYSTEM ? strerror(errno) : gai_strerror(code));
    for (const struct addrinfo *at = list; at != NULL && answer.count < ADDRESSES_MAX;
         at = at->ai_next)
        add_address(&answer, at);
    _exit(write(fd, &answer, sizeof answer) == (ssize_t) sizeof answer ? 0 : 1);
}

static struct child start(struct arena *arena, struct host_lookup *lookup)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) != 0) {
        lookup->problem = arena_printf(arena, "could not create a pipe: %s", strerror(errno));
        return (struct child){0};
    }
    pid_t pid = fork();
    if (pid == 0)
        look_up_and_exit(lookup->host, ends[1]);
    if (pid < 0) {
        lookup->problem = arena_printf(arena, "could not start a process: %s", strerror(errno));
        close(ends[0]);
    }
    close(ends[1]);
    return (struct child){.pid = pid < 0 ? 0 : pid, .fd = ends[0]};
}

static bool receive(int fd, int64_t deadline_ns, struct answer *answer)
{
    struct pollfd entry = {.fd = fd, .events = POLLIN};
    int ready;

    do
        ready = poll(&entry, 1, deadline_left_ms(deadline_ns));
    while (ready < 0 && errno == EINTR);
    return ready > 0 && read(fd, answer, sizeof *answer) == (ssize_t) sizeof *answer;
}

static void finish(struct arena *arena, struct host_lookup *lookup, struct child child,
                   int64_t deadline_ns)
{
    struct answer answer;

    if (!receive(child.fd, deadline_ns, &answer))
        answer = (struct answer){.problem = "the name lookup timed out"};
    close(child.fd);
    kill(child.pid, SIGKILL);
    while (waitpid(child.pid, NULL, 0) < 0 && errno == EINTR)
        continue;
    for (int rank = 0; rank < RANKS; rank++)
        for (size_t i = 0; i < answer.count; i++)
            if (rank_of(answer.addresses[i]) == rank)
                lookup->addresses[lookup->count++] = arena_strdup(arena, answer.addresses[i]);
    if (lookup->count == 0)
        lookup->problem = arena_strdup(arena, answer.problem);
}

void host_lookup_all(struct arena *arena, struct host_lookup *lookups, size_t count,
                     int64_t deadline_ns)
{
    struct child *children = arena_array(arena, count + 1, sizeof *children);

    for (size_t i = 0; i < count; i++) {
        struct host_lookup *lookup = &lookups[i];
        *lookup = (struct host_lookup){
            .host = lookup->host,
            .addresses = arena_array(arena, ADDRESSES_MAX, sizeof *lookup->addresses)};
        if (host_is_numeric(lookup->host))
            lookup->addresses[lookup->count++] = lookup->host;
        else
            children[i] = start(arena, lookup);
    }
    for (size_t i = 0; i < count; i++)
        if (children[i].pid != 0)
            finish(arena, &lookups[i], children[i], deadline_ns);
}
