/* SPDX-License-Identifier: MIT */
#include "lib/schema/schema.h"

#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/data/wrap.h"
#include "lib/pg/pg.h"
#include "lib/schema/schema_internal.h"

enum { WIDTH = 100, KEY_WIDTH = 28 };

static bool read_object(const struct schema *schema, const json_t *json, void *out,
                        const struct place *place, const struct schema_reader *reader);

/* "a string", "an integer" ... */
static const char *schema_type_name(enum schema_type type)
{
    static const char *const names[] = {
        [SCHEMA_TEXT] = "a string",       [SCHEMA_INT] = "an integer",
        [SCHEMA_REAL] = "a number",       [SCHEMA_FLAG] = "a boolean",
        [SCHEMA_LSN] = "an LSN",          [SCHEMA_ONE_OF] = "a string",
        [SCHEMA_SET_OF] = "an array",     [SCHEMA_TEXTS] = "an array of strings",
        [SCHEMA_VALUES] = "an object",    [SCHEMA_A] = "an object",
        [SCHEMA_VALUE_LIST] = "an array", [SCHEMA_ANY] = "any value",
        [SCHEMA_LIST] = "an array"};

    return names[type];
}

const struct schema_field *schema_find(const struct schema *schema, const char *key)
{
    for (const struct schema_field *field = schema->fields; field->key != NULL; field++)
        if (strcmp(field->key, key) == 0)
            return field;
    return NULL;
}

/* --- problems --------------------------------------------------------------------------------- */

static const char *path_of(struct arena *arena, const struct place *place)
{
    const char *path = "";

    for (; place != NULL; place = place->parent)
        path = place->key == NULL ? arena_printf(arena, "[%zu]%s", place->index, path)
                                  : arena_printf(arena, ".%s%s", place->key, path);
    return path[0] == '.' ? path + 1 : path;
}

static bool unreadable(const struct schema_reader *reader, const struct place *place,
                       const char *text)
{
    reader->problem(reader->argument, SCHEMA_UNREADABLE, path_of(reader->arena, place), text);
    return false;
}

static bool mistyped(const struct schema_reader *reader, const struct place *place,
                     enum schema_type type)
{
    return unreadable(reader, place,
                      arena_printf(reader->arena, "is not %s", schema_type_name(type)));
}

/* --- values ----------------------------------------------------------------------------------- */

bool schema_may_be_absent(const struct schema_field *field)
{
    return field->presence == SCHEMA_NULLABLE || field->presence == SCHEMA_OPTIONAL;
}

static bool has_type(const json_t *json, enum schema_type type)
{
    switch (type) {
    case SCHEMA_TEXT:
    case SCHEMA_LSN:
    case SCHEMA_ONE_OF:
        return json_is_string(json) && strlen(json_string_value(json)) == json_string_length(json);
    case SCHEMA_INT:
        return json_is_integer(json);
    case SCHEMA_REAL:
        return json_is_number(json);
    case SCHEMA_FLAG:
        return json_is_boolean(json);
    case SCHEMA_SET_OF:
    case SCHEMA_TEXTS:
    case SCHEMA_VALUE_LIST:
    case SCHEMA_LIST:
        return json_is_array(json);
    case SCHEMA_VALUES:
    case SCHEMA_A:
        return json_is_object(json);
    case SCHEMA_ANY:
        return true;
    }
    return false;
}

unsigned schema_word(const char *const *words, const char *text)
{
    for (unsigned i = 1; words[i] != NULL; i++)
        if (strcmp(words[i], text) == 0)
            return i;
    return 0;
}

static bool read_word(const char *const *words, const json_t *json, unsigned *ret_value,
                      const struct place *place, const struct schema_reader *reader)
{
    if (!json_is_string(json))
        return mistyped(reader, place, SCHEMA_TEXT);
    *ret_value = schema_word(words, json_string_value(json));
    if (*ret_value != 0)
        return true;
    return unreadable(
        reader, place,
        arena_printf(reader->arena, "has the unknown value \"%.40s\"", json_string_value(json)));
}

static bool read_set(const char *const *words, const json_t *json, unsigned *set,
                     const struct place *place, const struct schema_reader *reader)
{
    for (size_t i = 0; i < json_array_size(json); i++) {
        unsigned word = 0;

        if (!read_word(words, json_array_get(json, i), &word, &(struct place){place, NULL, i},
                       reader))
            return false;
        *set |= 1U << word;
    }
    return true;
}

static bool read_texts(const json_t *json, struct texts *texts, const struct place *place,
                       const struct schema_reader *reader)
{
    const char **items = arena_array(reader->arena, json_array_size(json) + 1, sizeof *items);

    for (size_t i = 0; i < json_array_size(json); i++) {
        const char *text = json_string_value(json_array_get(json, i));

        if (text == NULL)
            return mistyped(reader, place, SCHEMA_TEXTS);
        items[i] = arena_strdup(reader->arena, text);
    }
    *texts = (struct texts){json_array_size(json), items};
    return true;
}

bool schema_in_range(int64_t value, int64_t most)
{
    return value >= -most - 1 && value <= most;
}

static bool read_integer(const struct schema_field *field, int64_t value, void *out,
                         const struct place *place, const struct schema_reader *reader)
{
    if (!schema_in_range(value, field->most))
        return unreadable(reader, place, "is out of range");
    if (schema_may_be_absent(field))
        *(struct opt_int *) out = (struct opt_int){value, true};
    else
        *(int64_t *) out = value;
    return true;
}

static bool read_lsn(const struct schema_field *field, const char *text, void *out,
                     const struct place *place, const struct schema_reader *reader)
{
    uint64_t lsn = pg_lsn_parse(text);

    if (schema_may_be_absent(field) && text[0] == '\0')
        return true;
    /* PostgreSQL 19 pads the second half. */
    if (lsn == 0 && strcmp(text, "0/0") != 0 && strcmp(text, "0/00000000") != 0)
        return mistyped(reader, place, SCHEMA_LSN);
    if (schema_may_be_absent(field))
        *(struct opt_lsn *) out = (struct opt_lsn){lsn, true};
    else
        *(uint64_t *) out = lsn;
    return true;
}

static bool read_list(const struct schema *schema, const json_t *json, void *out,
                      const struct place *place, const struct schema_reader *reader)
{
    char *items = arena_array(reader->arena, json_array_size(json), schema->size);
    struct any_list list = {json_array_size(json), items};
    bool readable = true;

    for (size_t i = 0; i < list.count; i++) {
        const struct place item = {place, NULL, i};

        if (!json_is_object(json_array_get(json, i)))
            return mistyped(reader, &item, SCHEMA_A);
        readable &=
            read_object(schema, json_array_get(json, i), items + i * schema->size, &item, reader);
    }
    memcpy(out, &list, sizeof list);
    return readable;
}

void *schema_nested(const struct schema_field *field, void *member, struct arena *arena)
{
    if (!schema_may_be_absent(field))
        return member;
    void *object = arena_alloc(arena, field->of()->size);
    memcpy(member, &object, sizeof object);
    return object;
}

/* `json` has the field's type. */
static bool read_value(const struct schema_field *field, const json_t *json, void *out,
                       const struct place *place, const struct schema_reader *reader)
{
    switch (field->type) {
    case SCHEMA_TEXT:
        *(const char **) out = arena_strdup(reader->arena, json_string_value(json));
        return true;
    case SCHEMA_INT:
        return read_integer(field, json_integer_value(json), out, place, reader);
    case SCHEMA_REAL:
        if (schema_may_be_absent(field))
            *(struct opt_real *) out = (struct opt_real){json_number_value(json), true};
        else
            *(double *) out = json_number_value(json);
        return true;
    case SCHEMA_FLAG:
        if (field->tristate)
            *(struct opt_flag *) out = (struct opt_flag){json_is_true(json), true};
        else
            *(bool *) out = json_is_true(json);
        return true;
    case SCHEMA_LSN:
        return read_lsn(field, json_string_value(json), out, place, reader);
    case SCHEMA_ONE_OF:
        return read_word(field->words, json, out, place, reader);
    case SCHEMA_SET_OF:
        return read_set(field->words, json, out, place, reader);
    case SCHEMA_TEXTS:
        return read_texts(json, out, place, reader);
    case SCHEMA_VALUES:
    case SCHEMA_VALUE_LIST:
    case SCHEMA_ANY:
        *(struct values *) out = (struct values){json};
        return true;
    case SCHEMA_A:
        return read_object(field->of(), json, schema_nested(field, out, reader->arena), place,
                           reader);
    case SCHEMA_LIST:
        return read_list(field->of(), json, out, place, reader);
    }
    return false;
}

/* --- objects ---------------------------------------------------------------------------------- */

/* A string that the struct promises is never NULL. */
static void leave_blank(const struct schema_field *field, void *out)
{
    if (schema_may_be_absent(field))
        return;
    if (field->type == SCHEMA_TEXT)
        *(const char **) out = "";
    if (field->type == SCHEMA_A)
        for (const struct schema_field *inner = field->of()->fields; inner->key != NULL; inner++)
            leave_blank(inner, (char *) out + inner->offset);
}

bool schema_reports_failure(const json_t *object)
{
    return json_is_object(json_object_get(object, "error")) ||
           json_is_string(json_object_get(object, "skipped"));
}

static bool is_excused(const struct schema_field *field, const json_t *object, const json_t *value)
{
    switch (field->presence) {
    case SCHEMA_REQUIRED:
        return false;
    case SCHEMA_ON_SUCCESS:
        return schema_reports_failure(object);
    case SCHEMA_NULLABLE:
        return value != NULL;
    case SCHEMA_OPTIONAL:
        return true;
    }
    return false;
}

bool schema_read_field(const struct schema_field *field, const json_t *object, const json_t *value,
                       void *out, const struct place *place, const struct schema_reader *reader)
{
    bool absent = value == NULL || json_is_null(value);

    if (!absent && has_type(value, field->type))
        return read_value(field, value, out, place, reader);
    leave_blank(field, out);
    if (absent && is_excused(field, object, value))
        return true;
    return value == NULL ? unreadable(reader, place, "is missing")
                         : mistyped(reader, place, field->type);
}

static bool read_object(const struct schema *schema, const json_t *json, void *out,
                        const struct place *place, const struct schema_reader *reader)
{
    const struct values members = {json};
    bool readable = true;

    for (const struct schema_field *field = schema->fields; field->key != NULL; field++)
        readable &= schema_read_field(field, json, json_object_get(json, field->key),
                                      (char *) out + field->offset,
                                      &(struct place){place, field->key, 0}, reader);
    for (const char *key = NULL; (key = values_next_key(members, key)) != NULL;)
        if (schema_find(schema, key) == NULL)
            reader->problem(reader->argument, SCHEMA_UNKNOWN_KEY,
                            path_of(reader->arena, &(struct place){place, key, 0}), "is unknown");
    return readable;
}

bool schema_read(const struct schema *schema, const json_t *json, void *out,
                 const struct schema_reader *reader)
{
    return read_object(schema, json, out, NULL, reader);
}

struct first_problem {
    bool strict;
    const char *key, *text;
};

static void keep_first(void *argument, enum schema_problem problem, const char *key,
                       const char *text)
{
    struct first_problem *first = argument;

    if (first->key == NULL && (problem == SCHEMA_UNREADABLE || first->strict))
        *first = (struct first_problem){first->strict, key, text};
}

enum status schema_load(struct arena *arena, const struct schema *schema, const json_t *json,
                        const char *what, bool strict, void *out, struct error *err)
{
    struct first_problem first = {.strict = strict};

    if (!json_is_object(json))
        return error_set(err, STATUS_INVALID, "%s is not an object", what);
    json_own(arena, json_incref((json_t *) (uintptr_t) json));
    memset(out, 0, schema->size);
    schema_read(schema, json, out, &(struct schema_reader){arena, keep_first, &first});
    if (first.key != NULL)
        return error_set(err, STATUS_INVALID, "%s: \"%.100s\" %s", what, first.key, first.text);
    return STATUS_OK;
}

void schema_describe(const struct schema *schema, int indent, struct buffer *text)
{
    static const char *const presences[] = {[SCHEMA_REQUIRED] = "",
                                            [SCHEMA_ON_SUCCESS] = ", unless it failed",
                                            [SCHEMA_NULLABLE] = " or null",
                                            [SCHEMA_OPTIONAL] = ", optional"};

    for (const struct schema_field *field = schema->fields; field->key != NULL; field++) {
        OWNED_BUFFER struct buffer words = BUFFER(1024);

        buffer_puts(&words, schema_type_name(field->type));
        for (size_t i = 1; field->words != NULL && field->words[i] != NULL; i++)
            buffer_printf(&words, "%s%s%s", i == 1 ? " (" : ", ", field->words[i],
                          field->words[i + 1] == NULL ? ")" : "");
        buffer_printf(&words, "%s%s%s", presences[field->presence],
                      field->help[0] == '\0' ? "" : ": ", field->help);
        buffer_printf(text, "%*s%-*s ", indent, "", KEY_WIDTH - indent - 1, field->key);
        wrap_text(text, buffer_text(&words), KEY_WIDTH, WIDTH);
        if (field->of != NULL)
            schema_describe(field->of(), indent + 2, text);
    }
}
