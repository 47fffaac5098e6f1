/* SPDX-License-Identifier: MIT */
/* The redaction of lib/base/redact.h for JSON. */
#ifndef ORDEAL_LIB_DATA_JSON_REDACT_H
#define ORDEAL_LIB_DATA_JSON_REDACT_H

#include <jansson.h>

#include "lib/base/arena.h"

struct json_redaction {
    char *(*redact)(struct arena *arena, const char *text);
    const char *const *kept; /* the keys, up to NULL, whose values stay at any depth; or NULL */
};

/*
 * A copy without the secrets in its strings and keys; the caller owns it. A string that is only a
 * name, a path or a number stays, so that a password that equals a node's name breaks no reference.
 */
json_t *json_redacted(const json_t *json, struct json_redaction how);

#endif
