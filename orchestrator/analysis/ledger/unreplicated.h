/* SPDX-License-Identifier: MIT */
/*
 * Commits that were acknowledged without waiting for a standby, under a promise that counts on one:
 * a failure under `quorum`, a warning under `no-loss`.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_UNREPLICATED_H
#define ORDEAL_ORCHESTRATOR_CHECKS_UNREPLICATED_H

#include "orchestrator/analysis/ledger/tokens.h"

struct unreplicated {
    uint64_t broken; /* commits that break the promise by that alone, whether lost or not */
    json_t *periods; /* the detail `unreplicated`; the caller owns it */
    struct texts failures, warnings;
    struct texts unsampled; /* primaries whose synchronous_standby_names is unknown */
    struct texts doubts;    /* under `quorum`: that is because their samples are lost or damaged */
};

/* The promise must count on a standby. */
struct unreplicated unreplicated_find(const struct tokens *tokens, const struct injections *faults);
/* What to change so that a primary does not acknowledge with an empty sync set. */
const char *unreplicated_advice(const struct record *record);

#endif
