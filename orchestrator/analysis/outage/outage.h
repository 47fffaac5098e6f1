/* SPDX-License-Identifier: MIT */
/*
 * Writes as the clients experienced them: the attempts through the endpoint, the gaps between
 * acknowledgements, and how precisely those were observed. Definitions: failover_time.c.
 *
 * outage_read.c reads the ledgers, outage.c finds the gaps, outage_edges.c measures their error.
 */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_H

#include "orchestrator/analysis/interval.h"
#include "orchestrator/analysis/outage/observations.h"
#include "orchestrator/analysis/pass.h"
#include "orchestrator/analysis/periods.h"

enum { ACK_QUICK_MS = 250 };

/* There is one for each commit, so its size decides how much memory an evaluation needs. */
struct ack {
    int64_t done_ns, sent_ns, begun_ns, scheduled_ns; /* sent: the COMMIT */
    uint32_t timeline;
    uint16_t client;         /* of a workload client: its index in outage.clients */
    uint8_t node;            /* index in outage.nodes */
    bool workload : 1;       /* of a workload client, else of an endpoint probe */
    bool serves : 1;         /* of the final primary's history, so that it can end an outage */
    bool counts : 1;         /* it counts as service, and so lies in no gap */
    bool new_connection : 1; /* of the probe that connects for each write */
    bool delayed : 1;        /* of the workload: by a stall of its worker, or the backlog of one */
    bool quick : 1; /* begun and sent at most ACK_QUICK_MS before done; see outage.begins */
};

/* An attempt through the endpoint that was not acknowledged. */
struct failed_attempt {
    int64_t done_ns, scheduled_ns;
    int64_t first_ns; /* when it began, if it was a first attempt; else 0 */
    char sqlstate[6];
    uint32_t timeline; /* 0: unknown */
    uint8_t node;
    bool connected;      /* it got as far as a session */
    bool read_only;      /* the server rejected it as read-only */
    bool new_connection; /* of the probe that connects for each write */
};

/* Of the probe that connects for each write. */
struct connection_attempt {
    int64_t from_ns, until_ns;
    bool refused; /* by the other side, as opposed to acknowledged or timed out */
};

/* Starts of a workload client that were scheduled in this time, and dropped for being late. */
struct dropped_starts {
    int64_t from_ns, to_ns;
    uint64_t count;
};

struct workload_client {
    int64_t first_ns, last_ns; /* acknowledged; last: in the final history, 0: never */
    int64_t delayed_ns;        /* its last acknowledgement that was delayed */
};

enum { WRITE_PAUSE_MS = 1000 }; /* without stalls; at least three intervals of the direct probes */

/* A period in which a node acknowledged writes on one timeline without a longer pause. */
struct write_period {
    const char *node;
    uint32_t timeline;
    int64_t from_ns, until_ns;
};

/* Between two acknowledgements. */
struct gap {
    int64_t begin_ns, end_ns; /* end: the last scheduled start when nothing ended it */
    uint32_t from, to;        /* timelines; to > from: a promotion happened in it */
    uint16_t from_node;       /* of the acknowledgement before it */
    uint16_t to_node;         /* of the one that ended it */
    int64_t latency_ns;       /* how long the acknowledgement before it had taken */
    bool ended;               /* by an acknowledgement; else the load's end is its end */
    bool open;                /* not ended, and longer than a gap between two attempts */
    int64_t extra_ns;         /* it may be this much longer: a stall delayed an acknowledgement */
    /* what follows: outage_measure */
    const struct periods *unobserved; /* in it: both edges, at least one spacing, and stalls */
    int64_t stalled_ns;               /* in it */
    int64_t resolution_ns;            /* an error that covers outage_interval() */
    int64_t begin_edge_ns; /* from the last acknowledgement until it was seen that service ended */
    int64_t end_edge_ns;   /* since service was last seen missing before the first one */
    int64_t edge_ns;       /* both */
    int64_t longest_ns;    /* longest spacing of starts from 1 s before to 1 s after */
};

struct outage {
    struct arena *arena;
    const struct injections *faults;
    const char *unreadable; /* says which ledger is missing or damaged; NULL: none */
    size_t node_count;
    const char **nodes; /* names by the index that all parts of it use */

    size_t count;
    struct ack *acks;                                 /* through the endpoint, by done_ns */
    ROOM_LIST(struct failed_attempt) failures;        /* by done_ns */
    ROOM_LIST(struct connection_attempt) connections; /* by from_ns */
    ROOM_LIST(struct workload_client) clients;        /* each one that was ever acknowledged */
    ROOM_LIST(struct write_period) direct;            /* of the direct probes */
    ROOM_LIST(struct ledger_record) silences; /* ends of workload sessions that got no answer */
    ROOM_LIST(struct dropped_starts) drops;
    ROOM_LIST(struct ledger_record) crashed; /* ends of any sessions that were told of a crash */

    struct series starts;        /* real begins of attempts of the endpoint probes (of the workload
                                    when there are none) */
    struct observations cuts;    /* ends of attempts that the other side ended */
    struct observations missing; /* the host, or every one, took no write at some moment after it */
    struct observations waits;   /* ends of failed attempts: the host took no write until then */
    /* These two leave out the quick acknowledgements, which hold the same times. */
    struct observations begins;  /* of attempts of all clients */
    struct observations reached; /* COMMITs sent: the host had answered the first round trip */

    /* Of the workers with any client of the endpoint, of the workload, or on new connections. */
    struct periods stalls, workload_stalls, connection_stalls;

    int64_t login_timeout_ns;            /* a login that waits longer is a failed attempt */
    int64_t work_from_ns, work_until_ns; /* the first and the last scheduled start; 0: none */
    int64_t workload_until_ns;           /* until then workload clients had work, or still tried */
    uint64_t missed;                     /* starts that could not begin in time */
    int64_t spacing_ns;                  /* median spacing of the starts */
    int64_t latency_ns;                  /* median time of an acknowledged transaction */
    int64_t slowest_ns;    /* longest time from a scheduled start to its acknowledgement */
    int64_t clocks_ns;     /* error of the distance between instants of two client nodes */
    bool by_address;       /* the endpoint is one address, not a list of hosts */
    bool one_host;         /* likewise, or a connection string with one host */
    bool branches_unknown; /* several timelines were acknowledged, and the history is unknown */
    uint64_t unplaced;     /* acknowledged after the first fault, on an older timeline, at an
                              unknown WAL position */

    /*
     * The gaps that end after the first fault (all of them in a run without one), and the changes
     * of timeline before it. Only an acknowledgement of the final history ends a gap, and only of
     * work that was scheduled after the last fault that began before it. Any other one (on an
     * abandoned branch, or a late answer) is service only while there is no gap yet.
     */
    size_t gap_count;
    struct room gap_room;
    struct gap *gaps;   /* in order; over three median spacings or 300 ms, or with a new timeline */
    struct gap longest; /* after the first fault, however short */
    int64_t union_ns;   /* those longer than three median spacings without their stalls */

    struct service *baseline; /* the last result of service_baseline() */
};

extern const struct collector outage_collector;

/* Reads the ledgers on first use; all callers share the result. */
const struct outage *outage_of(struct analysis *analysis);
/* The last step of the collector. */
void outage_find_gaps(struct outage *outage, const struct history *history);
/* Fill in the error of a gap. */
void outage_measure(const struct outage *outage, struct gap *gap);
/* The end of outage_measure(), for any kind of gap: adds the stalls to what was not observed. */
void outage_set_error(const struct outage *outage, struct gap *gap, struct periods unobserved,
                      const struct periods *stalls);
/* The length of the outage in a measured gap, in ns. */
struct interval outage_interval(const struct outage *outage, const struct gap *gap);
/* The time in a part of a measured gap in which writes were seen to be unavailable. */
int64_t outage_observed_ns(const struct gap *gap, struct period part);
/* The earliest time at which the server may have sent an acknowledgement. */
int64_t outage_earliest_ns(const struct periods *stalls, const struct ack *ack);
/* Of a workload's write, if none of the time for which its worker has stalled is the cluster's. */
int64_t outage_least_latency_ns(const struct outage *outage, const struct ack *ack);

/* Index of the first acknowledgement, or failed attempt, that ended at or after `at_ns`. */
size_t outage_ack_index(const struct outage *outage, int64_t at_ns);
size_t outage_failure_index(const struct outage *outage, int64_t at_ns);
/* First one in the final history on a timeline (or a later one), of work that was scheduled at or
   after an instant; NULL: none. */
const struct ack *outage_first(const struct outage *outage, uint32_t timeline, int64_t from_ns);
/* Timeline of the last acknowledgement at or before an instant, 0 when there is none. */
uint32_t outage_timeline_at(const struct outage *outage, int64_t at_ns);

struct outage_clients {
    uint64_t count, never_back; /* workload clients that were acknowledged before the instant */
    int64_t p50_ns, p95_ns, max_ns;
};
/* Per client: the first one as outage_first tells, minus the instant. */
struct outage_clients outage_clients(const struct outage *outage, uint32_t timeline,
                                     int64_t from_ns);

#endif
