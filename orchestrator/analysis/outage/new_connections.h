/* SPDX-License-Identifier: MIT */
/*
 * Outages of a client that opens a connection for each write. A server or proxy may accept no
 * connection while established sessions go on committing.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_NEW_CONNECTIONS_H
#define ORDEAL_ORCHESTRATOR_CHECKS_NEW_CONNECTIONS_H

#include "orchestrator/analysis/outage/outage.h"

struct connection_gap {
    struct gap gap;         /* between two writes on new connections, with its resolution */
    int64_t established_ns; /* the longest gap of all clients together within it */
    bool failed;            /* an attempt failed in it, or waited longer than the login timeout */
    bool refused;           /* the other side rejected an attempt; otherwise they all hung */
    bool own;               /* an outage: seen to be longer than that of established sessions */
};

struct new_connections {
    bool probed;
    struct connection_gap longest; /* however short */
    struct room room;
    size_t count;
    struct connection_gap *items; /* those that may last `floor_ns` */
};

/* The gaps that end after `from_ns`. The probe has its usual pace until `recovered_ns`. */
struct new_connections new_connections_find(const struct outage *outage, int64_t from_ns,
                                            int64_t recovered_ns, int64_t floor_ns);

#endif
