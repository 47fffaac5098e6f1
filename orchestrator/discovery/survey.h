/* SPDX-License-Identifier: MIT */
/* Finds a running cluster's members over SSH and collects their facts, without changing anything.
 */
#ifndef ORDEAL_ORCHESTRATOR_DISCOVERY_SURVEY_H
#define ORDEAL_ORCHESTRATOR_DISCOVERY_SURVEY_H

#include <stdio.h>

#include "orchestrator/discovery/facts.h"

struct survey_request {
    struct texts members;  /* SSH destinations; the others are found from the first */
    struct texts clients;  /* the first member's user is the default for both lists */
    struct texts excluded; /* names or addresses of members to leave out */
    int64_t port;          /* of PostgreSQL; 0: the only server on the first host */
    FILE *progress;
};

/* Fills `cluster`, of which the caller has set its part. */
enum status survey_collect(struct arena *arena, const struct survey_request *request,
                           struct found_cluster *cluster, struct error *err);

#endif
