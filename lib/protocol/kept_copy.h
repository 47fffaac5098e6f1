/* SPDX-License-Identifier: MIT */
/* What agents, faults and the orchestrator all know of the copy that postgres.set-aside makes. */
#ifndef ORDEAL_LIB_PROTOCOL_KEPT_COPY_H
#define ORDEAL_LIB_PROTOCOL_KEPT_COPY_H

#include "lib/protocol/protocol.h"

/* Follows the path of the data directory, in which symbolic links are resolved. */
#define KEPT_COPY_SUFFIX ".ordeal-kept"
#define KEPT_COPY_DESCRIPTION "ordeal-kept.json"
/* Begins the name of a directory with files that an erase or a rewind has set aside. */
#define SET_ASIDE_PREFIX "ordeal-aside."
/* Begins the name of a directory, beside the data directory, with WAL that was not archived. */
#define UNARCHIVED_WAL_PREFIX "unarchived-wal-"

/*
 * While an erased member must not be rebuilt, its directory is empty, belongs to root and has this
 * mode, with which no other user can enter it.
 */
enum { BLOCKED_MODE = 01000 };
bool directory_is_blocked(const char *path);

/*
 * Is that directory a complete copy? It gets its PG_VERSION last, and loses it first. One that
 * cannot be read counts as complete, so that it is not deleted.
 */
bool kept_copy_is_at(const char *path);
/* "a copy of the data from before an erase is in PATH (96 MiB, 3 days old, from ... UTC)" */
const char *kept_copy_text(struct arena *arena, const struct server_copy *copy);

#endif
