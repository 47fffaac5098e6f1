/* SPDX-License-Identifier: MIT */
/* The table of a generated load: its size, and the end of one that a certification has kept. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_PARTS_LOAD_TABLE_H
#define ORDEAL_ORCHESTRATOR_ENGINE_PARTS_LOAD_TABLE_H

#include "faults/postgres/kept_table.h"
#include "orchestrator/scenario/share.h"
#include "topologies/cluster/cluster.h"

struct load_table {
    int64_t bytes;
    const char *reason;          /* for that size */
    int64_t wal_bytes, build_ms; /* estimates for building it */
};

struct load_table load_table_of(const struct topology *topology, const struct capacity *capacity);
const char *load_table_text(struct arena *arena, struct load_table table); /* for the plan */
struct engine;
/* What this run has to build; zeroed if it has no table, or an earlier run has left it. */
struct load_table stated_load_new_table(const struct engine *engine);
/* The kept table's key among the `schemas` of a fingerprint. */
const char *load_table_key(struct arena *arena, const struct topology *topology);

/* Succeeds if there is none. It also drops the workload's tables of the cluster's own run. */
enum status load_table_drop(struct cluster *cluster, const struct topology *topology,
                            struct error *err);
/* The same in a session of its own. */
enum status load_table_connect_and_drop(const struct topology *topology, const char *run,
                                        bool production, struct error *err);

#endif
