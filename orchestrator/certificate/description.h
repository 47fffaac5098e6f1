/* SPDX-License-Identifier: MIT */
/*
 * What a certificate states of its cluster. A description has nothing that a failover, a rebuild or
 * a reboot changes, and no secret. What could not be read is null.
 *
 * Issued certificates are compared with it: add a new fact under a new key that is always present,
 * and keep the keys and the form of the existing values.
 */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_DESCRIPTION_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_DESCRIPTION_H

#include "orchestrator/audit/facts.h"

/* The caller owns it. */
json_t *description_of(const struct facts *facts);

struct description_changes {
    json_t *changed; /* "nodes.n1.settings.fsync: on -> off" */
    json_t *unknown; /* the names of what is null now */
};

/* Ignores the keys that the release which wrote `before` did not know. The arena owns the arrays.
 */
struct description_changes description_compare(struct arena *arena, const json_t *before,
                                               const json_t *now);
/* Its values by their paths, such as "nodes.n1.kernel"; an array is one value. The caller owns it.
 */
json_t *description_flatten(const json_t *description);
/* A value of it for people. */
const char *description_text(struct arena *arena, const json_t *value);

#endif
