/* SPDX-License-Identifier: MIT */
/* Which files a listing of the archive lacks, and in which run each gap arose. */
#ifndef ORDEAL_ORCHESTRATOR_PROFILE_WAL_GAPS_H
#define ORDEAL_ORCHESTRATOR_PROFILE_WAL_GAPS_H

#include "lib/pg/wal_segment.h"
#include "orchestrator/profile/archive_report.h"
#include "topologies/ha/members.h"

struct wal_position {
    uint32_t timeline;
    uint64_t lsn;
};

/* What one run has done to the WAL and to the archive, by its journal. */
struct run_trace {
    const char *name;               /* of its directory */
    struct wal_position begin, end; /* of the primary */
    bool damaging;                  /* a fault was meant to damage the archive */
    bool backed_up;
};

struct run_traces {
    size_t count;
    const struct run_trace *items;
};

/* False if the run has changed nothing, or its journal cannot be read. */
bool run_trace_read(struct arena *arena, const char *folder, struct run_trace *ret_trace);

struct listed_ranges {
    size_t count;
    const struct listed_range *items;
};

struct missing_file {
    char name[WAL_NAME_SIZE];
    struct wal_position at; /* of a segment, its start; of a history file, the fork */
    bool is_history;
    const char *filled_by; /* a node, or NULL */
};

struct missing_wal {
    uint64_t first_lsn;  /* where the oldest backup begins; UINT64_MAX: none needs any file */
    uint64_t newest_lsn; /* where the newest one begins */
    size_t count;
    struct missing_file *items; /* the segments in order, then the history files */
};

/*
 * What the cluster's backups need of the primary's history before `end_lsn`, and `listed` lacks.
 * `backups` are those of backup_list_describe().
 */
struct missing_wal missing_wal_find(struct arena *arena, const struct ha_member *primary,
                                    uint64_t end_lsn, struct values backups,
                                    struct listed_ranges listed);
/* How many files from that one on are one gap. */
size_t missing_wal_gap(const struct missing_wal *missing, const struct ha_member *primary,
                       size_t index);
/* The gap that begins with that file. */
struct wal_gap missing_wal_judge(const struct missing_wal *missing, const struct ha_member *primary,
                                 struct run_traces runs, size_t index);

#endif
