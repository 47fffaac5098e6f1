/* SPDX-License-Identifier: MIT */
/*
 * The files of the change stream's consumer and of the readers. They have the format of a ledger,
 * with records of their own meaning. `node` is LEDGER_UNKNOWN_NODE for an unidentified server.
 *
 * The consumer:
 *   SESSION      streaming has begun: node, timeline, done
 *   READ         a transaction: client, seq, lsn (the end of its commit), timeline, done, flags
 *   SESSION_END  a primary has refused or ended the stream: node, timeline, done, sqlstate
 *   END          flags; timeline: on which it has caught up
 *
 * A reader:
 *   READ         one for each client that a query asked about: client, seq (the highest, or 0),
 *                lsn (the number of the connection), node, sent, done, flags
 *   SESSION_END  a login or a query has failed: sent, done, sqlstate
 *   END
 */
#ifndef ORDEAL_LIB_DATA_LEDGER_CONSUMERS_H
#define ORDEAL_LIB_DATA_LEDGER_CONSUMERS_H

#include <string.h>

#include "lib/data/ledger.h"
#include "lib/data/ledger_server.h"

#define CONSUMER_FILE "consumer.changes"
#define READER_FILE "reader-%zu.reads" /* from 1, in the order of consumers.start */

enum {
    CHANGE_TORN = 1,        /* not exactly the rows that one transaction wrote */
    CONSUMER_CAUGHT_UP = 1, /* with a commit that it made after the load had ended */
    CONSUMER_STALLED = 2,   /* it tried to, and made no progress */
    READ_ON_STANDBY = 1
};

enum { READ_CLIENTS = 4 }; /* a reader asks about the workload's first clients */
enum { READ_INTERVAL_MS = 100, READ_NEW_INTERVAL_MS = 500 };
/* A reader's outage begins with a failure or a slow answer, and ends with a row of answers. */
enum { READ_SLOW_MS = 1000, READ_STEADY = 5 };

/* START_REPLICATION's errors for a slot that does not exist, and for an invalidated one. */
static inline bool consumer_slot_is_lost(const char *sqlstate)
{
    return strcmp(sqlstate, "42704") == 0 || strcmp(sqlstate, "55000") == 0;
}

#endif
