/* SPDX-License-Identifier: MIT */
/* How fast an archiver stored a backlog of full WAL segments, from the samples of its server. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_ARCHIVER_RATE_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_ARCHIVER_RATE_H

#include "orchestrator/analysis/analysis.h"

enum { ARCHIVER_BACKLOG_MIN = 4 }; /* segments; fewer wait on any busy server */

struct archiver_rate {
    const char *node; /* NULL: no such backlog was stored during the run */
    int64_t segments; /* that were stored during the measurement */
    int64_t waiting;  /* at the end of the load */
    double seconds;
    double per_second;      /* segments */
    double most_per_second; /* within the uncertainty; infinite if all were uploaded at once */
};

/* The measurement with the most segments. */
struct archiver_rate archiver_rate_find(struct analysis *analysis);

#endif
