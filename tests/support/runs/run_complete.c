/* SPDX-License-Identifier: MIT */
/* Lets a test give only those members of an event that it is about. */
#include "lib/data/json.h"
#include "orchestrator/record/events.h"
#include "tests/support/runs/run_parts.h"

static json_t *blank(const struct schema_field *field)
{
    static const char *const texts[] = {
        [SCHEMA_TEXT] = "\"\"",  [SCHEMA_INT] = "0",       [SCHEMA_REAL] = "0.0",
        [SCHEMA_FLAG] = "false", [SCHEMA_LSN] = "\"0/0\"", [SCHEMA_SET_OF] = "[]",
        [SCHEMA_TEXTS] = "[]",   [SCHEMA_VALUES] = "{}",   [SCHEMA_A] = "{}",
        [SCHEMA_LIST] = "[]"};

    if (field->presence == SCHEMA_NULLABLE)
        return json_null();
    if (field->type == SCHEMA_ONE_OF)
        return json_string(field->words[1]);
    return json_loads(texts[field->type], JSON_DECODE_ANY, NULL);
}

static void complete(const struct schema *schema, json_t *object)
{
    bool failed = json_object_get(object, "error") || json_object_get(object, "skipped");

    for (const struct schema_field *field = schema->fields; field->key != NULL; field++) {
        if (json_object_get(object, field->key) == NULL && field->presence != SCHEMA_OPTIONAL &&
            !(failed && field->presence == SCHEMA_ON_SUCCESS))
            json_object_set_new(object, field->key, blank(field));
        json_t *value = json_object_get(object, field->key);
        if (field->type == SCHEMA_A && json_is_object(value))
            complete(field->of(), value);
        for (size_t i = 0; field->type == SCHEMA_LIST && i < json_array_size(value); i++)
            complete(field->of(), json_array_get(value, i));
    }
}

void run_complete(json_t *event)
{
    enum event_kind kind = event_kind_of(json_text(event, "event", ""));

    if (kind != EVENT_KINDS)
        complete(event_types[kind].schema(), event);
}
