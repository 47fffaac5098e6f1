/* SPDX-License-Identifier: MIT */
/* Lets a test give only those members of an event that it is about. */
#include "lib/data/json.h"
#include "orchestrator/record/events.h"
#include "tests/support/runs/run_parts.h"

static json_t *blank(const struct schema_field *field)
{
    if (field->presence == SCHEMA_NULLABLE)
        return json_null();
    switch (field->type) {
    case SCHEMA_TEXT:
        return json_string("");
    case SCHEMA_INT:
        return json_integer(0);
    case SCHEMA_REAL:
        return json_real(0);
    case SCHEMA_FLAG:
        return json_false();
    case SCHEMA_LSN:
        return json_string("0/0");
    case SCHEMA_ONE_OF:
        return json_string(field->words[1]);
    case SCHEMA_VALUES:
    case SCHEMA_A:
        return json_object();
    default:
        return json_array();
    }
}

void run_complete_object(const struct schema *schema, json_t *object)
{
    bool failed = json_object_get(object, "error") || json_object_get(object, "skipped");

    for (const struct schema_field *field = schema->fields; field->key != NULL; field++) {
        json_t *value = json_object_get(object, field->key);

        if (value == NULL && field->presence != SCHEMA_OPTIONAL &&
            !(failed && field->presence == SCHEMA_ON_SUCCESS)) {
            value = blank(field);
            json_object_set_new_nocheck(object, field->key, value);
        }
        if (field->type == SCHEMA_A && json_is_object(value))
            run_complete_object(field->of(), value);
        for (size_t i = 0; field->type == SCHEMA_LIST && i < json_array_size(value); i++)
            run_complete_object(field->of(), json_array_get(value, i));
    }
}

void run_complete(json_t *event)
{
    enum event_kind kind = event_kind_of(json_text(event, "event", ""));

    if (kind != EVENT_KINDS)
        run_complete_object(event_types[kind].schema(), event);
}
