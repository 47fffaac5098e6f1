/* SPDX-License-Identifier: MIT */
/*
 * Shell scripts as root on other hosts. A host gets one SSH login and one sudo, however many
 * scripts it runs. The host needs only sshd, sudo (unless the user is root), sh and coreutils, and
 * nothing is written to its disks.
 */
#ifndef ORDEAL_TOPOLOGIES_REMOTE_H
#define ORDEAL_TOPOLOGIES_REMOTE_H

#include <stddef.h>
#include <stdint.h>

#include "topologies/ssh/ssh.h"

struct remote;

struct remote_login {
    const char *destination; /* "[USER@]HOST[:PORT]" */
    struct remote *remote;   /* filled, or NULL with `error` */
    struct error error;
};

/* Logs in to all at the same time. A sudo password is asked for once, when a host needs one. */
void remote_open_all(struct arena *arena, struct ssh_client *client, struct remote_login *logins,
                     size_t count);
void remote_close(struct remote *remote); /* NULL is allowed */

struct remote_command {
    struct remote *remote;
    /*
     * For `sh -eu`, in /, with LC_ALL=C, umask 022 and root's usual PATH; at most 128 KiB. A daemon
     * needs its own session, stdout and stderr. If the connection is lost during the input, the
     * script gets SIGTERM instead of the end of its input.
     */
    const char *script;
    const char *const *arguments; /* $1 and on; NULL-terminated, or NULL */
    const void *input;            /* stdin: any bytes, and the only way to pass a secret */
    size_t input_size;
    int64_t timeout_ms; /* without input taken or stdout written; 0: 60 s. Closes the remote. */

    /*
     * Filled. error.code is STATUS_OK for exit code 0, and STATUS_FAILED for another, with the last
     * line of stderr as the message; anything else means that the connection is lost.
     */
    struct error error;
    int exit_code;
    const char *output, *errors; /* in the arena, NUL-terminated, never NULL; at most 16 MiB */
    size_t output_size;
};

/* All at the same time; no two may have the same remote. */
void remote_run_all(struct arena *arena, struct remote_command *commands, size_t count);
/* One command; copies its error to `err`. */
enum status remote_run(struct arena *arena, struct remote_command *command, struct error *err);

#endif
