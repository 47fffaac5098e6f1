/* SPDX-License-Identifier: MIT */
/*
 * Shows that a fetch brings back every file of a base backup. One function runs before the fetch,
 * and one after it, before recovery can recreate a file. Both give STATUS_FAILED, with the backup,
 * a file and its relation, if something is missing.
 */
#ifndef ORDEAL_AGENTS_POSTGRES_COPY_BACKUP_FILES_H
#define ORDEAL_AGENTS_POSTGRES_COPY_BACKUP_FILES_H

#include "agents/core/session.h"
#include "lib/schema/schema.h"

struct backup_files {
    /* Set by the caller: */
    struct arena *arena;
    const struct session *session;
    int64_t deadline_ns;

    const char **argv;      /* to fetch with, so that a newer backup cannot come in between */
    const char *name;       /* of the backup */
    const char *directory;  /* into which it is fetched */
    struct texts unchecked; /* sentences; `items` is never NULL */
    const char *list;       /* the text of WAL-G's list of files, or NULL */
    const char *unread;     /* why the storage did not answer, or NULL */
};

/* `argv` is the command that fetches the backup. */
enum status backup_files_check_stored(struct backup_files *files, const char *const *argv,
                                      struct error *err);
enum status backup_files_check_fetched(const struct backup_files *files, struct error *err);

#endif
