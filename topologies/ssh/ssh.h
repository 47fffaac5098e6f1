/* SPDX-License-Identifier: MIT */
/*
 * One command on another host, over SSH, as a byte stream. A child process carries it: ordeal-ssh,
 * which uses libssh2, or the system's ssh for what libssh2 cannot do. Host keys are always checked.
 */
#ifndef ORDEAL_TOPOLOGIES_SSH_H
#define ORDEAL_TOPOLOGIES_SSH_H

#include "lib/base/arena.h"
#include "lib/base/error.h"
#include "lib/os/process.h"
#include "topologies/topology.h"

/* The options, and the passphrase and sudo password once they have been asked for. */
struct ssh_client;

/*
 * Checks the options and asks for the key's passphrase if one is needed, so that ssh_start() never
 * prompts. Failing to get one is reported by the logins that need it.
 */
enum status ssh_client_new(struct arena *arena, const struct topology_ssh *options,
                           struct ssh_client **ret_client, struct error *err);

enum { SSH_DESTINATION_SIZE = 512 };

struct ssh_stream {
    int fd;        /* non-blocking stream socket: the command's stdin and stdout */
    int errors_fd; /* for ssh_failure(); a file in memory, which needs no polling */
    struct process process;
    struct ssh_client *client;
    size_t passphrase_count; /* that were known at the start */
    char destination[SSH_DESTINATION_SIZE];
    bool rejected; /* set by ssh_failure(): a host refused the TCP connection */
};

/*
 * Starts the login to "[USER@]HOST[:PORT]" and returns at once. The user's login shell runs
 * `command`; its startup files may write to the stream first. A failed login closes the stream.
 */
enum status ssh_start(struct ssh_client *client, const char *destination, const char *command,
                      struct ssh_stream *ret_stream, struct error *err);
/* Why the stream was closed, with a hint: an unknown host key, a refused login, no route. */
stored_status ssh_failure(struct ssh_stream *stream, struct error *err);
/*
 * If the stream was closed for want of a passphrase that ssh_client_new() could not foresee, asks
 * for it on the terminal. True if the login is worth starting again.
 */
bool ssh_ask_passphrase(struct ssh_stream *stream);
/* Ends the child and closes the descriptors that are not -1. */
void ssh_close(struct ssh_stream *stream);

#endif
