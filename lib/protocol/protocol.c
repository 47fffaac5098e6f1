/* SPDX-License-Identifier: MIT */
#include "lib/protocol/protocol.h"

#include <assert.h>
#include <string.h>

#include "lib/base/owned.h"

#define METHOD(name, key, flags, help, request, reply)                                             \
    OBJECT(name##_request, request) OBJECT(name##_reply, reply)
#define SCHEMA_FILE "lib/protocol/protocol.def"
#include "lib/schema/schema_tables.def"

const struct protocol_method protocol_methods[METHOD_COUNT] = {
#define WORDS(...)
#define OBJECT(...)
#define METHOD(name, key, flags, help, ...)                                                        \
    {key, help, flags, name##_request_schema, name##_reply_schema},
#define SCHEMA_FILE "lib/protocol/protocol.def"
#include "lib/schema/schema_expand.def"
};

const struct protocol_method *protocol_find(const char *name)
{
    for (size_t i = 0; i < METHOD_COUNT; i++)
        if (strcmp(protocol_methods[i].name, name) == 0)
            return &protocol_methods[i];
    return NULL;
}

enum status protocol_read_request(struct arena *arena, const struct protocol_method *method,
                                  const json_t *json, const void **ret_request, struct error *err)
{
    void *request = arena_alloc(arena, method->request()->size);

    TRY(schema_load(arena, method->request(), json, method->name, true, request, err));
    *ret_request = request;
    return STATUS_OK;
}

const struct schema *protocol_reply_schema(const struct protocol_method *method, const json_t *json,
                                           size_t index)
{
    const struct values reply = {json};
    const struct schema *schemas[4] = {method->reply()};

    if (method == &protocol_methods[METHOD_postgres_state] && values_is_true(reply, "accepting") &&
        !values_is_object(values_in(reply, "reached"))) {
        schemas[1] = server_answer_schema();
        schemas[2] = values_is_true(reply, "in_recovery") ? standby_answer_schema() : NULL;
    }
    if (method == &protocol_methods[METHOD_postgres_preflight] &&
        !values_is_object(values_in(reply, "database_error")))
        schemas[1] = preflight_database_schema();
    return schemas[index];
}

enum status protocol_check_reply(const struct protocol_method *method, const json_t *json,
                                 bool strict, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct schema *schema;

    for (size_t i = 0; (schema = protocol_reply_schema(method, json, i)) != NULL; i++) {
        if (schema_load(arena, schema, json, "invalid reply", strict && i == 0,
                        arena_alloc(arena, schema->size), err) == STATUS_OK)
            continue;
        if (err != NULL)
            err->code = STATUS_PROTOCOL;
        return STATUS_PROTOCOL;
    }
    return STATUS_OK;
}

const void *protocol_reply(struct arena *arena, const struct protocol_method *method,
                           const json_t *json)
{
    if (json == NULL)
        return NULL;
    struct values *reply = arena_alloc(arena, method->reply()->size);
    enum status status = schema_load(arena, method->reply(), json, "", false, reply, NULL);

    assert(status == STATUS_OK);
    *reply = (struct values){json}; /* the first member of every reply */
    return reply;
}
