/* SPDX-License-Identifier: MIT */
#include "lib/schema/values.h"

#include <stdio.h>
#include <string.h>

#include "lib/data/json.h"

enum { NAME_SIZE = 256 };

/* json_object_getn() needs Jansson 2.14, and Ubuntu 22.04 has 2.13. */
static const json_t *member(const json_t *object, const char *key, int length)
{
    char name[NAME_SIZE];

    if (snprintf(name, sizeof name, "%.*s", length, key) >= NAME_SIZE)
        return NULL;
    return json_object_get(object, name);
}

/* A name may contain a dot itself. */
static const json_t *find(const json_t *object, const char *key)
{
    for (;;) {
        const json_t *value = json_object_get(object, key);
        const char *dot = strchr(key, '.');

        if (value != NULL || dot == NULL)
            return value;
        object = member(object, key, (int) (dot - key));
        key = dot + 1;
    }
}

struct opt_int values_int(struct values values, const char *key)
{
    const json_t *value = find(values.json, key);

    return (struct opt_int){json_integer_value(value), json_is_integer(value)};
}

struct opt_real values_real(struct values values, const char *key)
{
    const json_t *value = find(values.json, key);

    if (json_is_boolean(value))
        return (struct opt_real){json_is_true(value), true};
    return (struct opt_real){json_number_value(value), json_is_number(value)};
}

const char *values_text(struct values values, const char *key)
{
    return json_string_value(find(values.json, key));
}

bool values_is_true(struct values values, const char *key)
{
    const json_t *value = find(values.json, key);

    return json_is_true(value);
}

bool values_lists(struct values values, const char *key, const char *text)
{
    return json_lists(find(values.json, key), text);
}

bool values_has(struct values values, const char *key)
{
    return find(values.json, key) != NULL;
}

const char *values_first_text(struct values values, const char *key)
{
    return json_string_value(json_array_get(find(values.json, key), 0));
}

struct values values_in(struct values values, const char *key)
{
    const json_t *value = find(values.json, key);

    return (struct values){json_is_object(value) || json_is_array(value) ? value : NULL};
}

bool values_is_object(struct values values)
{
    return json_is_object(values.json);
}

size_t values_count(struct values values)
{
    return json_object_size(values.json) + json_array_size(values.json);
}

struct values values_at(struct values values, size_t index)
{
    return (struct values){json_array_get(values.json, index)};
}

const char *values_next_key(struct values values, const char *previous)
{
    json_t *object = (json_t *) (uintptr_t) values.json; /* jansson's iterators are not const */

    if (previous == NULL)
        return json_object_iter_key(json_object_iter(object));
    return json_object_iter_key(
        json_object_iter_next(object, json_object_iter_at(object, previous)));
}

json_t *values_json(struct values values)
{
    return values.json == NULL ? json_null() : json_deep_copy(values.json);
}

json_t *values_member_json(struct values values, const char *key)
{
    return values_json((struct values){find(values.json, key)});
}
