/* SPDX-License-Identifier: MIT */
/* The backup for `restore: { from: earlier }`: the newest one that Ordeal did not take. */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_CLUSTER_BACKUP_H
#define ORDEAL_ORCHESTRATOR_AUDIT_CLUSTER_BACKUP_H

#include "orchestrator/audit/facts.h"
#include "orchestrator/scenario/scenario.h"

#define CLUSTER_BACKUP_SUBSTITUTE "the newest backup is restored, even if Ordeal took it"

struct cluster_backup {
    const char *name; /* NULL: there is none that can be restored here */
    int64_t ended_s;  /* since 1970 */
    const char *text; /* its age and the WAL to replay, or why there is none */
    const char *hint; /* if there is none; may be NULL */
};

bool cluster_backup_is_wanted(const struct scenario *scenario);
/*
 * After the members, the servers and the scratch space were asked for. The runs beside
 * `run_directory`, which may be NULL, and those in the default directories tell of unmarked
 * backups.
 */
struct cluster_backup cluster_backup_find(struct facts *facts, const char *run_directory);

#endif
