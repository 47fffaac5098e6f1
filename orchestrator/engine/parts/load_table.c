/* SPDX-License-Identifier: MIT */
/*
 * A table that fits into shared_buffers would spare redo its reads. A larger one takes minutes to
 * build, so the runs of a certification share it. Its schema has a fixed name, by which it is
 * dropped without any record of the process that asked for it.
 */
#include "orchestrator/engine/parts/load_table.h"

#include <math.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "topologies/ha/ha.h"

enum { MIB = 1 << 20, MIB_MIN = 128, MIB_MAX = 16384, BUILD_MIB_PER_SECOND = 15 };
enum { CONNECT_MS = 10000, DROP_MS = 65000 };

static struct load_table sized(double mib, const char *reason)
{
    return (struct load_table){.bytes = (int64_t) (mib * MIB),
                               .reason = reason,
                               .wal_bytes = (int64_t) (1.5 * mib * MIB),
                               .build_ms = (int64_t) (1000 * mib / BUILD_MIB_PER_SECOND)};
}

struct load_table load_table_of(const struct topology *topology, const struct capacity *capacity)
{
    const struct opt_real buffers = capacity->of[SHARE_SHARED_BUFFERS];
    const struct opt_real room = capacity->of[SHARE_FREE_SPACE];
    double wanted = buffers.known ? 2 * buffers.value / MIB : 0;
    const struct load_table table = wanted < MIB_MIN   ? sized(MIB_MIN, "the smallest default")
                                    : wanted > MIB_MAX ? sized(MIB_MAX, "the largest default")
                                                       : sized(wanted, "twice shared_buffers");

    if (topology->load.table_bytes > 0)
        return sized((double) topology->load.table_bytes / MIB, "load.table-size");
    if (room.known && room.value / 10 < (double) table.bytes)
        return sized(fmax(1, floor(room.value / 10 / MIB)), "a tenth of the free space");
    return table;
}

const char *load_table_text(struct arena *arena, struct load_table table)
{
    return arena_printf(arena,
                        "the load's table has %.0f MiB (%s); building it takes about %.0f s and "
                        "%.0f MiB of WAL, once for a whole certification",
                        (double) table.bytes / MIB, table.reason,
                        ceil((double) table.build_ms / 1000), (double) table.wal_bytes / MIB);
}

const char *load_table_key(struct arena *arena, const struct topology *topology)
{
    const char *database = topology->database.workload.database;

    return arena_printf(arena, KEPT_TABLE_SCHEMA " in %s",
                        database != NULL ? database : "postgres");
}

enum status load_table_drop(struct cluster *cluster, const struct topology *topology,
                            struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha ha = {.driver = ha_of(topology, false), .cluster = cluster, .topology = topology};
    struct ha_state state;
    enum status status = ha_ask(&ha, arena, &state, err);

    if (status == STATUS_OK && state.primary_count != 1)
        status = error_set(err, STATUS_NOT_FOUND, "there is no single primary");
    if (status == STATUS_OK)
        status = cluster_call(cluster, state.primary->name,
                              REQUEST_OF(load_prepare, .run = cluster_run(cluster), .drop = true,
                                         .prefix = KEPT_TABLE_PREFIX),
                              DROP_MS, NULL, err);
    if (status != STATUS_OK)
        return error_context(err, "could not drop the load's table in schema " KEPT_TABLE_SCHEMA);
    return STATUS_OK;
}

enum status load_table_connect_and_drop(const struct topology *topology, const char *run,
                                        bool production, struct error *err)
{
    const struct cluster_options options = {.run = run, .production = production, .purge = true};
    struct cluster *cluster = NULL;

    TRY(cluster_new(topology, &options, &cluster, err));
    if (cluster_wait_connected(cluster, NULL, deadline_in_ms(CONNECT_MS), err) != STATUS_OK)
        error_clear(err); /* only the primary has to answer */
    enum status status = load_table_drop(cluster, topology, err);
    cluster_free(cluster);
    return status;
}
