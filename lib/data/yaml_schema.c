/* SPDX-License-Identifier: MIT */
#include "lib/data/yaml_schema.h"

#include <ctype.h>
#include <string.h>

#include "lib/base/buffer.h"
#include "lib/base/owned.h"

/* An unquoted 15 or yes is a text for the reader, but not for an editor. */
static json_t *scalar(void)
{
    return json_pack("{s:[sss]}", "type", "string", "number", "boolean");
}

static json_t *either(json_t *one, json_t *other)
{
    return json_pack("{s:[oo]}", "anyOf", one, other);
}

static json_t *list_of(json_t *item)
{
    return json_pack("{s:s, s:o}", "type", "array", "items", item);
}

static json_t *or_null(json_t *schema)
{
    return either(schema, json_pack("{s:s}", "type", "null"));
}

/* The patterns of JSON schemas have no flag for this. */
static json_t *in_any_case(const json_t *words)
{
    OWNED_BUFFER struct buffer pattern = BUFFER(64 * 1024);

    for (size_t i = 0; i < json_array_size(words); i++) {
        buffer_puts(&pattern, i == 0 ? "^(" : "|");
        for (const char *at = json_string_value(json_array_get(words, i)); *at != '\0'; at++)
            if (isalpha((unsigned char) *at))
                buffer_printf(&pattern, "[%c%c]", toupper((unsigned char) *at),
                              tolower((unsigned char) *at));
            else
                buffer_printf(&pattern, "[%c]", *at);
    }
    buffer_puts(&pattern, ")$");
    return json_pack("{s:s, s:s}", "type", "string", "pattern", buffer_text(&pattern));
}

json_t *yaml_schema_of_words(json_t *words)
{
    json_t *others = in_any_case(words);

    return either(json_pack("{s:o}", "enum", words), others);
}

static json_t *boolean(void)
{
    OWNED_JSON json_t *words = json_pack("[ssssss]", "yes", "no", "on", "off", "true", "false");

    return either(json_pack("{s:s}", "type", "boolean"), in_any_case(words));
}

static json_t *choice(const char *choices)
{
    json_t *words = json_array();
    bool any_boolean = false, value;

    while (*choices != '\0') {
        size_t length = strcspn(choices, "|");
        json_t *word = json_stringn(choices, length);

        any_boolean = any_boolean || param_boolean(json_string_value(word), &value);
        json_array_append_new(words, word);
        choices += length + (choices[length] == '|');
    }
    json_t *schema = yaml_schema_of_words(words);
    return any_boolean ? either(schema, boolean()) : schema;
}

static json_t *quantity(const char *example)
{
    return json_pack("{s:[ss], s:[s]}", "type", "string", "number", "examples", example);
}

json_t *yaml_schema_one_or_list(json_t *item)
{
    return either(json_incref(item), list_of(item));
}

json_t *yaml_schema_or_scalar(json_t *schema)
{
    return either(schema, scalar());
}

json_t *yaml_schema_of_mapping(json_t *properties)
{
    json_object_set_new(properties, "<<", json_object());
    return json_pack("{s:[ss], s:o, s:b}", "type", "object", "null", "properties", properties,
                     "additionalProperties", false);
}

static json_t *of_type(enum yaml_type type, const char *choices)
{
    switch (type) {
    case YAML_TEXT:
        return scalar();
    case YAML_PATH:
        return json_pack("{s:s, s:s}", "type", "string", "pattern", "^/");
    case YAML_CHOICE:
        return choice(choices);
    case YAML_BOOLEAN:
        return boolean();
    case YAML_INTEGER:
        return json_pack("{s:[ss], s:s}", "type", "integer", "string", "pattern", "^[-+]?[0-9]");
    case YAML_DURATION:
        return quantity("30s");
    case YAML_SIZE:
        return quantity("64MB");
    case YAML_RATE:
        return quantity("100/s");
    case YAML_PERCENT:
        return quantity("80%");
    case YAML_TEXTS:
    case YAML_COMMAND:
        return yaml_schema_one_or_list(scalar());
    case YAML_NODE:
    case YAML_END:
        break;
    }
    return json_object();
}

static json_t *of_field(const struct yaml_field *field)
{
    json_t *schema = field->schema != NULL   ? field->schema()
                     : field->fields != NULL ? yaml_schema_of_fields(field->fields)
                                             : of_type(field->type, field->choices);

    if (field->list)
        schema = list_of(schema);
    schema = field->required ? schema : or_null(schema);
    if (field->help != NULL)
        json_object_set_new(schema, "description", json_string(field->help));
    return schema;
}

json_t *yaml_schema_of_fields(const struct yaml_field *fields)
{
    json_t *properties = json_object(), *required = json_array();

    for (; fields->type != YAML_END; fields++) {
        json_object_set_new(properties, fields->name, of_field(fields));
        if (fields->required)
            json_array_append_new(required, json_string(fields->name));
    }
    json_t *schema = yaml_schema_of_mapping(properties);
    json_object_set_new(schema, "required", required);
    return schema;
}

static json_t *of_param(const struct param *param, json_t *(*nodes)(void) )
{
    static const enum yaml_type types[] = {
        [PARAM_STRING] = YAML_TEXT,        [PARAM_CHOICE] = YAML_CHOICE,
        [PARAM_BOOLEAN] = YAML_BOOLEAN,    [PARAM_INTEGER] = YAML_INTEGER,
        [PARAM_DURATION] = YAML_DURATION,  [PARAM_SIZE] = YAML_SIZE,
        [PARAM_THROUGHPUT] = YAML_TEXT,    [PARAM_RATE] = YAML_RATE,
        [PARAM_PERCENTAGE] = YAML_PERCENT, [PARAM_NODES] = YAML_NODE,
    };

    if (param->type == PARAM_NODES && nodes != NULL)
        return nodes();
    return of_type(param->settings ? YAML_NODE : types[param->type], param->choices);
}

/* None is required: a step's target can supply a fault's parameters. */
json_t *yaml_schema_of_params(const struct param *params, json_t *(*nodes)(void) )
{
    json_t *properties = json_object();

    for (; params != NULL && params->type != PARAM_END; params++) {
        json_t *schema = or_null(of_param(params, nodes));

        json_object_set_new(schema, "description", json_string(params->help));
        if (params->fallback != NULL)
            json_object_set_new(schema, "default", json_string(params->fallback));
        json_object_set_new(properties, params->name, schema);
    }
    return yaml_schema_of_mapping(properties);
}

json_t *yaml_schema_of_file(const char *format, const struct yaml_field *fields)
{
    json_t *schema = json_pack("{s:s, s:s}", "$schema", "http://json-schema.org/draft-07/schema#",
                               "title", format);

    json_object_update_new(schema, yaml_schema_of_fields(fields));
    json_object_set_new(json_object_get(schema, "properties"), "schema",
                        json_pack("{s:s}", "const", format));
    json_object_set_new(schema, "patternProperties", json_pack("{s:{}}", "^x-"));
    return schema;
}
