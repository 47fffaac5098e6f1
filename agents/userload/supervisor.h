/* SPDX-License-Identifier: MIT */
/*
 * The process that runs one user load: it starts the program, restarts it when it exits, and counts
 * and saves its output. It is PID 1 of a new PID namespace and dies with the agent, so the kernel
 * ends whatever the program has started.
 *
 * Each message on its socket is one packet. The agent sends the routed node's name with its NUL,
 * and shuts down its sending side to stop the load. The supervisor sends JSON objects: {"ready"}
 * once, {"status"} when the counters change, and {"error"} if it cannot go on.
 */
#ifndef ORDEAL_AGENTS_USERLOAD_SUPERVISOR_H
#define ORDEAL_AGENTS_USERLOAD_SUPERVISOR_H

#include "agents/core/method.h"
#include "agents/userload/spec.h"
#include "lib/os/process.h"

enum {
    SUPERVISOR_GRACE_MS = 2000, /* for a program that was asked to stop */
    SUPERVISOR_MESSAGE_MAX = 16 * 1024
};

/* With `check_only` it exits instead of starting the program. The caller owns the socket. */
enum status load_supervisor_start(const struct method_call *call, const struct user_load_spec *spec,
                                  bool check_only, struct process *ret_process, int *ret_socket,
                                  struct error *err);
/* The next message, or NULL if none is waiting. */
json_t *load_supervisor_receive(int socket);

#endif
