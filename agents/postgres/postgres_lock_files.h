/* SPDX-License-Identifier: MIT */
/* The lock files of a server that was killed: postmaster.pid, and one beside each Unix socket. */
#ifndef ORDEAL_AGENTS_POSTGRES_LOCK_FILES_H
#define ORDEAL_AGENTS_POSTGRES_LOCK_FILES_H

#include "agents/core/session.h"

/*
 * PostgreSQL replaces a stale lock file by itself, except in two cases. The file names a zombie:
 * this waits until that is reaped. Or it names no process, because the postmaster died between
 * creating and writing it: this removes it, or refuses (STATUS_REFUSED) if the server is alive.
 */
enum status postgres_lock_files_clear(const struct session *session, int64_t deadline_ns,
                                      struct error *err);

#endif
