/* SPDX-License-Identifier: MIT */
/* The connection to a remote shell, for remote.c and remote_login.c. */
#ifndef ORDEAL_TOPOLOGIES_REMOTE_LINK_H
#define ORDEAL_TOPOLOGIES_REMOTE_LINK_H

#include <poll.h>

#include "topologies/ssh/remote.h"

enum { REMOTE_MARKER_SIZE = 40, REMOTE_OUTPUT_MAX = 16 * 1024 * 1024 };

struct remote {
    struct ssh_stream stream; /* its fd is -1 when the connection is lost */
    const char *destination;
    struct buffer received;
    struct buffer request; /* sent first */
    const char *input;     /* then this, which the caller owns */
    size_t input_left;
    struct buffer trailer;           /* and this last */
    char marker[REMOTE_MARKER_SIZE]; /* random; starts the lines that the shell writes for us */
    int64_t timeout_ms, deadline_ns; /* any progress moves the deadline */
};

/* Forgets what was received, and draws a new marker. */
void link_begin(struct remote *remote, int64_t timeout_ms);
/* Queues shell code as one line for `printf %b`. The words become its quoted arguments. */
void link_put_code(struct remote *remote, const char *code);
void link_put_word(struct remote *remote, const char *word);
void link_end_line(struct remote *remote);
/* Waits until one of the remotes can go on or its deadline passes. NULL entries are skipped. */
void link_wait(struct remote *const *remotes, size_t count);
/*
 * Sends and receives what it can without blocking. STATUS_UNREACHABLE: the stream is closed;
 * STATUS_TIMEOUT; STATUS_PROTOCOL: too much was received.
 */
enum status link_transfer(struct remote *remote);
/* The last line of a text that is not blank, without control characters; "" if there is none. */
const char *link_last_line(struct arena *arena, const char *text, size_t length);

#endif
