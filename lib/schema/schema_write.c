/* SPDX-License-Identifier: MIT */
/* Writes structs as JSON objects, by the tables with which schema.c reads them. */
#include <assert.h>
#include <string.h>

#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "lib/schema/schema_internal.h"

const void *const schema_no_items = &(const max_align_t){0};

/* The array grows at each power of two. It has room for a zeroed item, which ends a TEXTS. */
struct texts texts_of_json(struct arena *arena, json_t *array)
{
    return texts_of_argv(json_argv(arena, json_own(arena, array)));
}

json_t *schema_with(json_t *object, const char *key, json_t *value)
{
    if (value != NULL)
        json_object_set_new(object, key, value);
    return object;
}

static bool is_always_written(const struct schema_field *field)
{
    return field->presence == SCHEMA_NULLABLE || field->is_explicit;
}

static json_t *write_text(const char *text)
{
    return text != NULL ? json_lossy_string(text) : NULL;
}

static json_t *write_lsn(uint64_t lsn)
{
    char text[PG_LSN_TEXT_SIZE];

    pg_lsn_text(lsn, text);
    return json_string(text);
}

static json_t *write_set(const char *const *words, unsigned set)
{
    json_t *array = json_array();

    for (unsigned i = 1; words[i] != NULL; i++)
        if ((set & 1U << i) != 0)
            json_array_append_new(array, json_string(words[i]));
    return array;
}

static json_t *write_texts(const struct texts *texts)
{
    json_t *array = json_array();

    EACH (text, *texts)
        json_array_append_new(array, write_text(*text));
    return array;
}

static struct any_list list_at(const void *member)
{
    struct any_list list;

    memcpy(&list, member, sizeof list);
    return list;
}

static json_t *write_list(const struct schema *schema, struct any_list list)
{
    json_t *array = json_array();

    for (size_t i = 0; i < list.count; i++)
        json_array_append_new(array,
                              schema_write(schema, (const char *) list.items + i * schema->size));
    return array;
}

static json_t *write_values(enum schema_type type, const struct values *values)
{
    if (values->json != NULL)
        return json_deep_copy(values->json);
    return type == SCHEMA_VALUE_LIST ? json_array() : json_object();
}

/* The value of a member that may be absent, or NULL. Each opt_* struct begins with its value. */
static const void *present_value(const struct schema_field *field, const void *member)
{
    const void *object = NULL;

    switch (field->type) {
    case SCHEMA_TEXT:
        return member;
    case SCHEMA_INT:
        return ((const struct opt_int *) member)->known ? member : NULL;
    case SCHEMA_REAL:
        return ((const struct opt_real *) member)->known ? member : NULL;
    case SCHEMA_LSN:
        return ((const struct opt_lsn *) member)->known ? member : NULL;
    case SCHEMA_FLAG:
        if (field->tristate)
            return ((const struct opt_flag *) member)->known ? member : NULL;
        return *(const bool *) member || is_always_written(field) ? member : NULL;
    case SCHEMA_ONE_OF:
    case SCHEMA_SET_OF:
        return *(const unsigned *) member != 0 ? member : NULL;
    case SCHEMA_TEXTS:
    case SCHEMA_LIST:
        return list_at(member).items != NULL ? member : NULL;
    case SCHEMA_VALUES:
    case SCHEMA_VALUE_LIST:
    case SCHEMA_ANY:
        return ((const struct values *) member)->json != NULL ? member : NULL;
    case SCHEMA_A:
        memcpy(&object, member, sizeof object);
    }
    return object;
}

static json_t *write_value(const struct schema_field *field, const void *value)
{
    switch (field->type) {
    case SCHEMA_TEXT:
        return write_text(*(const char *const *) value);
    case SCHEMA_INT:
        return json_integer(*(const int64_t *) value);
    case SCHEMA_REAL:
        return json_real(*(const double *) value);
    case SCHEMA_FLAG:
        return json_boolean(*(const bool *) value);
    case SCHEMA_LSN:
        return write_lsn(*(const uint64_t *) value);
    case SCHEMA_ONE_OF:
        return json_string(field->words[*(const unsigned *) value]);
    case SCHEMA_SET_OF:
        return write_set(field->words, *(const unsigned *) value);
    case SCHEMA_TEXTS:
        return write_texts(value);
    case SCHEMA_VALUES:
    case SCHEMA_VALUE_LIST:
    case SCHEMA_ANY:
        return write_values(field->type, value);
    case SCHEMA_A:
        return schema_write(field->of(), value);
    case SCHEMA_LIST:
        return write_list(field->of(), list_at(value));
    }
    return NULL;
}

json_t *schema_write(const struct schema *schema, const void *in)
{
    json_t *object = json_object();

    assert(in != NULL);
    for (const struct schema_field *field = schema->fields; field->key != NULL; field++) {
        const void *member = (const char *) in + field->offset;
        const void *value = schema_may_be_absent(field) ? present_value(field, member) : member;
        json_t *json = value != NULL ? write_value(field, value) : NULL;

        if (field->embedded)
            json_object_update_new(object, json);
        else if (json != NULL || is_always_written(field))
            json_object_set_new(object, field->key, json != NULL ? json : json_null());
    }
    for (const struct schema_field *field = schema->fields; field->key != NULL; field++)
        if (field->presence == SCHEMA_ON_SUCCESS && schema_reports_failure(object))
            json_object_del(object, field->key);
    return object;
}
