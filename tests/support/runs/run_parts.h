/* SPDX-License-Identifier: MIT */
/* What the two halves of the run builder share: planting (run_builder.c), the standard run. */
#ifndef ORDEAL_TESTS_SUPPORT_RUN_PARTS_H
#define ORDEAL_TESTS_SUPPORT_RUN_PARTS_H

#include "tests/support/runs/run_builder.h"

struct built_node {
    const char *name;
    int64_t offset_s; /* of its clock to the orchestrator's */
};
extern const struct built_node run_nodes[RUN_NODES];

/* Place of a client in run->sequences. */
size_t run_client_index(uint32_t client);
size_t run_add_ledger(struct run_builder *run);
void run_append_token(struct run_present *set, struct run_token token);
/* Adds the required members that an event lacks, with values that mean nothing. */
void run_complete(json_t *event);
/* The same for any object that has a table. */
struct schema;
void run_complete_object(const struct schema *schema, json_t *object);

#endif
