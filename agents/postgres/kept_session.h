/* SPDX-License-Identifier: MIT */
/*
 * The session that postgres.state keeps on a slow server, where a login for each poll would use up
 * the CPU. A child of the agent holds it, and jobs ask that child through a socket in the spool.
 * A server that answers quickly gets none: only a new login shows that it accepts connections.
 */
#ifndef ORDEAL_AGENTS_POSTGRES_KEPT_SESSION_H
#define ORDEAL_AGENTS_POSTGRES_KEPT_SESSION_H

#include "agents/core/session.h"

/* In a job: the server was slow, so the next kept_session_start() takes effect. */
void kept_session_request(const struct session *session);
/* In the agent: starts the child if it was requested and is not running. Never blocks. */
void kept_session_start(const struct session *session, const char *query);
void kept_session_stop(void);
/* In a job: the result of the query, run after this call. STATUS_NOT_FOUND: there is no session. */
enum status kept_session_ask(const struct session *session, int64_t deadline_ns,
                             json_t **ret_answer, struct error *err);

#endif
