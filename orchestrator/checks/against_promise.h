/* SPDX-License-Identifier: MIT */
/* What the topology's `promise.service` and `promise.logins` add to two checks. */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_AGAINST_PROMISE_H
#define ORDEAL_ORCHESTRATOR_CHECKS_AGAINST_PROMISE_H

#include "orchestrator/checks/check.h"

struct promise_findings {
    struct reasons *missed, *doubtful;
    struct reasons kept;
    struct check_result *result; /* gets the value, the limit and what was not evaluated */
};

/* Each adds no finding if nothing is promised for this run. */
void against_promised_rates(struct analysis *analysis, struct promise_findings *findings);
void against_promised_p99(struct analysis *analysis, struct promise_findings *findings);

#endif
