/* SPDX-License-Identifier: MIT */
/* The primary's WAL rate and the WAL to replay, from successive replies to postgres.backlog. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_BACKLOG_H
#define ORDEAL_ORCHESTRATOR_ENGINE_BACKLOG_H

#include "lib/protocol/protocol.h"

struct backlog {
    struct backlog_server counted; /* up to which totals.written goes */
    struct backlog_server last;
    int64_t at_ns, replayed_ns; /* of that reply, 0 before; when replay last advanced */
    int64_t restarts;           /* and changes of the primary */
    double recent_rate;         /* bytes a second, over the last few seconds */
    double peak_bytes;          /* to replay, just before the last checkpoint ended */
    uint64_t from_lsn;          /* an earlier redo point is not of the load, and gives no peak */
    struct backlog_totals {
        double seconds, written, advanced; /* the position also advances by segment switches */
        double most_written;               /* between two recent replies, for certain */
    } totals;
};

void backlog_add(struct backlog *backlog, const struct backlog_server *primary, int64_t at_ns);
double backlog_redo_bytes(const struct backlog *backlog);
/* The most that the settings allow at the rate so far; NAN before there is a rate. */
double backlog_worst_bytes(const struct backlog *backlog);
/* The limit that a node is about to reach, or NULL. `data_bytes` are yet to be added to its data.
 */
const char *backlog_danger(struct arena *arena, const struct backlog *backlog,
                           const struct postgres_backlog_reply *reply, double data_bytes);

#endif
