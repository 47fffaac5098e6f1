/* SPDX-License-Identifier: MIT */
/*
 * The agent: listens for the orchestrator, carries out typed requests, and nothing else.
 *
 * One poll loop. Inline methods run in it and return at once; jobs run in forked children. One
 * session at a time; its faults live at the guardian, which is this process's parent.
 */
#ifndef ORDEAL_AGENTS_SERVER_H
#define ORDEAL_AGENTS_SERVER_H

#include "agents/core/options.h"
#include "lib/base/error.h"

/* Runs until SIGTERM (STATUS_OK) or until it cannot go on. */
enum status agent_run(const struct agent_options *options, struct error *err);

#endif
