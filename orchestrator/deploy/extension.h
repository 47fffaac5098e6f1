/* SPDX-License-Identifier: MIT */
/*
 * Changes a policy that exists: adds what the topology needs to its list `allow`, and on production
 * sets `target` (docs/deploy.md).
 */
#ifndef ORDEAL_ORCHESTRATOR_DEPLOY_EXTENSION_H
#define ORDEAL_ORCHESTRATOR_DEPLOY_EXTENSION_H

#include "orchestrator/deploy/deploy.h"
#include "orchestrator/deploy/inspection.h"

struct extension {
    const json_t *entries;      /* that will be added; may be NULL */
    const char *obstacle;       /* or else a sentence on why deploy cannot add any; may be NULL */
    bool edited;                /* the file is not as deploy wrote it */
    bool for_production;        /* `target` or `production` will change */
    const char *before, *after; /* `after` is NULL if the policy stays as it is */
};

/* One for each host; changes nothing. `marked`: a database's comment says production. */
struct extension *extensions_plan(struct site *site, const struct inspection *inspections,
                                  const struct deploy_options *options, bool marked);
/* A host whose policy has changed since the plan keeps it, and gets an error. */
void extensions_apply(struct site *site, const struct extension *extensions);

#endif
