/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What schema_write() writes is what schema_read() has read, in the order of the table. */
#include <string.h>

#include "lib/base/owned.h"
#include "lib/schema/schema.h"
#include "tests/support/suite.h"

#define SCHEMA_FILE "tests/unit/lib/schema/examples.def"
#include "lib/schema/schema_structs.def"
#define SCHEMA_FILE "tests/unit/lib/schema/examples.def"
#include "lib/schema/schema_tables.def"

/* JSON has single quotes in this file. */
static const char filled[] =
    "{'text':'a','number':-1,'ms':2,'ns':3,'bits':9223372036854775807,'real':0.5,'flag':true,"
    "'lsn':'1/A0000028','one':'blue','set':['red','blue'],'texts':['b','c'],'map':{'k':null},"
    "'array':[1,'d'],'point':{'x':4},'points':[{'x':5},{'x':6}]}";
static const char nulls[] =
    "{'text':null,'number':null,'ms':null,'ns':null,'bits':null,'real':null,'flag':false,"
    "'lsn':null,'one':null,'set':null,'texts':null,'map':null,'array':null,'point':null,"
    "'points':null}";

static const char *with_double_quotes(struct arena *arena, const char *text)
{
    char *copy = arena_strdup(arena, text);

    for (char *quote = copy; (quote = strchr(quote, '\'')) != NULL;)
        *quote = '"';
    return copy;
}

/* Takes `json`. */
static void assert_json(json_t *json, const char *expected)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_MEMORY char *text = json_dumps(json, JSON_COMPACT);

    json_decref(json);
    ck_assert_str_eq(text, with_double_quotes(arena, expected));
}

static json_t *read_and_write(const struct schema *schema, const char *text)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *json = json_loads(with_double_quotes(arena, text), 0, NULL);
    void *object = arena_alloc(arena, schema->size);
    struct error err = {0};
    enum status status = schema_load(arena, schema, json, "example", true, object, &err);

    ck_assert_msg(status == STATUS_OK, "%s", err.message);
    return schema_write(schema, object);
}

static void assert_round_trip(const struct schema *schema, const char *text)
{
    assert_json(read_and_write(schema, text), text);
}

START_TEST(every_type_survives_with_every_presence)
{
    assert_round_trip(all_required_schema(), filled);
    assert_round_trip(all_nullable_schema(), filled);
    assert_round_trip(all_explicit_schema(), filled);
    assert_round_trip(all_optional_schema(), filled);
    assert_round_trip(all_on_success_schema(), filled);
    assert_round_trip(all_optional_schema(), "{'answer':true,'any-value':'e'}");
}
END_TEST

START_TEST(the_presence_decides_on_an_absent_member)
{
    assert_round_trip(all_nullable_schema(), nulls);
    assert_json(read_and_write(all_explicit_schema(), "{}"), nulls);
    assert_json(read_and_write(all_optional_schema(), nulls), "{}");
    assert_round_trip(all_on_success_schema(), "{'error':{'x':1}}");
    assert_round_trip(all_on_success_schema(), "{'skipped':'why'}");
}
END_TEST

START_TEST(zero_and_empty_are_not_absent)
{
    assert_round_trip(all_optional_schema(),
                      "{'text':'','number':0,'real':0.0,'lsn':'0/0','texts':[],'map':{},"
                      "'array':[],'points':[],'answer':false}");
    assert_json(JSON_OF(all_optional, .number = KNOWN(0), .ms = {7, false},
                        .points.items = schema_no_items),
                "{'number':0,'points':[]}");
}
END_TEST

START_TEST(text_that_is_not_utf8_is_still_written)
{
    OWNED_JSON json_t *json = JSON_OF(all_optional, .text = "a\xff");

    ck_assert_ptr_nonnull(values_text((struct values){json}, "text"));
}
END_TEST

START_TEST(lists_grow)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct all_optional object = {.texts.items = schema_no_items};

    for (int i = 0; i < 5; i++) {
        LIST_ADD(arena, object.texts, arena_printf(arena, "%d", i));
        LIST_ADD(arena, object.points, .x = i);
        ck_assert_uint_eq(texts_of_argv(object.texts.items).count, object.texts.count);
    }
    assert_json(
        JSON_FROM(all_optional, &object),
        "{'texts':['0','1','2','3','4'],'points':[{'x':0},{'x':1},{'x':2},{'x':3},{'x':4}]}");
}
END_TEST

START_TEST(a_member_that_is_json_keeps_its_place)
{
    json_t *json = JSON_OF(all_optional, .text = "", .flag = true);

    schema_with(json, "map", NULL);
    assert_json(schema_with(json, "text", json_string("a")), "{'text':'a','flag':true}");
}
END_TEST

TEST_MAIN("schema_write", 10, NULL, NULL, every_type_survives_with_every_presence,
          the_presence_decides_on_an_absent_member, zero_and_empty_are_not_absent,
          text_that_is_not_utf8_is_still_written, lists_grow, a_member_that_is_json_keeps_its_place)
