/* SPDX-License-Identifier: MIT */
/*
 * A pool that the load shares with the application.
 *
 * A pooler does not tell its size. It is full when logins wait, or are refused for want of room,
 * while open sessions go on committing. The agent reports that, and the orchestrator, which knows
 * whether a fault is the cause, orders load.yield. From then on no client keeps a connection.
 */
#ifndef ORDEAL_AGENTS_LOAD_POOL_H
#define ORDEAL_AGENTS_LOAD_POOL_H

#include "agents/load/client.h"

/* In a worker: publishes how long its logins have waited. */
void pool_note_waits(const struct worker *worker, int64_t now_ns);
void pool_note_refusal(const struct client *client, const char *sqlstate);
/* For how long a client leaves the pool after each transaction; 0: it stays. */
int64_t pool_pause_ms(const struct client *client);
/* In the agent, with each status; `writer` and `last_ack_ns` are those of the latest commit. */
bool pool_is_full(const struct load_plan *plan, struct load_shared *shared, uint64_t writer,
                  int64_t last_ack_ns);

#endif
