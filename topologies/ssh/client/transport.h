/* SPDX-License-Identifier: MIT */
/* The TCP connection under a session of libssh2. */
#ifndef ORDEAL_TOPOLOGIES_SSH_TRANSPORT_H
#define ORDEAL_TOPOLOGIES_SSH_TRANSPORT_H

#include <libssh2.h>

#include "lib/base/arena.h"

struct transport {
    LIBSSH2_SESSION *session;
    int fd;
    int64_t received_ns; /* when the last byte arrived */
};

/* With a session, but not connected. The arena ends both. NULL if libssh2 does not start. */
struct transport *transport_new(struct arena *arena);
/* Logs the reason for a failure. */
bool transport_connect(struct transport *transport, const char *host, const char *port);
/* Returns libssh2's error code. */
int transport_handshake(struct transport *transport, const char *host_key_algorithms);
/* Logs "what: " and libssh2's last error. */
void transport_log_error(const struct transport *transport, const char *what);

#endif
