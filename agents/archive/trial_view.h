/* SPDX-License-Identifier: MIT */
/* The files of a member as a restore will find them after an erase, while its server runs on. */
#ifndef ORDEAL_AGENTS_ARCHIVE_TRIAL_VIEW_H
#define ORDEAL_AGENTS_ARCHIVE_TRIAL_VIEW_H

#include "agents/postgres/copy/data_layout.h"
#include "agents/postgres/copy/wal_fetch.h"
#include "lib/schema/schema.h"

struct trial_view {
    struct data_layout layout;      /* of the running server */
    const char *copy;               /* a scratch directory with its annex, without symbolic links */
    struct texts erased;            /* volumes */
    const char *const *environment; /* of the running server, for its restore_command */
    struct fetch_command fetch;     /* for history files */
    int64_t reserve_bytes;          /* must stay free on the volume of the copy */
};

/* Only inside mount_namespace_enter(). */
enum status trial_view_mount(const struct trial_view *view, struct error *err);
/* After the fetch: points the copy's tablespace links at where their files really are. */
enum status trial_view_relink(const struct trial_view *view, struct error *err);

#endif
