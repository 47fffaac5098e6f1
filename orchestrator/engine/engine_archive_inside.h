/* SPDX-License-Identifier: MIT */
/* What the files of orchestrator/engine/engine_archive.h share, and nobody else. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_ARCHIVE_INSIDE_H
#define ORDEAL_ORCHESTRATOR_ENGINE_ARCHIVE_INSIDE_H

#include "orchestrator/engine/engine_archive.h"
#include "orchestrator/record/events.h"
#include "topologies/archive/archiver.h"

enum { ARCHIVE_ANSWER_MS = 5000 /* beside what the agent itself is given */ };
/* Archivers retry a failed request for minutes, without any sign of progress. */
enum { ARCHIVE_STALL_MS = 10 * 60000 };

/* Who reads the repository: a node of its own, or one that takes no part in the database. */
const struct topology_node *archive_reader(const struct engine *engine);
/* restore-within, or its default for the size of the data. */
int64_t archive_restore_ms(const struct engine *engine);
uint64_t archive_segment_bytes(const struct ha_member *primary);
/* The segment in which the primary has that position. */
void archive_name_at(const struct ha_member *primary, uint64_t lsn, char name[WAL_NAME_SIZE]);
/* What the archiver on that node prints when it is called so. Takes `argv`. */
MUST_CHECK enum status archive_ask(struct engine *engine, struct arena *arena, const char *node,
                                   json_t *argv, int64_t timeout_ms, const char **ret_text,
                                   struct error *err);
/* The same with the limits of engine_limit_job(). */
MUST_CHECK enum status archive_query(struct engine *engine, struct arena *arena, const char *node,
                                     json_t *argv, int64_t stall_ms, int64_t user_limit_ms,
                                     const char **ret_text, struct error *err);
/* A job that was killed at its deadline, or whose node was too slow, has left its folder there. */
void archive_clean(struct engine *engine, const char *node, const char *folder);
/* Shows what is waited for, and for how long at most; 0: while it makes progress. */
void archive_announce(struct engine *engine, const char *what, const char *node, int64_t within_ms);
/* The reply with which a restore succeeded must have all that was asked for. */
MUST_CHECK enum status archive_check_restored(const struct archive_restore_reply *reply,
                                              bool examined, bool slowed, struct error *err);
/* An event with what came of something on a node. Takes the result. */
void archive_journal(struct engine *engine, enum event_kind event, const char *node,
                     enum status status, json_t *result, const struct error *error);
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
/* Events archive and verify: what is in the repository, and what its archiver says of it. */
void archive_read(struct engine *engine, const struct archiver *archiver,
                  const struct ha_member *primary);

#endif
