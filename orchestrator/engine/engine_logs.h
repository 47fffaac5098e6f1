/* SPDX-License-Identifier: MIT */
/*
 * Every node's PostgreSQL, Patroni and kernel log lines for the run, into logs/ of the run
 * directory. A log that cannot be had is journaled as logs.missing and never changes the verdict.
 */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_LOGS_H
#define ORDEAL_ORCHESTRATOR_ENGINE_LOGS_H

struct engine;

void logs_begin(struct engine *engine);
void logs_fetch(struct engine *engine);

#endif
