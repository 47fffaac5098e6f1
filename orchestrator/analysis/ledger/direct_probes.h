/* SPDX-License-Identifier: MIT */
/*
 * When each node was being probed directly: the times at which an attempt was under way, over all
 * its probes. What lies between them nobody saw.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_DIRECT_PROBES_H
#define ORDEAL_ORCHESTRATOR_CHECKS_DIRECT_PROBES_H

#include "orchestrator/analysis/periods.h"
#include "orchestrator/analysis/walk.h"

struct direct_probes;

struct direct_probes *direct_probes_new(const struct record *record, struct arena *arena);
/* Any record of a client with role LEDGER_DIRECT. */
void direct_probes_add(struct direct_probes *probes, const struct walk *walk);
/* Once, after the last record and before the questions. */
void direct_probes_sort(struct direct_probes *probes);
/* Median time between the begins of attempts on one node; 0 without attempts. */
int64_t direct_probes_spacing(const struct direct_probes *probes);
/* The spacing that the run asked for. */
int64_t direct_probes_interval(const struct direct_probes *probes);

struct probe_gaps {
    struct periods periods; /* those that are longer than the limit, as far as within the span */
    int64_t longest_ns;     /* also if it is within the limit */
};

/* When no attempt on a node was under way. */
struct probe_gaps direct_probes_pauses(const struct direct_probes *probes, uint16_t node,
                                       struct period span, int64_t limit_ns);
/*
 * When a worker that probes a node did not run. A worker that only probes on new connections
 * counts only while the probe on the kept connection waits for longer than the limit.
 */
struct probe_gaps direct_probes_stalls(const struct direct_probes *probes, uint16_t node,
                                       struct period span, int64_t limit_ns);
/* A period, extended over the last attempt before it and the first one after it. */
struct period direct_probes_around(const struct direct_probes *probes, uint16_t node,
                                   struct period period);
/* Did the server answer an attempt that began and ended within a period? */
bool direct_probes_answered(const struct direct_probes *probes, uint16_t node,
                            struct period period);

#endif
