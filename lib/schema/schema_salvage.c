/* SPDX-License-Identifier: MIT */
/*
 * Reads as much of a damaged object as possible.
 *
 * An unreadable value is unusable. On the way up to the top, each enclosing field limits that
 * damage to its `if_lost`, and an object is as damaged as its worst member. A missing object is
 * read like an empty one, so that its texts are blank and the objects within it are marked, too.
 */
#include <string.h>
#include <sys/param.h>

#include "lib/schema/schema_inline.h"
#include "lib/schema/schema_internal.h"

struct finding {
    enum schema_damage damage;
    const char *key, *text;
};

static struct finding salvage_object(struct arena *arena, const struct schema *schema,
                                     const json_t *json, char *out, const struct place *place);

static struct finding worse(struct finding one, struct finding other)
{
    return other.damage > one.damage ? other : one;
}

static void note_problem(void *argument, enum schema_problem, const char *key, const char *text)
{
    *(struct finding *) argument = (struct finding){SCHEMA_UNUSABLE, key, text};
}

static bool is_implausible(const struct schema_field *field, const json_t *value)
{
    const char *text = json_string_value(value);

    if (text == NULL)
        return field->filled && json_is_array(value) && json_array_size(value) == 0;
    return (field->filled && text[0] == '\0') ||
           (field->prefix != NULL && strncmp(text, field->prefix, strlen(field->prefix)) != 0);
}

static struct finding salvage_list(struct arena *arena, const struct schema *schema,
                                   const json_t *json, void *out, const struct place *place)
{
    char *items = arena_array(arena, json_array_size(json), schema->size);
    const struct any_list list = {json_array_size(json), items};
    struct finding found = {0};

    for (size_t i = 0; i < list.count; i++)
        found =
            worse(found, salvage_object(arena, schema, json_array_get(json, i),
                                        items + i * schema->size, &(struct place){place, NULL, i}));
    memcpy(out, &list, sizeof list);
    return found;
}

static struct finding salvage_field(struct arena *arena, const struct schema_field *field,
                                    const json_t *object, void *out, const struct place *parent)
{
    const json_t *value = json_object_get(object, field->key);
    const struct place place = {parent, field->key, 0};
    struct finding found = {0};
    const struct schema_reader reader = {arena, note_problem, &found};

    if (field->embedded)
        return salvage_object(arena, field->of(), object, out, parent);
    if (is_implausible(field, value)) { /* a value of another type leaves the member blank */
        schema_read_field(field, object, json_false(), out, &place, &reader);
        found.text = "has an invalid value";
        return found;
    }
    if (field->type == SCHEMA_LIST && json_is_array(value))
        return salvage_list(arena, field->of(), value, out, &place);
    if (field->type == SCHEMA_A && json_is_object(value))
        return salvage_object(arena, field->of(), value, schema_nested(field, out, arena), &place);
    if (!schema_read_field(field, object, value, out, &place, &reader) && field->type == SCHEMA_A)
        salvage_object(arena, field->of(), NULL, schema_nested(field, out, arena), &place);
    return found;
}

static struct finding salvage_object(struct arena *arena, const struct schema *schema,
                                     const json_t *json, char *out, const struct place *place)
{
    struct finding worst = {0};

    for (const struct schema_field *field = schema->fields; field->key != NULL; field++) {
        struct finding found = salvage_field(arena, field, json, out + field->offset, place);
        enum schema_damage limit = MAX(field->if_lost, SCHEMA_USABLE);

        found.damage = MIN(found.damage, limit);
        worst = worse(worst, found);
    }
    *(bool *) (out + schema->damaged_offset) =
        worst.damage == SCHEMA_UNUSABLE || !json_is_object(json);
    return worst;
}

void schema_salvage_value(struct arena *arena, const struct schema_field *field,
                          const json_t *value, void *out)
{
    struct finding ignored;

    schema_read_field(field, NULL, value, out, NULL,
                      &(struct schema_reader){arena, note_problem, &ignored});
}

enum schema_damage schema_salvage(struct arena *arena, const struct schema *schema,
                                  const json_t *json, void *out, struct error *err)
{
    struct finding worst = salvage_object(arena, schema, json, out, NULL);

    if (worst.damage != SCHEMA_INTACT)
        error_set(err, STATUS_INVALID, "\"%.100s\" %s", worst.key, worst.text);
    return worst.damage;
}
