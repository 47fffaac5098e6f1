/* SPDX-License-Identifier: MIT */
/* The verdict of a certificate, and of each of its parts. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_VERDICT_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_VERDICT_H

#include "orchestrator/audit/objections.h"
#include "orchestrator/audit/wal_times.h"
#include "orchestrator/certificate/entry.h"
#include "orchestrator/certificate/waivers.h"
#include "orchestrator/profile/archive_report.h"

struct entries {
    size_t count;
    struct entry *items;
    const struct run_promise *promise; /* NULL: none is judged */
    struct waivers waivers;
    const char *asynchronous;          /* as facts_asynchronous() */
    bool withholds_promotion;          /* Ordeal fails over itself, and only if nothing is lost */
    struct audit_findings findings;    /* of the latest examination */
    const struct wal_times *wal_times; /* or NULL */
    const char *wal_shortfall;         /* of wal_times_shortfall() */
    struct archive_report archive;     /* over all runs */
    bool wal_rate_is_stated;           /* or was measured under the stated load */
};

struct objections verdict_objections(struct arena *arena, const struct entries *entries);
/* Why the verdict is FAIL, whatever the remaining runs show; or NULL. */
const char *verdict_failure(struct arena *arena, const struct entries *entries);
/* The verdict with its reason, parts, promises, waivers and not_tested; the caller owns them. */
json_t *verdict_json(struct arena *arena, const struct entries *entries);

#endif
