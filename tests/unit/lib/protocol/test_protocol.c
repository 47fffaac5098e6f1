/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Every required member of every request and reply is enforced, and named when it is wrong. */
#include <string.h>

#include "agents/core/method.h"
#include "lib/base/owned.h"
#include "tests/support/required_fields.h"
#include "tests/support/suite.h"

static json_t *example(const struct schema *schema);

static json_t *example_value(const struct schema_field *field)
{
    switch (field->type) {
    case SCHEMA_TEXT:
    case SCHEMA_LSN:
        return json_string("0/1");
    case SCHEMA_INT:
    case SCHEMA_REAL:
        return json_integer(1);
    case SCHEMA_FLAG:
        return json_true();
    case SCHEMA_ONE_OF:
        return json_string(field->words[1]);
    case SCHEMA_VALUES:
        return json_object();
    case SCHEMA_A:
        return example(field->of());
    case SCHEMA_LIST:
        return json_pack("[o]", example(field->of()));
    default:
        return json_array();
    }
}

/* With every member but those that would excuse others. */
static json_t *example(const struct schema *schema)
{
    json_t *object = json_object();

    for (const struct schema_field *field = schema->fields; field->key != NULL; field++)
        if (field->presence != SCHEMA_OPTIONAL ||
            (strstr(field->key, "error") == NULL && strcmp(field->key, "skipped") != 0))
            json_object_set_new(object, field->key, example_value(field));
    return object;
}

static json_t *example_reply(const struct protocol_method *method)
{
    json_t *reply = json_object();
    const struct schema *schema;

    for (size_t i = 0; (schema = protocol_reply_schema(method, reply, i)) != NULL; i++)
        json_object_update_new(reply, example(schema));
    return reply;
}

static enum status check(const struct protocol_method *method, bool is_reply, const json_t *json,
                         struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const void *request;

    return is_reply ? protocol_check_reply(method, json, false, err)
                    : protocol_read_request(arena, method, json, &request, err);
}

/* Returns false if the message has no such field. */
static bool spoiled_is_refused(const struct protocol_method *method, bool is_reply, size_t index,
                               bool remove)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *json = is_reply ? example_reply(method) : example(method->request());
    const struct required_field *field =
        is_reply ? required_of_reply(arena, method, json)
                 : required_fields(arena, method->request(), json, "", NULL);
    struct error err = {0};

    ck_assert_msg(check(method, is_reply, json, &err) == STATUS_OK, "%s", err.message);
    while (field != NULL && index-- > 0)
        field = field->next;
    if (field == NULL)
        return false;
    required_field_spoil(field, remove);
    ck_assert_msg(check(method, is_reply, json, &err) ==
                      (is_reply ? STATUS_PROTOCOL : STATUS_INVALID),
                  "%s accepts a wrong %s", method->name, field->path);
    ck_assert_msg(strstr(err.message, arena_printf(arena, "\"%s\" is %s", field->path,
                                                   remove ? "missing" : "not")) != NULL,
                  "%s, %s: %s", method->name, field->path, err.message);
    return true;
}

static size_t spoil_all(bool is_reply)
{
    size_t count = 0;

    for (size_t i = 0; i < METHOD_COUNT; i++)
        for (size_t field = 0; spoiled_is_refused(&protocol_methods[i], is_reply, field, true) &&
                               spoiled_is_refused(&protocol_methods[i], is_reply, field, false);
             field++)
            count++;
    return count;
}

START_TEST(a_wrong_member_of_a_reply_is_named)
{
    size_t count = spoil_all(true);

    ck_assert_uint_gt(count, METHOD_COUNT);
    printf("table: %zu required members of %d replies\n", count, METHOD_COUNT);
}
END_TEST

START_TEST(a_wrong_member_of_a_request_is_named)
{
    ck_assert_uint_gt(spoil_all(false), METHOD_COUNT);
}
END_TEST

START_TEST(only_a_reply_may_have_unknown_members)
{
    const struct protocol_method *method = protocol_find("file.list");
    OWNED_JSON json_t *reply = json_pack("{s:[], s:i}", "files", "later", 1);
    OWNED_JSON json_t *request = json_pack("{s:s, s:i}", "run", "r", "later", 1);
    struct error err = {0};

    ck_assert_int_eq(check(method, true, reply, &err), STATUS_OK);
    ck_assert_int_eq(check(method, false, request, &err), STATUS_INVALID);
    ck_assert_str_eq(err.message, "file.list: \"later\" is unknown");
}
END_TEST

START_TEST(the_agent_serves_the_whole_table)
{
    for (size_t i = 0; i < METHOD_COUNT; i++)
        ck_assert_msg((method_find(protocol_methods[i].name) == NULL) ==
                          ((protocol_methods[i].flags & NOTIFIED) != 0),
                      "%s", protocol_methods[i].name);
}
END_TEST

TEST_MAIN("protocol", 20, NULL, NULL, a_wrong_member_of_a_reply_is_named,
          a_wrong_member_of_a_request_is_named, only_a_reply_may_have_unknown_members,
          the_agent_serves_the_whole_table)
