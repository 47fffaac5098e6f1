/* SPDX-License-Identifier: MIT */
/* What rules out a PASS whatever the runs show. `doctor`, `certify` and `verify -t` all ask here.
 */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_OBJECTIONS_H
#define ORDEAL_ORCHESTRATOR_AUDIT_OBJECTIONS_H

#include "orchestrator/audit/audit.h"

/* Its error is calculated from the free space, which the runs of a certification use up. */
#define ARCHIVE_OUTAGE_RULE "archive-outage"

struct objection {
    const char *name; /* the id of a rule, or "asynchronous replication" */
    const char *text;
};

struct objections {
    size_t count;
    struct objection *items;
};

/*
 * Asynchronous replication, which comes first, and every error about the cluster itself.
 * `asynchronous` is that of facts_asynchronous().
 */
struct objections objections_of(struct arena *arena, const struct audit_findings *findings,
                                const char *asynchronous);

#endif
