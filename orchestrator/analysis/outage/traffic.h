/* SPDX-License-Identifier: MIT */
/* The writes of a run over time, for charts. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_TRAFFIC_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_TRAFFIC_H

#include "orchestrator/analysis/analysis.h"
#include "orchestrator/analysis/time_series.h"

/*
 * Adds these series of the whole cluster:
 *
 *     commits           1/s   acknowledged transactions of the workload
 *     latency_p50       ms    of those, from their scheduled start; unknown without any
 *     latency_p99       ms
 *     latency_max       ms
 *     failed_attempts   1/s   through the endpoint, of the workload and the probes
 *     dropped_starts    1/s   of the workload, at their scheduled time; only if there were any
 *
 * The first two rates have extremes. Values are unknown where the load did not run, and everywhere
 * when a ledger is missing.
 */
void traffic_series(struct analysis *analysis, struct time_grid *grid);

#endif
