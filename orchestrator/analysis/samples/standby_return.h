/* SPDX-License-Identifier: MIT */
/*
 * When the first of the nodes that a one-shot fault took away was back. Such a fault has no undo:
 * the HA manager, the service manager or the recovery phase restarts what it killed.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_STANDBY_RETURN_H
#define ORDEAL_ORCHESTRATOR_CHECKS_STANDBY_RETURN_H

#include "orchestrator/analysis/analysis.h"

struct standby_return {
    int64_t absent_ns;  /* all of them were last seen missing then; 0: never seen so */
    int64_t back_ns;    /* one was first seen streaming, or as the primary; INT64_MAX: none was */
    const char *damage; /* an unreadable line of samples that may hide an earlier return, or NULL */
};

/* Of `count` placed faults, by member events, `ha.rejoin` and the samples of PostgreSQL. */
struct standby_return standby_return_find(struct analysis *analysis,
                                          const struct injected *const *faults, size_t count);

#endif
