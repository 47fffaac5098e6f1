/* SPDX-License-Identifier: MIT */
/* The metrics that a query selects by name. With a misspelled one it is valid, and never fires. */
#ifndef ORDEAL_ORCHESTRATOR_PROMETHEUS_METRICS_H
#define ORDEAL_ORCHESTRATOR_PROMETHEUS_METRICS_H

#include "lib/base/arena.h"

/* The first one at or after *cursor, which it advances; NULL at the end. The query is valid. */
const char *prometheus_next_metric(struct arena *arena, const char **cursor);

#endif
