/* SPDX-License-Identifier: MIT */
/* Adds what the topology needs to the list `allow` of a policy that exists (docs/deploy.md). */
#ifndef ORDEAL_ORCHESTRATOR_DEPLOY_EXTENSION_H
#define ORDEAL_ORCHESTRATOR_DEPLOY_EXTENSION_H

#include "orchestrator/deploy/deploy.h"
#include "orchestrator/deploy/inspection.h"

struct extension {
    const json_t *entries; /* that will be added; NULL: the policy stays as it is */
    const char *obstacle;  /* or else a sentence on why deploy cannot add any; may be NULL */
    bool edited;           /* the file is not as deploy wrote it */
    const char *before, *after;
};

/* One for each host; changes nothing. */
struct extension *extensions_plan(struct site *site, const struct inspection *inspections,
                                  const struct deploy_options *options);
/* A host whose policy has changed since the plan keeps it, and gets an error. */
void extensions_apply(struct site *site, const struct extension *extensions);

#endif
