/* SPDX-License-Identifier: MIT */
/* The elections of etcd, from the logs of its members. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_LOGS_ELECTIONS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_LOGS_ELECTIONS_H

#include "orchestrator/analysis/analysis.h"
#include "orchestrator/analysis/periods.h"

struct election {
    const char *node; /* the winner */
    int64_t term;
    struct period without_leader; /* as the winner saw it, on the client node's clock */
};

struct elections {
    size_t count;
    struct election *items;
    struct periods without_leader; /* of all of them */
};

struct elections elections_find(struct analysis *analysis);

#endif
