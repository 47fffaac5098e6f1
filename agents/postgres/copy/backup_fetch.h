/* SPDX-License-Identifier: MIT */
/* Runs an archiver that fetches a base backup, and reports its first error while it still runs. */
#ifndef ORDEAL_AGENTS_POSTGRES_COPY_BACKUP_FETCH_H
#define ORDEAL_AGENTS_POSTGRES_COPY_BACKUP_FETCH_H

#include "agents/core/session.h"

enum fetch_retries {
    FETCH_ALL_RETRIES, /* the cluster depends on this backup */
    FETCH_ONE_RETRY    /* STATUS_TIMEOUT when a retry ends in the same error */
};

enum status backup_fetch(const struct session *session, const char *const *argv,
                         enum fetch_retries retries, int64_t deadline_ns, struct error *err);

#endif
