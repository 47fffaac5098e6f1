/* SPDX-License-Identifier: MIT */
/* What schema_text.c and schema_write.c share with schema.c. */
#ifndef ORDEAL_LIB_SCHEMA_SCHEMA_INTERNAL_H
#define ORDEAL_LIB_SCHEMA_SCHEMA_INTERNAL_H

#include "lib/schema/schema.h"

/* Where a value stands; it becomes text only for a problem. */
struct place {
    const struct place *parent;
    const char *key; /* NULL: an item of an array */
    size_t index;
};

/* The layout of every LIST. */
struct any_list {
    size_t count;
    const void *items;
};

bool schema_may_be_absent(const struct schema_field *field);
/* Whether the object has `error` or `skipped`, which excuses its members that are ON_SUCCESS. */
bool schema_reports_failure(const json_t *object);
/* The struct of a member of type A, which is allocated if the member is a pointer. */
void *schema_nested(const struct schema_field *field, void *member, struct arena *arena);
/* `value` is NULL if the key is missing. `object`, which has it, matters only for ON_SUCCESS. */
bool schema_read_field(const struct schema_field *field, const json_t *object, const json_t *value,
                       void *out, const struct place *place, const struct schema_reader *reader);

#endif
