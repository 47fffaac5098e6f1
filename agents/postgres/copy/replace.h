/* SPDX-License-Identifier: MIT */
/*
 * Replaces the data of a stopped server with a copy.
 *
 * The copy is made in a staging directory inside the data directory, the WAL directory and each
 * tablespace, and moved up when it is complete. So none of them is renamed or has to be empty: it
 * may be a mount point or the target of a link, and hold lost+found or the files of others.
 */
#ifndef ORDEAL_AGENTS_POSTGRES_COPY_REPLACE_H
#define ORDEAL_AGENTS_POSTGRES_COPY_REPLACE_H

#include "agents/postgres/copy/data_layout.h"
#include "lib/schema/schema.h"

struct replacement {
    const struct data_layout *layout;
    /* Of the source, or NULL: {data_bytes, wal_bytes, tablespaces: {OID: {location, bytes}}} */
    const json_t *source;
    bool from_archive; /* the archiver writes tablespaces straight to their locations */
    bool keep_wal;     /* the WAL that is left may be the last copy of some commits */
    bool keep_old;     /* refuse rather than delete anything before the copy is complete */
    enum status (*copy)(void *argument, struct error *err);
    void *argument;
};

/* Where `copy` writes. The last two are NULL where the data directory's staging serves. */
const char *replace_staging(const struct data_layout *layout);
const char *replace_wal_staging(const struct data_layout *layout);
const char *replace_tablespace_staging(const struct data_layout *layout, const char *oid);
/* The archiver's argument list, with the staging directory in place of the data directory. */
const char *const *replace_fetch_argv(const struct data_layout *layout, struct texts words);

/*
 * The old data stay until the copy is complete, if both fit. STATUS_REFUSED, with nothing deleted,
 * if the copy alone does not. From the first deletion until replace_finish(), the member counts as
 * having no data.
 */
enum status replace_data(const struct replacement *replacement, struct error *err);
/* Only the deletion of the old data; a later replace_data() brings the member back. */
enum status replace_give_up(const struct data_layout *layout, struct error *err);
enum status replace_finish(const struct session *session, struct error *err);

#endif
