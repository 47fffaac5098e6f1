/* SPDX-License-Identifier: MIT */
#ifndef ORDEAL_ORCHESTRATOR_PROMETHEUS_LABELS_H
#define ORDEAL_ORCHESTRATOR_PROMETHEUS_LABELS_H

#include <jansson.h>

#include "lib/base/arena.h"

/* The labels of a series without their secrets, sorted: instance="db1", job="postgres". */
const char *labels_text(struct arena *arena, const json_t *labels);

#endif
