/* SPDX-License-Identifier: MIT */
/* Host names to numeric addresses, all at once and within a deadline. */
#ifndef ORDEAL_LIB_HOST_LOOKUP_H
#define ORDEAL_LIB_HOST_LOOKUP_H

#include <stdint.h>

#include "lib/base/arena.h"

struct host_lookup {
    const char *host; /* a name, or a numeric address, which is its own answer */
    /* Filled. Best first: loopback addresses last, and IPv4 before IPv6. */
    size_t count;
    const char **addresses;
    const char *problem; /* why there is none, else NULL */
};

/*
 * getaddrinfo() has no timeout, and a name server that is down must not hold up an emergency stop:
 * each name is looked up in a child process, which is killed at the deadline.
 */
void host_lookup_all(struct arena *arena, struct host_lookup *lookups, size_t count,
                     int64_t deadline_ns);
bool host_is_numeric(const char *host);
/* Of a numeric address; false for a name. */
bool host_is_loopback(const char *address);

#endif
