/* SPDX-License-Identifier: MIT */
/*
 * What an application suffers although writes are acknowledged: a share of first attempts that
 * fails, and sessions that hang. New connections and established sessions are counted apart, since
 * sessions that have found the primary would hide a proxy that also leads to a standby.
 */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_FIRST_ATTEMPTS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_FIRST_ATTEMPTS_H

#include "orchestrator/analysis/outage/outage.h"

enum {
    ATTEMPTS_LAST_MS = 10000, /* decide the verdict; so long without a failure ends a period */
    ATTEMPTS_MARGIN_MS = 1000 /* around an outage or fault: these failures belong to it */
};

struct failed_share {
    int64_t from_ns, until_ns;
    bool new_connections;
    bool fails; /* the run */
    int64_t attempts, failed;
    const char *sqlstate, *message; /* of the most frequent error; each may be NULL */
};

struct first_attempts {
    bool old_agent;
    ROOM_LIST(struct failed_share) periods; /* by from_ns */
    ROOM_LIST(struct failed_share) last;    /* of each kind, if the run watched to its end */
    int64_t hanging;                        /* sessions that got neither an answer nor a close */
    int64_t hanging_ns;  /* for which one of them was seen waiting while others wrote */
    int64_t host_silent; /* sessions that only the client's TCP timeouts ended */
};

/* NULL for runs up to 1.0. `exhausts`: the scenario uses up max_connections on purpose. */
const struct first_attempts *first_attempts_find(struct analysis *analysis, bool exhausts);
json_t *first_attempts_json(const struct first_attempts *found, const struct record *record);
/* "50% of writes on new connections (10 of 20) `failed_when`: ERROR" */
const char *failed_share_text(const struct failed_share *share, const char *failed_when,
                              struct arena *arena);

#endif
