/* SPDX-License-Identifier: MIT */
/*
 * A restart of PostgreSQL that a fault asks for (postgres.settings), beside an HA manager that may
 * fence the server at that very moment.
 *
 * Whoever restarts holds a lock from the stop to the end of the start. A fence kills until it has
 * that lock, and so has the last word. What was stopped for a restart is started by the next
 * attempt when this one dies in between, in the same boot and unless it was fenced: after a boot,
 * or a fence, whether the server may run is for the HA manager to say.
 */
#ifndef ORDEAL_AGENTS_POSTGRES_RESTART_H
#define ORDEAL_AGENTS_POSTGRES_RESTART_H

#include "agents/core/session.h"

/*
 * A server that runs is stopped and started again; one that is down is left alone, unless an
 * earlier restart owes its start. STATUS_CONFLICT while another restart or a fence is under way.
 */
enum status postgres_restart(const struct session *session, int64_t deadline_ns, struct error *err);
/*
 * For a fence: true when no restart is under way, and none begins or goes on until the descriptor
 * is closed; the start that one owed is owed no more. `lock` is -1 before the first call.
 */
bool postgres_restart_prevented(const struct session *session, int *lock);

#endif
