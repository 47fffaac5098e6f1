/* SPDX-License-Identifier: MIT */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_COLLECT_H
#define ORDEAL_ORCHESTRATOR_ENGINE_COLLECT_H

#include "lib/base/error.h"

struct engine;

/* Copies a file of a node's spool into an open file, which errors call `path`. */
MUST_CHECK enum status collect_into(struct engine *engine, const char *node, const char *name,
                                    int fd, const char *path, struct error *err);

#endif
