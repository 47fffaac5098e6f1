/* SPDX-License-Identifier: MIT */
/* The user's keys, in ssh-agent and in files, and logging in with them. */
#ifndef ORDEAL_TOPOLOGIES_SSH_IDENTITIES_H
#define ORDEAL_TOPOLOGIES_SSH_IDENTITIES_H

#include <libssh2.h>

#include "topologies/ssh/client/key_blob.h"

struct identity {
    struct libssh2_agent_publickey *in_agent; /* NULL: a file */
    const char *path, *text;
    struct blob public_key; /* empty if the file does not show it */
    bool encrypted, supported;
    struct identity *next;
};

struct identities {
    struct arena *arena;
    LIBSSH2_SESSION *session;
    LIBSSH2_AGENT *agent;
    struct identity *first;  /* the agent's, then the files that it does not hold */
    const char *unsupported; /* a key that only ssh can use, described; or NULL */
};

/* Only `key` or, if that is NULL, all of the agent's keys and the default files. */
struct identities identities_find(struct arena *arena, LIBSSH2_SESSION *session, const char *key);
/* The path of the only key if it is encrypted, else NULL. */
const char *identities_locked_key(const struct identities *identities);
/* Tries the supported keys in turn. May set `unsupported`. */
bool identities_log_in(struct identities *identities, const char *user);

#endif
