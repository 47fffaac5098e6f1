/* SPDX-License-Identifier: MIT */
/*
 * A directory into which an archiver fetches during one job. Archivers leave processes behind that
 * go on writing there, such as WAL-G's prefetch and pgBackRest's asynchronous archive-get, so these
 * are killed before the directory is removed.
 */
#ifndef ORDEAL_AGENTS_ARCHIVE_SCRATCH_H
#define ORDEAL_AGENTS_ARCHIVE_SCRATCH_H

#include "agents/core/session.h"
#include "lib/base/arena.h"

/* A second directory beside it, for tablespaces, which is removed with it. */
const char *scratch_annex(struct arena *arena, const char *path);
/* Creates it empty. Every program that the caller starts from now on belongs to it. */
enum status scratch_create(const struct session *session, const char *path, int64_t deadline_ns,
                           struct error *err);
/* Kills those programs and their descendants, also of an earlier job. */
void scratch_kill_programs(const char *path, int64_t deadline_ns);
/* Kills them, and removes it. */
enum status scratch_remove(const struct session *session, const char *path, int64_t deadline_ns,
                           struct error *err);

#endif
