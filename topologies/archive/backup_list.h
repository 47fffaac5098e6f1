/* SPDX-License-Identifier: MIT */
/* The base backups in an archiver's listing. */
#ifndef ORDEAL_TOPOLOGIES_ARCHIVE_BACKUP_LIST_H
#define ORDEAL_TOPOLOGIES_ARCHIVE_BACKUP_LIST_H

#include "topologies/archive/archiver.h"

/* `text` is the output of archiver->list. Appends to `backups` as archiver->read_list() does. */
enum status backup_list_read(const struct archiver *archiver, const char *text, json_t *backups,
                             struct error *err);
/* The repositories that the same output names, if any. */
struct archive_repositories
backup_list_repositories(struct arena *arena, const struct archiver *archiver, const char *text);
/*
 * Completes `backups` from their own metadata. An entry whose metadata could not be read gets the
 * reason as "problem".
 */
void backup_list_describe(const struct archive_use *use, const struct archiver_asker *asker,
                          json_t *backups);

#endif
