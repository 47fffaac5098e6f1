/* SPDX-License-Identifier: MIT */
/*
 * What the user sees while a run is in progress. A terminal gets one status line that is redrawn in
 * place; a pipe gets a line for each phase, each fault and each wait for the archive. Problems
 * always get lines of their own, and `verbose` adds the rest of the event log. Times are on the
 * clock of the journal.
 */
#ifndef ORDEAL_ORCHESTRATOR_PROGRESS_PROGRESS_H
#define ORDEAL_ORCHESTRATOR_PROGRESS_PROGRESS_H

#include <jansson.h>
#include <stdio.h>

#include "orchestrator/progress/event_line.h"
#include "orchestrator/progress/status_line.h"

enum { PROGRESS_TICK_MS = 250 };

struct progress_options {
    const char *scenario, *directory; /* must outlive the progress */
    size_t position, count;           /* 3 and 11 for "3/11"; count 0: a single run */
    bool verbose;
    bool interactive; /* the user types: no status line, but all events of method and recovery */
};

struct progress;

struct progress *progress_new(FILE *stream, const struct progress_options *options);
/* Erases the status line for good, so that something else can be printed. */
void progress_end(struct progress *progress);
void progress_free(struct progress *progress); /* ends it; NULL is allowed */

/* The journal's watcher; `argument` is the progress. Time counts from the first event. */
void progress_event(void *argument, const json_t *json);
/* A line that is no event. */
void progress_say(struct progress *progress, const char *text);
/* Whole lines as they are, so that they can be copied. */
void progress_quote(struct progress *progress, const char *lines);
/* A note counts as a problem, unless this is called just before it is written. */
void progress_next_is(struct progress *progress, enum event_level level);

/* How long the whole run should take. */
void progress_expect(struct progress *progress, int64_t expected_ms);
/* Shown in place of the phase until the next phase begins. `activity` must be a constant. */
void progress_activity(struct progress *progress, const char *activity);
/* How far a node is with long work. Without a status line, it is printed every 15 s. */
void progress_work(struct progress *progress, const char *node, const char *text);
/* Whether there is a status line, which needs progress_tick() every PROGRESS_TICK_MS. */
bool progress_is_live(const struct progress *progress);
void progress_tick(struct progress *progress, int64_t now_ns, const struct writes *writes);

#endif
