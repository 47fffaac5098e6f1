/* SPDX-License-Identifier: MIT */
/* The timelines of the final primary. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_HISTORY_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_HISTORY_H

#include "orchestrator/record/record.h"

struct history {
    bool known;
    /* Through a connection string, "timelines" are the numbers of servers, and have no known end
       (lib/data/ledger_server.h). */
    bool by_server;
    const char *word; /* "timeline", or then "server" */
    const char *node;
    uint32_t timeline; /* its own, which has no end */
    size_t count;
    const struct run_timeline_end *items; /* its ancestors */
};

struct history history_find(const struct record *record);
/* "server 2 (10.0.0.2:5432, timeline 7)", with as much as is known. */
const char *history_server(const struct record *record, uint32_t number);
/* Do their addresses or timelines show that one is not just the other after a restart? */
bool history_servers_differ(const struct record *record, uint32_t one, uint32_t other);
/* End of an ancestor; false for the final timeline itself and for those that it does not have. */
bool history_end(const struct history *history, uint32_t timeline, uint64_t *ret_lsn);

#endif
