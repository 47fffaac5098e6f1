/* SPDX-License-Identifier: MIT */
/*
 * `ordeald --relay`: the node's end of a control connection through SSH. It copies bytes between an
 * SSH session and the agent's port. It needs no privilege and sees only ciphertext.
 *
 * It first writes lines that start with RELAY_MARK, because a login script may have written others:
 *
 *     ordeal-relay waiting REASON            the agent does not listen yet
 *     ordeal-relay connected $SSH_CONNECTION the stream now belongs to TLS
 */
#ifndef ORDEAL_LIB_RELAY_H
#define ORDEAL_LIB_RELAY_H

#include <stdint.h>

#include "lib/base/error.h"

#define RELAY_MARK "ordeal-relay "

/* sshd takes hours to notice a client that vanished, and the agent would keep its session. */
enum { RELAY_IDLE_MS = 30000 };

struct relay_options {
    const char *address; /* numeric; loopback is tried too, for an address behind NAT */
    int port;
    int input, output; /* the SSH session */
    int64_t idle_ms;   /* the relay ends when no input came for so long */
};

/* Returns STATUS_OK when either side has closed. SIGPIPE must be ignored. */
enum status relay_run(const struct relay_options *options, struct error *err);

#endif
