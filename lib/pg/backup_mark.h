/* SPDX-License-Identifier: MIT */
/*
 * How a base backup that Ordeal took is told from the cluster's own. The mark goes through the
 * environment, since a node's policy allows only the exact arguments that it lists.
 */
#ifndef ORDEAL_LIB_PG_BACKUP_MARK_H
#define ORDEAL_LIB_PG_BACKUP_MARK_H

#define BACKUP_MARK "taken-by-ordeal"
/* Each archiver ignores the other's variable. pgBackRest before 2.41 only warns of its own. */
#define BACKUP_MARK_VARIABLES                                                                      \
    "WALG_SENTINEL_USER_DATA={\"" BACKUP_MARK "\":true}",                                          \
        "PGBACKREST_ANNOTATION=" BACKUP_MARK "=yes"

#endif
