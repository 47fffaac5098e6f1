/* SPDX-License-Identifier: MIT */
/*
 * What systemd does for the agent, on a host without it: a detached process that restarts the
 * guardian and bounds its log. It holds a lock on supervisor.pid in the state directory.
 */
#ifndef ORDEAL_AGENTS_SERVICE_SUPERVISOR_H
#define ORDEAL_AGENTS_SERVICE_SUPERVISOR_H

#include "lib/base/error.h"

#define SUPERVISOR_PID_FILE "supervisor.pid"

/*
 * Start the supervisor of `command`, which is ordeald with its options, and wait until the agent
 * listens. If it cannot, the error is the agent's own, and nothing is left running.
 */
enum status supervisor_launch(const char *state, char *const *command, struct error *err);
/* Stop it and wait. Fine if none runs; STATUS_FAILED if the guardian could not undo a fault. */
enum status supervisor_terminate(const char *state, struct error *err);

#endif
