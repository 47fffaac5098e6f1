/* SPDX-License-Identifier: MIT */
/* The data directory of a stopped server as files, and what makes it a standby. */
#ifndef ORDEAL_AGENTS_POSTGRES_FILES_H
#define ORDEAL_AGENTS_POSTGRES_FILES_H

#include "agents/core/session.h"
#include "lib/base/arena.h"

/*
 * Whoever copies into the data folder or starts its server has it alone until `ret_fd` is closed: a
 * copy that was asked for by an orchestrator that died may still go on. -1 where there is no folder
 * yet. STATUS_TIMEOUT; the caller closes it then, too.
 */
enum status postgres_files_lock(const struct session *session, int64_t deadline_ns, int *ret_fd,
                                struct error *err);
/* standby.signal, and the source in postgresql.auto.conf; no replication slots of its own. */
enum status postgres_files_make_standby(struct arena *arena, const struct session *session,
                                        const char *conninfo, int64_t deadline_ns,
                                        struct error *err);
/* This file exists while the data directory holds only a part of a restore or a rebuild. */
const char *postgres_files_marker(struct arena *arena, const struct session *session);
bool postgres_half_restored(const struct session *session);
/* Its erase must first save the WAL, and may have to make room for the rebuild. */
bool postgres_is_blocked(const struct session *session);
/* The folders in which the data folder lies: a volume that was erased has none of them. */
enum status postgres_files_parents(struct arena *arena, const struct session *session,
                                   struct error *err);
/* The same for any directory that is to hold one of the server's. */
enum status postgres_files_create_all(struct arena *arena, const struct session *session,
                                      const char *parent, struct error *err);
/* A folder of the data folder's owner, 0700; fine when it is there. */
enum status postgres_files_create(const struct session *session, const char *path,
                                  struct error *err);
/* Remove what is in a folder, as the data folder's owner; fine when it is not there. */
enum status postgres_files_empty(const struct session *session, const char *path,
                                 int64_t deadline_ns, struct error *err);
/* The folder, too. */
enum status postgres_files_remove(const struct session *session, const char *path,
                                  int64_t deadline_ns, struct error *err);

#endif
