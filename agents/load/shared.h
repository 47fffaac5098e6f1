/* SPDX-License-Identifier: MIT */
/*
 * The page that the agent shares with its load workers: orders one way, live counters the other.
 *
 * A counter has one writer. Counters are for people and for the run engine's live view; what is
 * judged stands in the ledgers.
 */
#ifndef ORDEAL_AGENTS_LOAD_SHARED_H
#define ORDEAL_AGENTS_LOAD_SHARED_H

#include <stdatomic.h>
#include <stdint.h>

#include "agents/load/plan.h"
#include "lib/data/histogram.h"

enum { LOAD_MESSAGES_MAX = 32 };

struct load_message { /* the last one with its SQLSTATE */
    char sqlstate[PG_SQLSTATE_SIZE], text[160];
};

struct load_counters { /* written by one worker */
    _Atomic uint64_t acked, errors;
    _Atomic uint64_t weak; /* the part of `errors` that committed without proof of durability */
    _Atomic int64_t last_ack_ns;
    _Atomic uint64_t writer; /* of that acknowledgement: (node + 1) << 32 | timeline; 0: none */
    _Atomic uint64_t newest_writer; /* the same, with the highest timeline; each status clears it */
    _Atomic int64_t login_wait_ns[LEDGER_NODES_MAX];
    _Atomic int64_t login_ns;  /* when a write on a new connection was last acknowledged */
    _Atomic int64_t failed_ns; /* start of the last first attempt that failed */
    _Atomic uint32_t in_flight;
    _Atomic int64_t blind_ns; /* time for which it was too late to see anything */
    struct histogram latency; /* of acknowledged transactions, from their scheduled start, us */
    _Atomic bool complete;    /* the ledger has its END and is on the disk */
    char error[1024];         /* why it is not; written before the worker exits */
    char problem[1024];       /* why a connection failed for a reason of ours, the last one */
    struct load_message messages[LOAD_MESSAGES_MAX];
};

enum { LOAD_PRIMARIES_MAX = 1024 };

struct load_primary { /* written by the worker that sees it first */
    _Atomic uint64_t identity;
    char address[64];
};

struct load_shared {
    _Atomic int32_t route;     /* written by the agent: node index or LOAD_ROUTE_CLOSED */
    _Atomic int64_t routed_ns; /* and just before that: the route before it held until then */
    _Atomic int64_t stop_ns;   /* 0: run; else what is in flight may go on until then */
    _Atomic int64_t pace_ns;   /* of load.pace */
    /* written by any direct connection: identity of each node's server (lib/data/ledger_server.h)
     */
    _Atomic uint64_t servers[LEDGER_NODES_MAX];
    struct {
        _Atomic uint64_t server; /* the last one that acknowledged a write through the endpoint, */
        _Atomic int64_t served_ns;  /* and when */
        _Atomic int64_t primary_ns; /* when any client last found that node out of recovery */
    } nodes[LEDGER_NODES_MAX];
    _Atomic int64_t served_ns; /* start of the latest new connection whose write was acknowledged */
    _Atomic int64_t writable_ns; /* the same of any connection, direct ones included */
    struct load_primary primaries[LOAD_PRIMARIES_MAX]; /* behind a connection string, in order */
    /* agents/load/pool.h */
    _Atomic int64_t no_room_ns; /* the latest login that was refused as one too many */
    int64_t stalled_ns;         /* the agent's own: when it last saw no commits */
    _Atomic bool yielding;
    struct load_counters workers[LOAD_WORKERS_MAX];
};

#endif
