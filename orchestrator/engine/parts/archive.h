/* SPDX-License-Identifier: MIT */
/* The state of the archive's part, and what its files share. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_PARTS_ARCHIVE_H
#define ORDEAL_ORCHESTRATOR_ENGINE_PARTS_ARCHIVE_H

#include "lib/pg/pg.h"
#include "lib/pg/wal_segment.h"
#include "orchestrator/audit/cluster_backup.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/record/events.h"
#include "topologies/archive/archiver.h"

enum { ARCHIVE_ANSWER_MS = 5000 /* beside what the agent itself is given */ };
/* Archivers retry a failed request for minutes, without any sign of progress. */
enum { ARCHIVE_STALL_MS = 10 * 60000 };

struct archive_traffic {
    const char *asked;           /* the primary, while a request to it is open */
    char waiting[WAL_NAME_SIZE]; /* its oldest segment that is not archived */
    int64_t stalls_ns;           /* from then on, that one has waited too long */
    int64_t next_switch_ns;      /* 0: Ordeal has switched no segment for a fault */
};

struct archive_run {
    struct archive_traffic traffic;
    char first[WAL_NAME_SIZE]; /* segment from which the wanted backups need all; "": none */
    /* Where a primary stood, and its clock, when it was first seen after the last fault began. */
    size_t faults; /* that had begun by then */
    uint64_t lsn;
    char time[40]; /* "": none was seen */
    uint32_t timeline;
    char backup[128];              /* the one to restore; "": the latest */
    char oldest[128];              /* of those from before the run that are wanted; "": none is */
    struct cluster_backup earlier; /* for `from: earlier`: only its name and time */
    uint64_t stalled_lsn;     /* of the segment at which a wait for the archiver gave up; 0: none */
    const char *stalled_node; /* whose archiver that was; NULL once it has caught up */
    char stalled[WAL_NAME_SIZE];
    bool was_failing;  /* the archiver, at the preflight */
    uint64_t late_lsn; /* from where the restore waited for WAL; 0: it did not */
    int64_t late_ms;
    uint64_t load_lsn;       /* of the primary before the load; 0: unknown */
    uint64_t unfinished_lsn; /* of the segment that was switched for the restore; 0: none */
    const struct topology_node *trial_node; /* was asked for a trial restore; or NULL */
    struct opt_int spare_mib;               /* of the scratch space, after what a restore needs */
};

struct archive_run *archive_of(const struct engine *engine);
/* Refuses another cluster's archive, or a restore without room; says what the checks will cost. */
void archive_check(struct engine *engine, struct facts *facts);
/* May a step erase the last copy, so that the run relies on the archive? */
bool archive_needs_trial(const struct engine *engine);
/* After the preflight: would the run take a base backup? */
bool archive_takes_backup(const struct engine *engine);
/* Then it sets ha.restorer, or method.restore_failure. Fails only on an abort. */
enum status archive_try_restore(struct engine *engine, struct error *err);
void archive_resume_trial(struct engine *engine, const struct record *record);
void archive_end_trial(struct engine *engine);
/* These two take each survey of the method. `faults` had been injected when it began. */
void archive_note_target(struct engine *engine, const struct ha_state *state, size_t faults);
void archive_traffic_poll(struct engine *engine, const struct ha_state *state);

/* The node that reads the repository: one of its own, or one that takes no part in the database. */
const struct topology_node *archive_reader(const struct engine *engine);
uint64_t archive_segment_bytes(const struct ha_member *primary);
/* The segment in which the primary has that position. */
void archive_name_at(const struct ha_member *primary, uint64_t lsn, char name[WAL_NAME_SIZE]);
/* Whose copy of a segment that ends there counts: the newest timeline that had begun before. */
uint32_t archive_timeline_at(const struct ha_member *primary, uint64_t end_lsn);
/* Where the archived WAL ends. The primary was at `lsn` before it reported that backlog. */
uint64_t archive_archived_lsn(uint64_t lsn, uint64_t segment_bytes,
                              const struct archive_backlog_reply *backlog);
/* What the archiver on that node prints when it is called so. Takes `argv`. */
enum status archive_ask(struct engine *engine, struct arena *arena, const char *node, json_t *argv,
                        int64_t timeout_ms, const char **ret_text, struct error *err);
/* The same with the limits of engine_job_limits(). */
enum status archive_query(struct engine *engine, struct arena *arena, const char *node,
                          json_t *argv, int64_t stall_ms, int64_t user_limit_ms,
                          const char **ret_text, struct error *err);
/* A job that was killed at its deadline, or whose node was too slow, has left its folder there. */
bool archive_clean(struct engine *engine, const char *node, const char *folder);
/* Shows what is waited for, and for how long at most; 0: while it makes progress. */
void archive_announce(struct engine *engine, const char *what, const char *node, int64_t within_ms);
/* Journals the node with the members of `result`, which it takes, or else with the error. */
void archive_journal(struct engine *engine, enum event_kind event, const char *node,
                     enum status status, json_t *result, const struct error *error);
/* How many segments through `last` are not archived after a wait of up to `wait_ms`. */
enum status archive_backlog_after(struct engine *engine, const struct ha_member *primary,
                                  const char *last, int64_t wait_ms, int64_t *ret_count);
struct archive_wait {
    int64_t ms;
    int64_t patience_ns;   /* until then, a segment that has not come is not yet missing */
    int64_t late_segments; /* left when archive.restore-within ended a wait that advanced */
    bool complete;
};
/*
 * Waits until the primary has archived all segments through `last`, or its archiver stands still.
 * A file may exist before it is complete: only the server knows when its archiver is done.
 */
struct archive_wait archive_await(struct engine *engine, const struct ha_member *primary,
                                  const char *last);
/* Ends the current segment, and names the last complete one. False: the server did not switch. */
bool archive_switch_segment(struct engine *engine, const struct ha_member *primary,
                            char last[WAL_NAME_SIZE]);
/* Before a restore to the end: waits for a backlog of complete segments, and remembers it. */
void archive_await_backlog(struct engine *engine, const struct ha_member *primary);
/*
 * Ends the primary's segment, and looks for it where the restoring node reads the archive.
 * STATUS_FAILED: it is not there. Any other error decides nothing.
 */
enum status archive_try_segment(struct engine *engine, const struct ha_member *primary,
                                struct error *err);
/* Events archive and verify: what is in the repository, and what its archiver says of it. */
void archive_read(struct engine *engine, const struct archiver *archiver,
                  const struct ha_member *primary);

/* ---- archiver.c ---- */

void archiver_check_topology(struct engine *engine);
void archiver_journal_setup(struct engine *engine, const struct facts *facts);
/* A base backup would wait for an archiver that stands still, for as long as it is allowed to. */
enum status archiver_require_progress(struct engine *engine, const struct ha_member *primary,
                                      struct error *err);
void archiver_try(struct engine *engine, const struct ha_member *primary);

#endif
