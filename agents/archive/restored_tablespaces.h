/* SPDX-License-Identifier: MIT */
/*
 * Keeps a restored server away from the original locations of its tablespaces, which may hold live
 * data. It could learn of them from the links in pg_tblspc, from tablespace_map, and from the WAL.
 */
#ifndef ORDEAL_AGENTS_ARCHIVE_RESTORED_TABLESPACES_H
#define ORDEAL_AGENTS_ARCHIVE_RESTORED_TABLESPACES_H

#include "agents/core/session.h"
#include "lib/os/process.h"

/*
 * After a fetch: makes each tablespace a link into the scratch directories, and removes
 * tablespace_map. STATUS_UNSUPPORTED if the archiver has linked one to another place.
 */
enum status restored_tablespaces_relocate(const struct session *restored, struct error *err);
/* For the server: with it, the replay of CREATE TABLESPACE fails before it has changed anything. */
const struct sock_fprog *restored_tablespaces_filter(void);

#endif
