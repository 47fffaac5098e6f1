/* SPDX-License-Identifier: MIT */
/* Compares a backup's files_metadata.json, whose text is `list`, with what exists. */
#ifndef ORDEAL_AGENTS_POSTGRES_COPY_WAL_G_LIST_H
#define ORDEAL_AGENTS_POSTGRES_COPY_WAL_G_LIST_H

#include "lib/base/arena.h"

/* It is not cut off, and names a file. */
bool wal_g_list_is_usable(const char *list);
/* False for a backup that was taken over a replication connection. */
bool wal_g_list_has_parts(const char *list);
/* These two describe what is missing, or return NULL. `listing`: `st ls` of tar_partitions. */
const char *wal_g_list_lost_parts(struct arena *arena, const char *list, const char *listing);
const char *wal_g_list_lost_files(struct arena *arena, const char *list, const char *directory);

#endif
