/* SPDX-License-Identifier: MIT */
/* The base backups in an archiver's listing. */
#ifndef ORDEAL_TOPOLOGIES_ARCHIVE_BACKUP_LIST_H
#define ORDEAL_TOPOLOGIES_ARCHIVE_BACKUP_LIST_H

#include "topologies/archive/archiver.h"

/* `text` is the output of archiver->list. Appends to `backups` as archiver->read_list() does. */
MUST_CHECK enum status backup_list_read(const struct archiver *archiver, const char *text,
                                        json_t *backups, struct error *err);

#endif
