/* SPDX-License-Identifier: MIT */
/*
 * Commits that were acknowledged without waiting for a standby, under a promise that counts on one:
 * a failure under `quorum`, a warning under `no-loss`.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_UNREPLICATED_H
#define ORDEAL_ORCHESTRATOR_CHECKS_UNREPLICATED_H

#include "orchestrator/analysis/ledger/tokens.h"

/*
 * Sets the details `unreplicated` and `warnings`, and adds failures to `wrong`. Returns how many
 * commits break the promise by that alone, whether they were lost or not.
 */
uint64_t unreplicated_report(const struct tokens *tokens, const struct injections *faults,
                             struct reasons *wrong, struct check_result *result);
/* What to change so that a primary does not acknowledge with an empty sync set. */
const char *unreplicated_advice(const struct record *record);

#endif
