/* SPDX-License-Identifier: MIT */
/*
 * Session settings for an archiver that ignores PGOPTIONS. WAL-G's driver, pgx, passes on the
 * `options` of a connection service, and takes all other parameters from where it did before.
 */
#ifndef ORDEAL_AGENTS_ARCHIVE_BACKUP_SERVICE_H
#define ORDEAL_AGENTS_ARCHIVE_BACKUP_SERVICE_H

#include "agents/core/session.h"

/*
 * Programs that the caller starts until backup_service_end() use the service. Does nothing for
 * other archivers, or if the archiver may have a service of its own, which this one would replace.
 */
MUST_CHECK enum status backup_service_begin(const struct session *session, struct error *err);
void backup_service_end(const struct session *session);

#endif
