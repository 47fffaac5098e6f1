/* SPDX-License-Identifier: MIT */
/* The RTO and the RPO for each kind of failure, from the runs that a certification has made. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_FAILURES_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_FAILURES_H

#include "orchestrator/certificate/documents.h"
#include "orchestrator/result/result.h"

/* The kind that a run has tested, by the conditions of parts.h; 0 if it is none of them. */
enum failure_kind failure_kind_of(const struct result *result, uint64_t tested);
/* The longest outage that the settings of the run's HA manager allow for that kind. */
struct opt_int failure_allowed_ms(const struct result *result, enum failure_kind kind);
/* From the certificate's scenarios. */
struct certified_failure failure_row(struct arena *arena, const struct certificate *certificate,
                                     enum failure_kind kind);

/* A row in words. `remark` is NULL, or what a reader must know beside the figures. */
struct failure_cells {
    const char *name, *outages, *rto, *allowed, *rpo, *remark;
    const struct certified_failure *row;
};

struct failure_cells failure_cells(struct arena *arena, const struct certified_failure *row);

#endif
