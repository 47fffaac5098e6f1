/* SPDX-License-Identifier: MIT */
#include "agents/load/resolver.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netdb.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

enum { STACK_SIZE = 512 * 1024 };

static_assert(sizeof(struct resolver_answer) <= PIPE_BUF, "an answer is written atomically");

struct lookup {
    const char *host;
    uint64_t ticket;
    int writer;
};

enum status resolver_open(struct resolver *resolver, struct error *err)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) != 0 || fcntl(ends[0], F_SETFL, O_NONBLOCK) != 0)
        return error_system(err, "could not create the pipe for host name lookups");
    *resolver = (struct resolver){.answers = ends[0], .writer = ends[1]};
    return STATUS_OK;
}

bool resolver_is_needed(const char *host)
{
    struct in6_addr address;

    return host[0] != '/' && inet_pton(AF_INET, host, &address) != 1 &&
           inet_pton(AF_INET6, host, &address) != 1;
}

static int list_addresses(const char *host, struct resolver_addresses *addresses)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *list = NULL;
    int error = getaddrinfo(host, NULL, &hints, &list);

    if (error != 0)
        return error;
    for (const struct addrinfo *at = list; at != NULL && addresses->count < RESOLVER_ADDRESSES_MAX;
         at = at->ai_next)
        if (getnameinfo(at->ai_addr, at->ai_addrlen, addresses->texts[addresses->count],
                        RESOLVER_ADDRESS_SIZE, NULL, 0, NI_NUMERICHOST) == 0)
            addresses->count++;
    freeaddrinfo(list);
    return addresses->count > 0 ? 0 : EAI_NONAME;
}

static void *look_up(void *argument)
{
    struct lookup *lookup = argument;
    struct resolver_answer answer = {.ticket = lookup->ticket};

    answer.error = list_addresses(lookup->host, &answer.addresses);
    while (write(lookup->writer, &answer, sizeof(answer)) < 0 && errno == EINTR)
        continue;
    free(lookup);
    return NULL;
}

static bool start_thread(struct lookup *lookup)
{
    pthread_attr_t attributes;
    pthread_t thread;

    if (pthread_attr_init(&attributes) != 0)
        return false;
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    pthread_attr_setstacksize(&attributes, STACK_SIZE);
    bool started = pthread_create(&thread, &attributes, look_up, lookup) == 0;
    pthread_attr_destroy(&attributes);
    return started;
}

bool resolver_ask(struct resolver *resolver, const char *host, uint64_t ticket)
{
    if (resolver->running == RESOLVER_LOOKUPS_MAX)
        return false;
    struct lookup *lookup = malloc(sizeof(*lookup));
    if (lookup == NULL)
        abort();
    *lookup = (struct lookup){.host = host, .ticket = ticket, .writer = resolver->writer};
    if (!start_thread(lookup)) {
        free(lookup);
        return false;
    }
    resolver->running++;
    return true;
}

bool resolver_take(struct resolver *resolver, struct resolver_answer *ret_answer)
{
    if (read(resolver->answers, ret_answer, sizeof(*ret_answer)) != (ssize_t) sizeof(*ret_answer))
        return false;
    resolver->running--;
    return true;
}
