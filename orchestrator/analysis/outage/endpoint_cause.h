/* SPDX-License-Identifier: MIT */
/*
 * Whether an outage lies with the endpoint (a proxy, pooler, virtual IP or DNS name) rather than
 * with the database: a node accepted direct writes, and the endpoint did not lead to it.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_ENDPOINT_CAUSE_H
#define ORDEAL_ORCHESTRATOR_CHECKS_ENDPOINT_CAUSE_H

#include "orchestrator/analysis/outage/primaries.h"

struct endpoint_cause {
    const char *text; /* NULL: no endpoint address, or nothing points to it */
    int64_t ns;       /* for how long the node accepted direct writes */
};

/* For an interval in which the current primary acknowledged no write through the endpoint. */
struct endpoint_cause endpoint_cause_find(const struct record *record,
                                          const struct primaries *primaries, int64_t from_ns,
                                          int64_t until_ns);

#endif
