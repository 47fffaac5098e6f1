/* SPDX-License-Identifier: MIT */
/*
 * Session settings for an archiver that ignores PGOPTIONS. WAL-G's driver, pgx, passes on the
 * `options` of a connection service, and takes all other parameters from where it did before.
 */
#ifndef ORDEAL_AGENTS_ARCHIVE_BACKUP_SERVICE_H
#define ORDEAL_AGENTS_ARCHIVE_BACKUP_SERVICE_H

#include "agents/core/session.h"
#include "lib/os/process.h"

struct backup_service {
    struct texts variables; /* that select it */
    struct process remover; /* of its file, once `lifeline` is closed */
    int lifeline;
};

/*
 * Does nothing for other archivers, or if the archiver may have a service of its own, which this
 * one would replace. Call backup_service_end() after a failure, too.
 */
enum status backup_service_begin(struct arena *arena, const struct session *session,
                                 struct backup_service *service, struct error *err);
void backup_service_end(struct backup_service *service);

#endif
