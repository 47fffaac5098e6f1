/* SPDX-License-Identifier: MIT */
/* What a run does about the cluster's archive, and remembers of it between its phases. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_ARCHIVE_H
#define ORDEAL_ORCHESTRATOR_ENGINE_ARCHIVE_H

#include "lib/pg/pg.h"
#include "lib/pg/wal_segment.h"
#include "orchestrator/engine/engine.h"
#include "topologies/ha/ha.h"

struct engine;

struct archive_traffic {
    const char *asked;           /* the primary, while a request to it is open */
    char waiting[WAL_NAME_SIZE]; /* its oldest segment that is not archived */
    int64_t stalls_ns;           /* from then on, that one has waited too long */
    int64_t next_switch_ns;      /* 0: Ordeal has switched no segment for a fault */
};

struct engine_archive {
    struct archive_traffic traffic;
    char first[WAL_NAME_SIZE]; /* segment from which the wanted backups need all; "": none */
    /* Where a primary stood, and its clock, when it was first seen after the last fault began. */
    size_t faults; /* that had begun by then */
    uint64_t lsn;
    char time[40]; /* "": none was seen */
    uint32_t timeline;
    char backup[128];            /* the one to restore; "": the latest */
    char oldest[128];            /* of those from before the run that are wanted; "": none is */
    struct shared_backup shared; /* that this run took, or got from the one before it */
    uint64_t stalled_lsn; /* of the segment at which a wait for the archiver gave up; 0: none */
    uint64_t late_lsn;    /* from where the restore waited for WAL; 0: it did not */
    int64_t late_ms;
    struct opt_int spare_mib; /* of the scratch space, after what a restore needs */
};

/*
 * Before the load: a base backup, for scenarios whose checks need one. Without it they could say
 * nothing, and what a fault erases might be gone for good.
 */
MUST_CHECK enum status archive_begin(struct engine *engine, struct error *err);
/* A look at the members that began when so many faults had bitten. */
void archive_look(struct engine *engine, const struct ha_state *state, size_t faults);
/* After the recovery: restored and looked at. */
void archive_collect(struct engine *engine, const struct ha_member *primary);
/* After the verdict: leaves the base backup to the next run, if this one found no gap after it. */
void archive_share_backup(const struct engine *engine, bool passed);

#endif
