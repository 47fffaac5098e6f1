/* SPDX-License-Identifier: MIT */
/*
 * What known_hosts files say about one host; see sshd(8). libssh2's own reader knows neither
 * patterns nor @revoked, and stops at the first line that it does not understand.
 */
#ifndef ORDEAL_TOPOLOGIES_SSH_KNOWN_HOSTS_H
#define ORDEAL_TOPOLOGIES_SSH_KNOWN_HOSTS_H

#include "topologies/ssh/client/key_blob.h"

struct known_key {
    struct blob key;
    const char *type, *place; /* FILE:LINE */
    struct known_key *next;
};

struct known_host {
    struct known_key *keys;
    struct known_key *portless; /* listed without the port; used only if `keys` is NULL */
    struct known_key *revoked;
    const char *unsupported; /* an entry that only ssh can use, described; or NULL */
};

enum host_key_state { HOST_KEY_KNOWN, HOST_KEY_UNKNOWN, HOST_KEY_CHANGED, HOST_KEY_REVOKED };

/* Reads `file` or, if that is NULL, the user's files; and the system's. */
struct known_host known_host_read(struct arena *arena, const char *file, const char *host,
                                  const char *port);
enum host_key_state known_host_check(const struct known_host *known, struct blob offered);
/* Host key algorithms for the handshake, those of known keys first. */
const char *known_host_algorithms(struct arena *arena, const struct known_host *known);

#endif
