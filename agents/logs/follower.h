/* SPDX-License-Identifier: MIT */
/* Copies a log inside the data directory to the spool before a rewind or rebuild replaces it. */
#ifndef ORDEAL_AGENTS_LOGS_FOLLOWER_H
#define ORDEAL_AGENTS_LOGS_FOLLOWER_H

#include "agents/core/agent.h"
#include "agents/logs/excerpt.h"

/* In the agent: starts a child that waits for the mark, and exits if the log is elsewhere. */
void log_follower_start(struct agent *agent);
/* The same if the run has a mark already, as after a reboot. */
void log_follower_resume(struct agent *agent);
void log_follower_stop(void);

/* The data directory if files of the mark are inside it, else NULL. */
const char *log_follower_data(struct arena *arena, const struct session *session,
                              const json_t *mark);
/* Adds what was copied, which ends at the positions of that mark. */
void log_follower_read(const struct session *session, const json_t *mark, struct excerpt *excerpt);

#endif
