/* SPDX-License-Identifier: MIT */
#include "lib/schema/schema_text.h"

#include <string.h>

#include "lib/base/buffer.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { MOST_SELECTED_BYTES = 16 * 1024 * 1024 };

/* Functions that take `at` return the position after what they read, or NULL for a syntax error. */

struct key {
    const char *text;
    size_t length;
};

static const char *select_value(const struct schema_field *field, const char *at,
                                struct buffer *out);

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
        if (strncmp(field->key, key.text, key.length) == 0 && field->key[key.length] == '\0')
            return field;
    return NULL;
}

static void put_comma(struct buffer *out)
{
    char last = out->data[out->length - 1];

    if (last != '{' && last != '[')
        buffer_puts(out, ",");
}

static const char *copy_value(const char *at, struct buffer *out)
{
    const char *end = skip_value(at);

    if (end != NULL)
        buffer_append(out, at, (size_t) (end - at));
    return end;
}

static const char *select_member(const struct schema_field *field, const char *at,
                                 struct buffer *out)
{
    if (field == NULL)
        return skip_value(at);
    put_comma(out);
    buffer_puts(out, "\"");
    buffer_puts(out, field->key);
    buffer_puts(out, "\":");
    return select_value(field, at, out);
}

/* `name`: the value of the key "*", or NULL. A value of another type is left to schema_read(). */
static const char *select_object(const struct schema *schema, const struct key *name,
                                 const char *at, struct buffer *out)
{
    static const char positions[] = "0123456789-";
    bool is_array = schema_find(schema, "0") != NULL;
    char closing = is_array ? ']' : '}';

    if (*at != (is_array ? '[' : '{'))
        return copy_value(at, out);
    buffer_puts(out, "{");
    if (name != NULL)
        buffer_printf(out, "\"*\":\"%.*s\"", (int) name->length, name->text);
    at = skip_blanks(at + 1);
    for (size_t i = 0; at != NULL && *at != closing; i += positions[i + 1] != '\0') {
        struct key key = {&positions[i], 1};

        at = is_array ? at : read_key(at, &key);
        if (at != NULL)
            at = skip_comma(select_member(field_of(schema, key), at, out), closing);
    }
    buffer_puts(out, "}");
    return at == NULL ? NULL : at + 1;
}

static const char *select_list(const struct schema *schema, const char *at, struct buffer *out)
{
    bool by_name = schema_find(schema, "*") != NULL;
    char closing = by_name ? '}' : ']';

    if (*at != (by_name ? '{' : '['))
        return copy_value(at, out);
    buffer_puts(out, "[");
    for (at = skip_blanks(at + 1); at != NULL && *at != closing;) {
        struct key name = {0};

        put_comma(out);
        at = by_name ? read_key(at, &name) : at;
        if (at != NULL)
            at = skip_comma(select_object(schema, by_name ? &name : NULL, at, out), closing);
    }
    buffer_puts(out, "]");
    return at == NULL ? NULL : at + 1;
}

static const char *select_value(const struct schema_field *field, const char *at,
                                struct buffer *out)
{
    if (field->type == SCHEMA_A)
        return select_object(field->of(), NULL, at, out);
    if (field->type == SCHEMA_LIST)
        return select_list(field->of(), at, out);
    return copy_value(at, out);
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
    OWNED_BUFFER struct buffer selected = BUFFER(MOST_SELECTED_BYTES);
    OWNED_JSON json_t *json = NULL;
    struct first_problem first = {.arena = arena};
    const char *end = select_object(schema, NULL, skip_blanks(text), &selected);

    if (selected.overflow)
        return "the line is too long";
    if (end == NULL || *skip_blanks(end) != '\0' ||
        json_parse_text(buffer_text(&selected), selected.length, &json, NULL) != STATUS_OK)
        return "invalid JSON";
    schema_read(schema, json, out, &(struct schema_reader){arena, keep_first, &first});
    return first.text;
}
