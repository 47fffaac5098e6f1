/* SPDX-License-Identifier: MIT */
/* What the reports show of the samples. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_NODE_SERIES_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_NODE_SERIES_H

#include "orchestrator/analysis/analysis.h"
#include "orchestrator/analysis/time_series.h"
#include "orchestrator/record/record_samples.h"

struct charts;

/* For record_samples_load(): begins the charts that node_series() completes. */
struct sample_visitor node_series_visitor(struct analysis *analysis, struct time_grid grid,
                                          struct charts **ret_charts);

/*
 * Adds these series for each node, except those without any known value. An interval has the value
 * of its last sample, or for a rate its mean, and the extremes of all its samples. Call it once,
 * with the grid that the samples were loaded for.
 *
 *     memory_available, swap_used    MiB, of the node
 *     postgres_memory                MiB, of PostgreSQL's cgroup, with its page cache
 *     postgres_swap                  MiB, of that cgroup
 *     memory_pressure, io_pressure   % of the time in which some task of the node was stalled
 *     connections                    client backends
 *     logins                         a second, by pg_stat_database of PostgreSQL 14 and later
 *     cpu_busy, cpu_pressure         % of the node's cores; % of the time in which some task waited
 *     replication_lag                MiB of WAL that the standby has not replayed, by its primary
 *     multixact_age                  MultiXacts
 *     multixact_reads                pages a second that missed the two MultiXact caches
 *     archive_backlog                segments
 *     nvme_temperature               degrees Celsius, of the node's hottest drive
 *     nvme_media_errors              of all its drives together
 *     nvme_spare                     %, of the drive with the least
 *     nvme_wear                      % of the rated endurance, of the drive that has used most
 *
 * It also adds those of wait_series.h.
 */
void node_series(struct analysis *analysis, struct time_grid *grid);

/* Gaps and CPU cost of all streams in one line; NULL when the run has no samples. */
const char *samples_summary(struct analysis *analysis);

#endif
