/* SPDX-License-Identifier: MIT */
/* Asks the running HAProxy where it leads the endpoint's connections. It changes nothing. */
#ifndef ORDEAL_AGENTS_HOST_PROXY_H
#define ORDEAL_AGENTS_HOST_PROXY_H

#include "agents/core/session.h"
#include "faults/common/daemons.h"
#include "lib/protocol/protocol.h"

struct proxy_socket {
    const char *address; /* as after `stats socket` or -S; options may follow */
    bool of_master;
};

struct proxy_sockets {
    size_t count;
    struct proxy_socket *items;
};

/* The session has an endpoint address. */
const struct proxy_state *host_proxy_state(struct arena *arena, const struct session *session,
                                           const struct daemon_processes *processes,
                                           struct proxy_sockets sockets, int64_t deadline_ns);

#endif
