/* SPDX-License-Identifier: MIT */
/* Finds the members of a JSON document that its table requires, and spoils them. */
#ifndef ORDEAL_TESTS_SUPPORT_REQUIRED_FIELDS_H
#define ORDEAL_TESTS_SUPPORT_REQUIRED_FIELDS_H

#include "lib/protocol/protocol.h"

struct required_field {
    struct required_field *next;
    const char *path; /* as errors name it: "effect.state", "files[0].size" */
    json_t *object;
    const char *key;
    enum schema_type type;
};

/* Puts them before `list`. Of an array, only the first item is examined. */
static inline struct required_field *required_fields(struct arena *arena,
                                                     const struct schema *schema, json_t *object,
                                                     const char *prefix,
                                                     struct required_field *list)
{
    for (const struct schema_field *field = schema->fields; field->key != NULL; field++) {
        json_t *value = json_object_get(object, field->key);
        const char *path = arena_printf(arena, "%s%s", prefix, field->key);

        if (value != NULL && field->presence != SCHEMA_OPTIONAL) {
            struct required_field *found = arena_alloc(arena, sizeof *found);

            *found = (struct required_field) {list, path, object, field->key, field->type};
            list = found;
        }
        if (field->type == SCHEMA_A || field->type == SCHEMA_LIST)
            list = required_fields(
                arena, field->of(), field->type == SCHEMA_A ? value : json_array_get(value, 0),
                arena_printf(arena, "%s%s.", path, field->type == SCHEMA_A ? "" : "[0]"), list);
    }
    return list;
}

static inline struct required_field *
required_of_reply(struct arena *arena, const struct protocol_method *method, json_t *reply)
{
    struct required_field *list = NULL;
    const struct schema *schema;

    for (size_t i = 0; (schema = protocol_reply_schema(method, reply, i)) != NULL; i++)
        list = required_fields(arena, schema, reply, "", list);
    return list;
}

/* Removes the member, or gives it another type. */
static inline void required_field_spoil(const struct required_field *field, bool remove)
{
    if (remove)
        json_object_del(field->object, field->key);
    else
        json_object_set_new(field->object, field->key,
                            field->type == SCHEMA_FLAG ? json_string("yes") : json_true());
}

#endif
