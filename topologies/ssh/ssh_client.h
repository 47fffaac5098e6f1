/* SPDX-License-Identifier: MIT */
/* The inside of struct ssh_client, for the files of this directory. */
#ifndef ORDEAL_TOPOLOGIES_SSH_CLIENT_H
#define ORDEAL_TOPOLOGIES_SSH_CLIENT_H

#include "topologies/ssh/memory_file.h"
#include "topologies/ssh/secret.h"
#include "topologies/ssh/ssh.h"

struct ssh_client {
    struct arena *arena;
    struct topology_ssh options;
    const char *helper;                    /* the path of ordeal-ssh; NULL if it does not run */
    const char *helper_problem;            /* why not */
    const char *user_config;               /* `config` or ~/.ssh/config; NULL if missing or empty */
    const struct memory_file *config_copy; /* of `config`, or NULL */
    const struct memory_file *config;      /* for ssh -F */
    const char *passphrases;               /* the path of their file */
    struct {
        enum { SUDO_UNASKED, SUDO_MISSING, SUDO_UNTRIED, SUDO_ACCEPTED, SUDO_REJECTED } state;
        char password[SECRET_SIZE];
    } sudo;
};

/* Fills user_config, config_copy and config. */
enum status openssh_configure(struct ssh_client *client, struct error *err);
/* The error for a system without ssh; `reason` says what needs it. */
enum status ssh_openssh_missing(const char *reason, struct error *err);
/* The key for whose missing passphrase the login failed, or NULL. */
const char *ssh_locked_key(struct arena *arena, struct ssh_stream *stream);

#endif
