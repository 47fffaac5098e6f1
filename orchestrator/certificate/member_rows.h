/* SPDX-License-Identifier: MIT */
/* What a certificate says of each member. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_MEMBER_ROWS_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_MEMBER_ROWS_H

#include "orchestrator/certificate/verdict.h"

/* A certified_member for each database node of the description. */
json_t *member_rows_json(struct arena *arena, const struct entries *entries, struct values nodes);

#endif
