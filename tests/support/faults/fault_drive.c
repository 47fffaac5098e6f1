/* SPDX-License-Identifier: MIT */
#include "tests/support/faults/fault_drive.h"

#include <check.h>
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/data/list.h"

enum { SETTLED_MS = 10000 };

static struct observation last;

static void must(const struct fault *fault, const char *what, enum status status,
                 const struct error *err)
{
    if (status != STATUS_OK)
        ck_abort_msg("%s, %s: %s: %s (%s) %s", fault->name, what, status_name(status), err->message,
                     err->detail, err->hint);
}

void drive_quotes(const char *text, char *json)
{
    for (; *text != '\0'; text++)
        *json++ = *text == '\'' ? '"' : *text;
    *json = '\0';
}

json_t *drive_params(const struct fault *fault, const char *text)
{
    char copy[512];
    struct error err = {0};
    json_t *params = NULL;

    ck_assert_uint_lt(strlen(text), sizeof copy);
    drive_quotes(text, copy);
    must(fault, "JSON of a test", json_parse_text(copy, strlen(copy), &params, &err), &err);
    must(fault, "validate", fault_validate(fault, params, &err), &err);
    return params;
}

/* What a journal does to a record: text and back. */
static json_t *through_journal(json_t *record)
{
    OWNED_MEMORY char *text = json_dumps(record, JSON_COMPACT);
    json_t *read = NULL;

    ck_assert_ptr_nonnull(text);
    ck_assert_int_eq(json_parse_text(text, strlen(text), &read, NULL), STATUS_OK);
    json_decref(record);
    return read;
}

/* A callback of the release, whose arguments are JSON; NULL if today's code is to be used. */
static void *released(const struct fault *fault, const char *callback)
{
    const char *path = getenv("RELEASE_FAULTS");

    if (path == NULL)
        return NULL;
    void *library = dlopen(path, RTLD_NOW);
    ck_assert_msg(library != NULL, "%s", dlerror());
    void *(*find)(const char *) = (void *(*) (const char *) ) dlsym(library, callback);
    ck_assert(find != NULL);
    return find(fault->name);
}

static void save_record(const struct fault *fault, json_t *record)
{
    const char *path = getenv("SAVE_RECORDS");
    OWNED_FILE FILE *file = path != NULL ? fopen(path, "ae") : NULL;
    OWNED_JSON json_t *line = json_pack("{s:s, s:O}", "fault", fault->name, "record", record);

    if (file != NULL && json_dumpf(line, file, JSON_COMPACT) == 0)
        fputc('\n', file);
}

json_t *drive_prepare(const struct fault *fault, const struct fault_context *context,
                      const char *params)
{
    OWNED_JSON json_t *values = drive_params(fault, params);
    struct error err = {0};
    json_t *record = NULL;
    enum status (*prepare)(const struct fault_context *, const json_t *, json_t **,
                           struct error *) = released(fault, "release_prepare");

    must(fault, "supported", fault_call_supported(fault, context, values, &err), &err);
    must(fault, "prepare",
         prepare != NULL ? prepare(context, values, &record, &err)
                         : fault_call_prepare(fault, context, values, &record, &err),
         &err);
    save_record(fault, record);
    return through_journal(record);
}

void drive_expect_invalid(const struct fault *fault, const char *params, const char *word)
{
    char copy[512];
    struct error err = {0};

    ck_assert_uint_lt(strlen(params), sizeof copy);
    drive_quotes(params, copy);
    OWNED_JSON json_t *values = json_loads(copy, 0, NULL);
    ck_assert_ptr_nonnull(values);
    ck_assert_int_eq(fault_validate(fault, values, &err), STATUS_INVALID);
    ck_assert_msg(strstr(err.message, word) != NULL, "%s", err.message);
}

void drive_expect_unsupported(const struct fault *fault, const struct fault_context *context,
                              const char *params, const char *word)
{
    OWNED_JSON json_t *values = drive_params(fault, params);
    struct error err = {0};

    ck_assert_msg(fault_call_supported(fault, context, values, &err) == STATUS_UNSUPPORTED,
                  "%s is not refused as unsupported: %s", params, err.message);
    ck_assert_msg(strstr(err.message, word) != NULL && err.hint[0] != '\0', "%s", err.message);
}

void drive_inject(const struct fault *fault, const struct fault_context *context,
                  const json_t *record)
{
    enum status (*inject)(const struct fault_context *, const json_t *, struct error *) =
        released(fault, "release_inject");
    struct error err = {0};

    must(fault, "inject",
         inject != NULL ? inject(context, record, &err)
                        : fault_call_inject(fault, context, record, &err),
         &err);
}

void drive_undo(const struct fault *fault, const struct fault_context *context,
                const json_t *record)
{
    struct error err = {0};

    must(fault, "undo", fault_call_undo(fault, context, record, &err), &err);
}

static void expect(const struct fault *fault, const char *who, enum effect effect)
{
    if (last.effect != effect)
        ck_abort_msg("%s: %s says %s, not %s: %s", fault->name, who, effect_name(last.effect),
                     effect_name(effect), last.text);
    ck_assert_int_ne(last.text[0], '\0');
}

/* An effect that builds up gets its time. */
static bool looks_again(const struct fault *fault, enum effect effect)
{
    return fault_builds_up(fault) && effect == EFFECT_ACTIVE && last.effect == EFFECT_PARTIAL;
}

void drive_expect(const struct fault *fault, const struct fault_context *context,
                  const json_t *record, enum effect effect)
{
    int64_t deadline_ns = deadline_in_ms(SETTLED_MS);
    struct error err = {0};

    do {
        drive_done();
        must(fault, "observe", fault_call_observe(fault, context, record, &last, &err), &err);
    } while (looks_again(fault, effect) && !deadline_passed(deadline_ns));
    expect(fault, "observe", effect);
}

void drive_expect_witness(const struct fault *fault, const struct fault_context *context,
                          const json_t *record, enum effect effect)
{
    struct error err = {0};

    drive_done();
    must(fault, "witness", fault_call_witness(fault, context, record, &last, &err), &err);
    expect(fault, "witness", effect);
}

static void list_members(struct arena *arena, const json_t *json, const char *prefix,
                         struct texts *paths)
{
    for (size_t i = 0; i < json_array_size(json); i++)
        list_members(arena, json_array_get(json, i), arena_printf(arena, "%s%zu/", prefix, i),
                     paths);
    EACH_KEY (key, (struct values){json}) {
        LIST_ADD(arena, *paths, arena_printf(arena, "%s%s", prefix, key));
        list_members(arena, json_object_get(json, key), arena_printf(arena, "%s%s/", prefix, key),
                     paths);
    }
}

struct texts drive_members(struct arena *arena, const json_t *record)
{
    struct texts paths = {0};

    list_members(arena, record, "", &paths);
    return paths;
}

json_t *drive_damage(json_t *record, const char *path, bool removed)
{
    OWNED_ARENA struct arena *arena = arena_new();
    json_t *parent = record;

    for (const char *slash; (slash = strchr(path, '/')) != NULL; path = slash + 1)
        parent = json_is_array(parent)
                     ? json_array_get(parent, strtoul(path, NULL, 10))
                     : json_object_get(parent, arena_strndup(arena, path, (size_t) (slash - path)));
    const json_t *value = json_object_get(parent, path);
    if (removed)
        json_object_del(parent, path);
    else
        json_object_set_new(parent, path,
                            json_is_number(value) ? json_string("1") : json_real(0.5));
    return record;
}

enum schema_damage drive_damage_of(const struct fault *fault, const json_t *record)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return schema_salvage(arena, fault->record(), record, arena_alloc(arena, fault->record()->size),
                          NULL);
}

const void *drive_read(struct arena *arena, const struct schema *schema, const json_t *json)
{
    void *out = arena_alloc(arena, schema->size);
    struct error err = {0};

    ck_assert_msg(fault_read_struct(arena, schema, json, out, &err) == STATUS_OK, "%s",
                  err.message);
    return out;
}

bool drive_knows(const char *name)
{
    return json_is_number(json_object_get(last.numbers, name));
}

int64_t drive_number(const char *name)
{
    const json_t *value = json_object_get(last.numbers, name);

    if (json_is_boolean(value))
        return json_is_true(value);
    if (!json_is_number(value))
        ck_abort_msg("the observation has no number \"%s\"", name);
    return (int64_t) json_number_value(value);
}

const char *drive_text(void)
{
    return last.text;
}

void drive_done(void)
{
    json_decref(last.numbers);
    last = (struct observation){0};
}
