/* SPDX-License-Identifier: MIT */
/*
 * Every node's PostgreSQL, HA manager and kernel log lines for the run, into logs/ of the run
 * directory. A log that cannot be had is journaled as logs.missing and never changes the verdict.
 */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_LOGS_H
#define ORDEAL_ORCHESTRATOR_ENGINE_LOGS_H

struct engine;

void logs_begin(struct engine *engine);
void logs_fetch(struct engine *engine);
/* Appends the output of programs that failed on that node to logs/NODE-programs.log. */
void logs_keep_output(struct engine *engine, const char *node, const char *text);
/* From now on the same for the orchestrator's own programs, in logs/programs.log. */
void logs_keep_own_output(struct engine *engine);

#endif
