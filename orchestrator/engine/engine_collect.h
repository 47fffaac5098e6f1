/* SPDX-License-Identifier: MIT */
/* The evidence of a run. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_COLLECT_H
#define ORDEAL_ORCHESTRATOR_ENGINE_COLLECT_H

#include <stdint.h>

#include "lib/base/error.h"

struct engine;
struct topology_node;

/* ---- engine_collect.c and engine_integrity.c ---- */
/* Copies a file of a node's spool into an open file, which errors call `path`. */
MUST_CHECK enum status collect_into(struct engine *engine, const char *node, const char *name,
                                    int fd, const char *path, struct error *err);
void collect_ledgers(struct engine *engine);
/* A file of a node's spool into a folder of the run directory. */
MUST_CHECK enum status collect_file(struct engine *engine, const char *node, const char *name,
                                    const char *folder, struct error *err);
/* Before the run, so that the checks can tell which slots it left behind. */
MUST_CHECK enum status collect_slots(struct engine *engine, struct error *err);
MUST_CHECK enum status collect_await_replay(struct engine *engine, uint64_t lsn, struct error *err);
void collect_run(struct engine *engine);
void collect_integrity(struct engine *engine);
void integrity_run(struct engine *engine, const char *primary);

/* ---- engine_samples.c ---- */
void samples_begin(struct engine *engine);
void samples_connected(struct engine *engine, const struct topology_node *node);
void samples_keep_now(struct engine *engine); /* a step begins or ends */
void samples_end(struct engine *engine);
void samples_fetch(struct engine *engine); /* once they have ended */

/* ---- engine_residue.c ---- */
MUST_CHECK enum status residue_before(struct engine *engine, struct error *err);
void residue_after(struct engine *engine);
void residue_discard(struct engine *engine); /* instead, for a run that ends without a change */

#endif
