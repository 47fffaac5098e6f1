/* SPDX-License-Identifier: MIT */
/*
 * pg_rewind needs a server that was shut down cleanly. Its own crash recovery fails on a standby,
 * cannot be told of a configuration outside the data directory before PostgreSQL 15, and may
 * recycle WAL that the rewind needs.
 */
#ifndef ORDEAL_AGENTS_POSTGRES_COPY_CLEAN_SHUTDOWN_H
#define ORDEAL_AGENTS_POSTGRES_COPY_CLEAN_SHUTDOWN_H

#include "agents/core/session.h"

/* Finishes the recovery of a server that was killed. No client can reach it over the network. */
enum status clean_shutdown(const struct session *session, int64_t stall_ms, int64_t deadline_ns,
                           struct error *err);

#endif
