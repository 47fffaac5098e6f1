/* SPDX-License-Identifier: MIT */
/* How long the WAL volumes and the retained WAL last (docs/tuning.md). */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_WAL_TIMES_H
#define ORDEAL_ORCHESTRATOR_AUDIT_WAL_TIMES_H

#include "orchestrator/audit/facts.h"

#define SCHEMA_FILE "orchestrator/audit/wal_times.def"
#include "lib/schema/schema_structs.def"

/* What runs have measured, in bytes a second; zero or NULL where they have not. */
struct wal_measurements {
    double load, archiver;
    const char *archiver_text;
};

/* NULL if no server has reported its volumes. */
const struct wal_times *wal_times_of(const struct facts *facts, struct wal_measurements measured);
/* How the times miss promise.archive-outage; NULL if they do not. `times` may be NULL. */
const char *wal_times_shortfall(const struct facts *facts, const struct wal_times *times);
struct wal_time_rows {
    size_t count;
    const struct wal_time_row {
        const char *label, *text;
    } *items;
};

/* For people. `times` may be NULL. */
struct wal_time_rows wal_time_rows(struct arena *arena, const struct wal_times *times);
bool wal_is_archived(const struct postgres_preflight_reply *server);
/* How many more bytes of WAL the member could keep. */
double wal_room_of(const struct postgres_preflight_reply *server);
/* The least backlog, in bytes, above which the archiver of a member drops WAL. */
struct opt_int wal_queue_max(const struct facts *facts);
/* The one of a server's volumes that has pg_wal; NULL if it has reported none. */
const struct preflight_volume *wal_volume_of(const struct postgres_preflight_reply *server);

#endif
