/* SPDX-License-Identifier: MIT */
/*
 * Host name lookups that do not block a worker's event loop. Each lookup is one getaddrinfo() in a
 * thread of its own, which writes the answer to a pipe. Nothing is cached.
 */
#ifndef ORDEAL_AGENTS_LOAD_RESOLVER_H
#define ORDEAL_AGENTS_LOAD_RESOLVER_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"

enum {
    RESOLVER_ADDRESSES_MAX = 32,
    RESOLVER_ADDRESS_SIZE = 64, /* IPv6 with a scope */
    RESOLVER_LOOKUPS_MAX = 512  /* at once; a lookup cannot be cancelled */
};

struct resolver {
    int answers, writer; /* ends of the pipe; poll `answers` */
    size_t running;
};

struct resolver_addresses {
    size_t count;
    char texts[RESOLVER_ADDRESSES_MAX][RESOLVER_ADDRESS_SIZE];
};

struct resolver_answer {
    uint64_t ticket;
    int error; /* of getaddrinfo() */
    struct resolver_addresses addresses;
};

enum status resolver_open(struct resolver *resolver, struct error *err);
/* False for a numeric address and for the directory of a Unix socket. */
bool resolver_is_needed(const char *host);
/* `host` must outlive the lookup. False when no further lookup can be started. */
bool resolver_ask(struct resolver *resolver, const char *host, uint64_t ticket);
/* False when no answer is waiting. */
bool resolver_take(struct resolver *resolver, struct resolver_answer *ret_answer);

#endif
