/* SPDX-License-Identifier: MIT */
/*
 * pg_rewind and pg_basebackup bring the source's configuration along. A node's own files and links
 * are kept in a directory beside the data directory before the copy and put back after it. That
 * directory stays until then, so that a second attempt after a failure still has them.
 */
#ifndef ORDEAL_AGENTS_POSTGRES_COPY_OWN_FILES_H
#define ORDEAL_AGENTS_POSTGRES_COPY_OWN_FILES_H

#include "agents/postgres/copy/data_layout.h"

/* For a data directory that may be erased: copies them to the spool, where no request reads them.
 */
enum status own_files_save(const struct data_layout *layout, struct error *err);
/* From the data directory, or else as they were saved. What an earlier attempt kept wins. */
enum status own_files_keep(const struct data_layout *layout, struct error *err);
/* pg_rewind fails on links and read-only files: puts plain, writable ones in their place. */
enum status own_files_make_plain(const struct data_layout *layout, struct error *err);
/* Also removes the kept copies, and the *.conf files that only the source has. */
enum status own_files_restore(const struct data_layout *layout, struct error *err);

#endif
