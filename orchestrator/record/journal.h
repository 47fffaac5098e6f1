/* SPDX-License-Identifier: MIT */
/*
 * Writer of a run directory's journal.ndjson and schedule.txt (docs/run-directory.md). Each line is
 * given to the kernel before the call returns, so that it survives the death of this process. A
 * line that cannot be written (disk full) is remembered: the run must end, and says why.
 */
#ifndef ORDEAL_ORCHESTRATOR_JOURNAL_H
#define ORDEAL_ORCHESTRATOR_JOURNAL_H

#include <jansson.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/os/loop.h"
#include "orchestrator/record/events.h"

struct journal;

/* `error` is NULL when the events are durable. */
typedef void journal_synced(void *argument, const struct error *error);

/* `watch` is told of every event after it is written (the live view); may be NULL. */
enum status journal_open(const char *folder, void (*watch)(void *argument, const json_t *event),
                         void *argument, struct journal **ret_journal, struct error *err);
/* Goes on with the journal of a run that died; `sequence` is that of its last event. */
enum status journal_reopen(const char *folder, int64_t sequence,
                           void (*watch)(void *argument, const json_t *event), void *argument,
                           struct journal **ret_journal, struct error *err);
/* Before the loop is freed: no callback of journal_sync() runs after this. */
void journal_leave_loop(struct journal *journal);
/* NULL is allowed; makes the files durable. */
void journal_close(struct journal *journal);
/*
 * Takes `members` (NULL: none). An event that does not match events.def is written all the same and
 * reported on stderr; the run will not pass.
 */
void journal_event(struct journal *journal, enum event_kind kind, json_t *members);
/* The same for the designated initializers of a struct event_NAME, and for a pointer to one. */
#define JOURNAL(journal, name, ...)                                                                \
    journal_event(journal, EVENT_##name, JSON_OF(event_##name, __VA_ARGS__))
#define JOURNAL_FROM(journal, name, event)                                                         \
    journal_event(journal, EVENT_##name, JSON_FROM(event_##name, event))
/* An error as a member of an event; the result refers to `error`. */
struct run_error journal_error(const struct error *error);
/*
 * Replaces one member of the first event, by renaming a new file over the journal. Only before the
 * first journal_sync(): for what run.start has to say and the preflight finds out.
 */
enum status journal_amend_start(struct journal *journal, const char *folder, const char *member,
                                const json_t *value, struct error *err);
void journal_note(struct journal *journal, const char *format, ...) PRINTF_LIKE(2, 3);
/* A warning for the report. */
void journal_warn(struct journal *journal, const char *format, ...) PRINTF_LIKE(2, 3);
/* One line of schedule.txt; `offset_ms` from the start of the method. */
void journal_schedule(struct journal *journal, int64_t offset_ms, const char *step,
                      const char *action, const char *fault, const char *node,
                      const json_t *params);
/*
 * Once every event so far is on the disk, or cannot be: `done` is called from the loop, which never
 * waits for the disk itself. What changes a node is sent after that answer.
 */
void journal_sync(struct journal *journal, struct loop *loop, journal_synced *done, void *argument);
/* STATUS_OK while every line was written. */
enum status journal_failure(const struct journal *journal, struct error *err);

#endif
