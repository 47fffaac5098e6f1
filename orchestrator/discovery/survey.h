/* SPDX-License-Identifier: MIT */
/* Finds a running cluster's members over SSH and collects their facts, without changing anything.
 */
#ifndef ORDEAL_ORCHESTRATOR_DISCOVERY_SURVEY_H
#define ORDEAL_ORCHESTRATOR_DISCOVERY_SURVEY_H

#include <stdio.h>

#include "orchestrator/discovery/facts.h"

struct survey_request {
    struct text_list members;  /* SSH destinations; the others are found from the first */
    struct text_list clients;  /* the first member's user is the default for both lists */
    struct text_list excluded; /* names or addresses of members to leave out */
    int64_t port;              /* of PostgreSQL; 0: the only server on the first host */
    FILE *progress;
};

/* Fills `cluster`, of which the caller has set its part. */
MUST_CHECK enum status survey_collect(struct arena *arena, const struct survey_request *request,
                                      struct found_cluster *cluster, struct error *err);

#endif
