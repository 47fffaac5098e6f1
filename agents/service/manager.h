/* SPDX-License-Identifier: MIT */
/* The service manager that runs the agent: systemd, or the supervisor. */
#ifndef ORDEAL_AGENTS_SERVICE_MANAGER_H
#define ORDEAL_AGENTS_SERVICE_MANAGER_H

#include "lib/base/arena.h"
#include "lib/os/process.h"

/* How the status of an agent that has started begins. orchestrator/deploy/service.sh reads it. */
#define MANAGER_LISTENING "listening"
/* What precedes the status in a notification. */
#define MANAGER_READY "READY=1\nSTATUS="

/*
 * sd_notify(3), once: open faults are undone, so PostgreSQL may start. An agent that could not
 * start says so too, with its error as the status, or it would delay PostgreSQL at every boot.
 */
void manager_notify(const char *status);
/* PostgreSQL knows the protocol too, and would speak for the agent if it inherited the socket. */
void manager_forget(void);

/*
 * systemd kills all processes of a unit when it stops. If the agent is in one, change `spec` so
 * that the command runs in a scope unit of its own. A spec that names a cgroup stays as it is.
 */
void manager_leave_unit(struct arena *arena, const char *description, struct process_spec *spec);

#endif
