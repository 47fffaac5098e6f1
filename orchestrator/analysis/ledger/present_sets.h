/* SPDX-License-Identifier: MIT */
/* Finds the present sets of a run, and how two of them differ. */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_PRESENT_SETS_H
#define ORDEAL_ORCHESTRATOR_CHECKS_PRESENT_SETS_H

#include "orchestrator/analysis/ledger/tokens.h"

/* The last set of a node, or of the primary (node NULL); NULL when there is none. */
const struct record_present *present_of(const struct record *record, const char *node);

struct present_difference {
    uint64_t missing;          /* tokens of the primary that the other one lacks */
    uint64_t missing_acked;    /* of those, acknowledged */
    uint64_t missing_in_doubt; /* of those, without an outcome for the client */
    uint64_t extra;            /* tokens that only the other one holds */
    uint64_t extra_in_doubt;   /* of those, without an outcome for the client */
    uint64_t odd;              /* odd tokens of the other that are not odd in the same way here */
};
struct present_difference present_compare(const struct tokens *tokens,
                                          const struct present *primary,
                                          const struct present *other);

#endif
