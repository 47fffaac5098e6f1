/* SPDX-License-Identifier: MIT */
#include "lib/schema/schema_text.h"

#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { MOST_DIGITS = 18 }; /* that always fit into an int64_t */

/*
 * Functions that take `at` return the position after what they read, or NULL for a syntax error.
 * The caller owns the JSON value that they set, also after an error.
 */

struct key {
    const char *text;
    size_t length;
};

static const char *select_value(const struct schema_field *field, const char *at,
                                json_t **ret_value);

/* --- scanning --------------------------------------------------------------------------------- */

static const char *skip_blanks(const char *at)
{
    while (*at == ' ' || *at == '\t' || *at == '\r' || *at == '\n')
        at++;
    return at;
}

static const char *skip_string(const char *at)
{
    for (at++; *at != '"'; at++) {
        at += *at == '\\';
        if (*at == '\0')
            return NULL;
    }
    return at + 1;
}

/* Stops at the comma or bracket that follows the value. */
static const char *skip_value(const char *at)
{
    for (size_t depth = 0; at != NULL && *at != '\0';) {
        bool closes = *at == '}' || *at == ']';

        if (depth == 0 && (closes || *at == ','))
            return at;
        depth += *at == '{' || *at == '[';
        depth -= closes;
        at = *at == '"' ? skip_string(at) : at + 1;
    }
    return NULL;
}

static const char *read_key(const char *at, struct key *key)
{
    const char *end = *at == '"' ? skip_string(at) : NULL;

    if (end == NULL)
        return NULL;
    *key = (struct key){at + 1, (size_t) (end - at) - 2};
    end = skip_blanks(end);
    return *end == ':' ? skip_blanks(end + 1) : NULL;
}

/* From the end of an item to the next item, or to the closing bracket. */
static const char *skip_comma(const char *at, char closing)
{
    if (at == NULL)
        return NULL;
    at = skip_blanks(at);
    if (*at == ',')
        return skip_blanks(at + 1);
    return *at == closing ? at : NULL;
}

/* --- selecting -------------------------------------------------------------------------------- */

static const struct schema_field *field_of(const struct schema *schema, struct key key)
{
    for (const struct schema_field *field = schema->fields; field->key != NULL; field++)
        if (*field->key == *key.text && strncmp(field->key, key.text, key.length) == 0 &&
            field->key[key.length] == '\0')
            return field;
    return NULL;
}

/* Nearly all values are counters, for which jansson's parser is many times slower. */
static const char *take_value(const char *at, json_t **ret_value)
{
    const char *end = skip_value(at), *digit = at;
    int64_t number = 0;

    if (end == NULL || end == at)
        return NULL;
    for (; digit < end && digit - at < MOST_DIGITS && *digit >= '0' && *digit <= '9'; digit++)
        number = number * 10 + (*digit - '0');
    if (digit == end && (end - at == 1 || *at > '0')) /* JSON has no leading zeros */
        *ret_value = json_integer(number);
    else
        *ret_value = json_loadb(at, (size_t) (end - at),
                                JSON_DECODE_ANY | JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, NULL);
    return *ret_value == NULL ? NULL : end;
}

static const char *select_member(const struct schema_field *field, const char *at, json_t *object)
{
    json_t *value = NULL;

    if (field == NULL)
        return skip_value(at);
    size_t before = json_object_size(object);
    at = select_value(field, at, &value);
    json_object_set_new_nocheck(object, field->key, value);
    return json_object_size(object) > before ? at : NULL; /* else the key occurs twice */
}

/* `name`: the value of the key "*", or NULL. A value of another type is left to schema_read(). */
static const char *select_object(const struct schema *schema, const struct key *name,
                                 const char *at, json_t **ret_object)
{
    static const char positions[] = "0123456789-";
    bool is_array = field_of(schema, (struct key){"0", 1}) != NULL;
    char closing = is_array ? ']' : '}';

    if (*at != (is_array ? '[' : '{'))
        return take_value(at, ret_object);
    *ret_object = json_object();
    if (name != NULL &&
        json_object_set_new(*ret_object, "*",
                            json_loadb(name->text - 1, name->length + 2,
                                       JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL)) != 0)
        return NULL;
    at = skip_blanks(at + 1);
    for (size_t i = 0; at != NULL && *at != closing; i += positions[i + 1] != '\0') {
        struct key key = {&positions[i], 1};

        at = is_array ? at : read_key(at, &key);
        if (at != NULL)
            at = skip_comma(select_member(field_of(schema, key), at, *ret_object), closing);
    }
    return at == NULL ? NULL : at + 1;
}

static const char *select_list(const struct schema *schema, const char *at, json_t **ret_list)
{
    bool by_name = schema_find(schema, "*") != NULL;
    char closing = by_name ? '}' : ']';

    if (*at != (by_name ? '{' : '['))
        return take_value(at, ret_list);
    *ret_list = json_array();
    for (at = skip_blanks(at + 1); at != NULL && *at != closing;) {
        struct key name = {0};
        json_t *item = NULL;

        at = by_name ? read_key(at, &name) : at;
        if (at != NULL)
            at = skip_comma(select_object(schema, by_name ? &name : NULL, at, &item), closing);
        json_array_append_new(*ret_list, item);
    }
    return at == NULL ? NULL : at + 1;
}

static const char *select_value(const struct schema_field *field, const char *at,
                                json_t **ret_value)
{
    if (field->type == SCHEMA_A)
        return select_object(field->of(), NULL, at, ret_value);
    if (field->type == SCHEMA_LIST)
        return select_list(field->of(), at, ret_value);
    return take_value(at, ret_value);
}

/* --- reading ---------------------------------------------------------------------------------- */

struct first_problem {
    struct arena *arena;
    const char *text;
};

static void keep_first(void *argument, enum schema_problem problem, const char *key,
                       const char *text)
{
    struct first_problem *first = argument;

    if (problem == SCHEMA_UNREADABLE && first->text == NULL)
        first->text = arena_printf(first->arena, "\"%s\" %s", key, text);
}

const char *schema_read_text(const struct schema *schema, const char *text, struct arena *arena,
                             void *out)
{
    OWNED_JSON json_t *json = NULL;
    struct first_problem first = {.arena = arena};
    const char *end = select_object(schema, NULL, skip_blanks(text), &json);

    if (end == NULL || *skip_blanks(end) != '\0')
        return "invalid JSON";
    schema_read(schema, json, out, &(struct schema_reader){arena, keep_first, &first});
    return first.text;
}
