/* SPDX-License-Identifier: MIT */
/*
 * Reads a line of JSON of which a schema lists only a part. The other members are skipped without
 * being parsed, which is several times faster than parsing them.
 *
 * Two keys have a special meaning. An OBJECT with the keys "0", "1" ... is written as an array. If
 * it also has the key "*", a LIST of it is written as an object, and "*" is the name of each
 * member.
 */
#ifndef ORDEAL_LIB_SCHEMA_SCHEMA_TEXT_H
#define ORDEAL_LIB_SCHEMA_SCHEMA_TEXT_H

#include "lib/schema/schema.h"

/*
 * Fills the zeroed `out`. Returns the first problem, or NULL. The schema must not have VALUES,
 * ON_SUCCESS or an object of more than 64 fields.
 */
const char *schema_read_text(const struct schema *schema, const char *text, struct arena *arena,
                             void *out);

#endif
