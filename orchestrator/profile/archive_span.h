/* SPDX-License-Identifier: MIT */
/* The archive over all runs of a profile: its one base backup, and the check for WAL gaps. */
#ifndef ORDEAL_ORCHESTRATOR_PROFILE_ARCHIVE_SPAN_H
#define ORDEAL_ORCHESTRATOR_PROFILE_ARCHIVE_SPAN_H

#include "orchestrator/engine/engine.h"
#include "orchestrator/profile/wal_gaps.h"

struct archive_span {
    struct arena *arena;
    const char *folder; /* of the runs */
    struct run_traces runs;
    bool backed_up;   /* by one of them */
    bool failed_over; /* since the archive was last listed */
    struct archive_report report;
};

/* Adds a run that an earlier process has done, if it changed anything. */
void archive_span_recall(struct archive_span *span, const char *run_folder);

/*
 * These take the options of a run, and store the report. STATUS_ABORTED after a
 * signal; any other error is one of storing.
 */

/* After a run. */
enum status archive_span_add(struct archive_span *span, const struct engine_options *options,
                             const char *run_folder, struct error *err);
/*
 * Before the run of `options`: fills gaps after a failover, while pg_wal is not yet recycled, and
 * before a restore, which would otherwise fail for the gap of an earlier run.
 */
enum status archive_span_fill(struct archive_span *span, const struct engine_options *options,
                              struct error *err);
/* After the last run: waits for the archiver, fills what can be filled, and judges the rest. */
enum status archive_span_check(struct archive_span *span, const struct engine_options *options,
                               struct error *err);

#endif
