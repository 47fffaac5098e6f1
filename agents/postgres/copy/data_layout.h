/* SPDX-License-Identifier: MIT */
/*
 * Where a member keeps its data: the data directory, the WAL, tablespaces and other links. The
 * preflight records this in the run's spool, because the links are lost with the data directory.
 */
#ifndef ORDEAL_AGENTS_POSTGRES_COPY_DATA_LAYOUT_H
#define ORDEAL_AGENTS_POSTGRES_COPY_DATA_LAYOUT_H

#include "agents/core/session.h"
#include "lib/pg/pg_entries.h"

/* Begins the name of a directory that receives a copy. */
#define STAGING_NAME "ordeal-new"

/* Names are relative to the data directory. The arena owns everything. */
struct data_layout {
    struct arena *arena;
    const struct session *session;
    const char *data, *wal; /* without symbolic links */
    json_t *links;          /* name: {text, directory}; without those in pg_tblspc */
    json_t *tablespaces;    /* OID: location */
    json_t *files;          /* name: true, for the node's own configuration and certificates */
    json_t *mounts;         /* mount point: true, for those that held data at the preflight */
    json_t *obstacles;      /* sentences: why pg_basebackup cannot copy this member */
    json_t *outside;        /* after a survey: what an erased data volume would leave behind */
    const char *shared;     /* something that pg_rewind would delete and is not the server's */
};

/* What is on disk, completed by what was recorded. */
enum status data_layout_read(struct arena *arena, const struct session *session,
                             struct data_layout *ret_layout, struct error *err);
enum status data_layout_record(const struct data_layout *layout, struct error *err);
/* The spool has a record, and the member has no data: `ordeal recover RUN` will need it. */
bool data_layout_is_needed(const struct session *session);
/* Reads and records it anew. `named`: the files that the server's settings name. */
enum status data_layout_survey(struct arena *arena, const struct session *session,
                               const json_t *named, struct data_layout *ret_layout,
                               struct error *err);
/* Refuses while a volume is not mounted. Creates the directories that an erased volume lacks. */
enum status data_layout_prepare(const struct data_layout *layout, struct error *err);
/* As the owner. */
enum status data_layout_relink(const struct data_layout *layout, struct error *err);

/* Is this entry of a tablespace's location the server's? */
bool data_layout_owns_in_tablespace(const struct data_layout *layout, const char *name);
/* Does the WAL directory or a tablespace lie at or below that path? */
bool data_layout_leads_to_data(const struct data_layout *layout, const char *path);

#endif
