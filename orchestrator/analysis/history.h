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
    bool logical_switch; /* to the final primary, and it did not replicate the run's tables */
    bool lacks_tables;   /* after such a switch, they do not even exist there */
    const char *word;    /* "timeline", or then "server" */
    const char *node;
    uint32_t timeline; /* its own, which has no end */
    size_t count;
    const struct run_timeline_end *items; /* its ancestors */
};

struct history history_find(const struct record *record);
/* "server 2 (10.0.0.2:5432, timeline 7)", with as much as is known. */
const char *history_server(const struct record *record, uint32_t number);

/* How one server behind a connection string relates to a later one. */
struct server_change {
    enum { SERVER_UNKNOWN, SERVER_SAME_TIMELINE, SERVER_PROMOTED, SERVER_OTHER_CLUSTER } kind;
    bool same_address, had_standbys;
    bool moves_disk; /* the service is known or declared to fail over without a promotion */
};

struct server_change history_change(const struct record *record, uint32_t from, uint32_t to);
/* The timeline is the same, and the service is not one that moves its disk. */
bool history_is_restart(const struct record *record, uint32_t from, uint32_t to);
/* End of an ancestor; false for the final timeline itself and for those that it does not have. */
bool history_end(const struct history *history, uint32_t timeline, uint64_t *ret_lsn);

#endif
