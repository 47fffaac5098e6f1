/* SPDX-License-Identifier: MIT */
#include "lib/schema/schema_text.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/schema/schema_internal.h"

enum { MOST_DIGITS = 18 }; /* that always fit into an int64_t */
enum { MOST_FIELDS = 64 };

/* Functions that take `at` return the position after what they read, or NULL for a syntax error. */

struct key {
    const char *text;
    size_t length;
};

/* The member of a struct that a value is read into. */
struct target {
    const struct schema_field *field;
    void *out;
    struct place place;
    const struct schema_reader *reader;
};

static const char *select_value(const struct target *target, const struct key *name,
                                const char *at);

/* --- scanning --------------------------------------------------------------------------------- */

static const char *skip_blanks(const char *at)
{
    while (*at == ' ' || *at == '\t' || *at == '\r' || *at == '\n')
        at++;
    return at;
}

/* Also stops at the end of the text. */
static const char *next_punctuation(const char *at)
{
    static const bool stops[256] = {['\0'] = true, ['"'] = true, ['\\'] = true, [','] = true,
                                    ['{'] = true,  ['}'] = true, ['['] = true,  [']'] = true};

    while (!stops[(unsigned char) *at])
        at++;
    return at;
}

static const char *skip_string(const char *at)
{
    while (*(at = next_punctuation(at + 1)) != '"') {
        at += *at == '\\';
        if (*at == '\0')
            return NULL;
    }
    return at + 1;
}

/* Stops at the comma or bracket that follows the value. */
static const char *skip_value(const char *at)
{
    for (size_t depth = 0; at != NULL && *(at = next_punctuation(at)) != '\0';) {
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

static void store(const struct target *target, const json_t *value)
{
    schema_read_field(target->field, NULL, value, target->out, &target->place, target->reader);
}

/* Nearly all values are counters, for which jansson's parser is many times slower. */
static const char *take_value(const struct target *target, const char *at, const char *end)
{
    OWNED_JSON json_t *value = NULL;
    const char *digit = at;
    int64_t number = 0;

    if (end == NULL || end == at)
        return NULL;
    for (; digit < end && digit - at < MOST_DIGITS && *digit >= '0' && *digit <= '9'; digit++)
        number = number * 10 + (*digit - '0');
    if (digit == end && (end - at == 1 || *at > '0')) /* JSON has no leading zeros */
        value = json_integer(number);
    else
        value = json_loadb(at, (size_t) (end - at),
                           JSON_DECODE_ANY | JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, NULL);
    if (value == NULL)
        return NULL;
    store(target, value);
    return end;
}

struct object {
    const struct schema *schema;
    char *out;
    const struct place *place;
    const struct schema_reader *reader;
    bool *seen; /* for each field */
};

static struct target member_of(const struct object *object, const struct schema_field *field)
{
    return (struct target){
        field, object->out + field->offset, {object->place, field->key, 0}, object->reader};
}

static const char *select_member(const struct object *object, struct key key, const char *at)
{
    const struct schema_field *field = field_of(object->schema, key);

    if (field == NULL)
        return skip_value(at);
    if (object->seen[field - object->schema->fields])
        return NULL;
    object->seen[field - object->schema->fields] = true;
    struct target member = member_of(object, field);
    return select_value(&member, NULL, at);
}

/* `name`: the value of the key "*", or NULL. */
static const char *select_object(struct object object, const struct key *name, const char *at)
{
    static const char positions[] = "0123456789-";
    bool is_array = *at == '[', seen[MOST_FIELDS] = {false};
    char closing = is_array ? ']' : '}';
    size_t fields = 0;

    while (object.schema->fields[fields].key != NULL)
        if (++fields > MOST_FIELDS)
            abort();
    object.seen = seen;
    at = skip_blanks(at + 1);
    for (size_t i = 0; at != NULL && *at != closing; i += positions[i + 1] != '\0') {
        struct key key = {&positions[i], 1};

        at = is_array ? at : read_key(at, &key);
        if (at != NULL)
            at = skip_comma(select_member(&object, key, at), closing);
    }
    for (size_t i = 0; i < fields; i++) {
        struct target member = member_of(&object, &object.schema->fields[i]);

        if (seen[i])
            continue;
        if (name == NULL || *member.field->key != '*')
            store(&member, NULL);
        else if (take_value(&member, name->text - 1, name->text + name->length + 1) == NULL)
            return NULL;
    }
    return at == NULL ? NULL : at + 1;
}

static const char *select_list(const struct target *list, const char *at)
{
    const struct schema_field field = {.type = SCHEMA_A, .of = list->field->of};
    size_t count = 0, room = 0, size = field.of()->size;
    bool by_name = *at == '{';
    char closing = by_name ? '}' : ']', *items = NULL;

    for (at = skip_blanks(at + 1); at != NULL && *at != closing; count++) {
        if (count == room) {
            room = 2 * room + 1;
            items = arena_grow(list->reader->arena, items, count, room, size);
        }
        struct target item = {
            &field, items + count * size, {&list->place, NULL, count}, list->reader};
        struct key name = {0};

        at = by_name ? read_key(at, &name) : at;
        if (at != NULL)
            at = skip_comma(select_value(&item, by_name ? &name : NULL, at), closing);
    }
    const struct any_list read = {count, items};
    memcpy(list->out, &read, sizeof read);
    return at == NULL ? NULL : at + 1;
}

static bool has_key(const struct schema *schema, char key)
{
    return field_of(schema, (struct key){&key, 1}) != NULL;
}

/* A value of another type than its field's is left to schema_read_field(). */
static const char *select_value(const struct target *target, const struct key *name, const char *at)
{
    const struct schema_field *field = target->field;

    if (field->type == SCHEMA_LIST && *at == (has_key(field->of(), '*') ? '{' : '['))
        return select_list(target, at);
    if (field->type != SCHEMA_A || *at != (has_key(field->of(), '0') ? '[' : '{'))
        return take_value(target, at, skip_value(at));
    void *out = schema_nested(field, target->out, target->reader->arena);
    return select_object((struct object){field->of(), out, &target->place, target->reader, NULL},
                         name, at);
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
    struct first_problem first = {.arena = arena};
    const struct schema_reader reader = {arena, keep_first, &first};
    const struct object object = {.schema = schema, .out = out, .reader = &reader};
    const char *at = skip_blanks(text), *end = *at == '{' ? select_object(object, NULL, at) : NULL;

    if (end == NULL || *skip_blanks(end) != '\0') {
        memset(out, 0, schema->size);
        return "invalid JSON";
    }
    return first.text;
}
