/* SPDX-License-Identifier: MIT */
/*
 * What a run shows about each promise of the topology, and what all runs show together. A promise
 * is kept only by a run that put it to the test, so a missing run never helps.
 */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_PROMISES_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_PROMISES_H

#include "orchestrator/certificate/verdict.h"

/* As the topology's keys, by enum promise_kind. */
extern const char *const promise_names[PROMISE_KINDS];

struct promise_rows {
    size_t count;
    const struct certified_promise *items;
};

/* A bit for each enum promise_kind that the scenario can test. */
unsigned promises_aimed_at(const struct scenario *scenario);
/* Sets `promises` and `limit_reason` of an entry whose state is known. */
void promises_take(struct arena *arena, struct entry *entry, const struct result *result);
/* One for each promise that is stated. */
struct promise_rows promise_rows(struct arena *arena, const struct entries *entries);
/* The name of the first stated promise that its run has broken, or NULL. */
const char *promises_broken_by(struct arena *arena, const struct run_promise *promise,
                               const struct entry *entry);

#endif
