/* SPDX-License-Identifier: MIT */
/*
 * What a ledger says about the server behind a connection. Ledgers that were written without these
 * values have zeros in their place.
 *
 * In a SESSION record, `lsn` is the server's identity: pg_postmaster_start_time() in microseconds.
 * `seq` is an enum ledger_sync_set.
 *
 * Through a connection string, WAL positions may be unreadable, and a failover need not begin a
 * timeline. There each postmaster gets the next number, from 1, when it is first seen as a primary.
 * That number stands for the timeline in all records, and they have no WAL positions.
 */
#ifndef ORDEAL_LIB_LEDGER_SERVER_H
#define ORDEAL_LIB_LEDGER_SERVER_H

#include "lib/data/ledger.h"

/*
 * The last node of a ledger that was written through an endpoint address. It stands for no server
 * (the connection failed) or one that could not be identified. No real node can have this name.
 */
#define LEDGER_UNKNOWN_NODE "(unknown)"

#define LEDGER_SERVER_IDENTITY                                                                     \
    "(pg_catalog.date_part('epoch',pg_catalog.pg_postmaster_start_time())*1e6)::bigint"

/* synchronous_standby_names, as the transaction read it in its last statement before COMMIT. */
enum ledger_sync_set {
    LEDGER_SYNC_UNKNOWN,
    LEDGER_SYNC_NAMED,
    LEDGER_SYNC_EMPTY,
    LEDGER_SYNC_FILE_LOST /* empty, but the session had lost all of postgresql.conf; after 1.1 */
};

/* `lsn` of a SESSION_END record: the crash that the server reported to the session; after 1.2. */
enum ledger_crash { LEDGER_NO_CRASH, LEDGER_CHILD_DIED, LEDGER_POSTMASTER_DIED };

/* SQLSTATE of an outcome: the server is read-only, or the endpoint address led to a standby. */
#define LEDGER_READ_ONLY "25006"
/* Ordeal's own: a probe did not write, because too many of its writes still wait on that server. */
#define LEDGER_BACKLOG "OR001"
/* Ordeal's own: the host name could not be resolved. */
#define LEDGER_UNRESOLVED "OR002"
/* Ordeal's own: a login had no answer yet when the next attempt needed its place. */
#define LEDGER_REPLACED "OR003"
/* Ordeal's own: a direct probe found a primary and did not write, as that would defer a failover.
 */
#define LEDGER_WITHHELD "OR007"

/*
 * If the outcome is a failed first attempt through the endpoint, when that began; else 0. The login
 * of a persistent client is a retry, and the warm probe tries a host list's standbys on purpose.
 */
static inline int64_t ledger_first_failure_ns(const struct ledger_record *outcome,
                                              enum ledger_role role, bool by_address)
{
    if (outcome->class == LEDGER_ACKED || outcome->class == LEDGER_WEAK)
        return 0;
    if (role == LEDGER_ENDPOINT_NEW)
        return outcome->scheduled_ns;
    bool counts = role == LEDGER_WORKLOAD || (role == LEDGER_ENDPOINT_OLD && by_address);
    return counts && outcome->phase != LEDGER_CONNECTING ? outcome->sent_ns : 0;
}

#endif
