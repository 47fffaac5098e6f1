/* SPDX-License-Identifier: MIT */
/*
 * What the active client sessions of the primary waited for, as series named "wait.TYPE:EVENT": the
 * mean number of sessions in each interval. Those without an event are "wait.CPU", and all but the
 * most frequent events are added up as "wait.other".
 */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_WAIT_SERIES_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_WAIT_SERIES_H

#include "orchestrator/analysis/time_series.h"
#include "orchestrator/record/record_samples.h"

struct wait_series;

struct wait_series *wait_series_new(struct arena *scratch, size_t intervals);
/* A sample of the interval `first`, which also stands for those before `end` that get none. */
void wait_series_add(struct wait_series *waits, const struct sample_views *views, size_t first,
                     size_t end);
void wait_series_finish(struct wait_series *waits, struct time_grid *grid);

#endif
