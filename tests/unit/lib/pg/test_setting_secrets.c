/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/setting_secrets.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/suite.h"

/* In the forms in which released agents send them. */
START_TEST(secrets_of_settings_are_taken_out_of_replies)
{
    static const char reply[] =
        "{'file_settings': {'app.dsn': {'value': 'sesame'}, 'wal_buffers': {'value': '8kB'}},"
        " 'kept': {'fingerprint': {'role_settings': {'r in ALL: pgrst.jwt_secret':"
        "   {'name': 'pgrst.jwt_secret', 'value': 'sesame'}}}},"
        " 'record': {'settings': [{'name': 'app.dsn', 'prior': 'sesame', 'before': 'sesame',"
        "   'shown': 'sesame'}], 'changes': [{'key': 'postgresql.parameters.app.dsn',"
        "   'prior': 'sesame'}, {'key': 'postgresql.parameters.wal_compression', 'prior': 'lz4'}]},"
        " 'effect': {'text': 'jit is off, was on; app.dsn is x, was a; sesame'},"
        " 'text': 'wal_buffers is 9kB, was 8kB; base/5/16384.1 is intact'}";
    char quoted[sizeof reply];

    drive_quotes(reply, quoted);
    OWNED_JSON json_t *json = json_loads(quoted, 0, NULL);
    ck_assert(setting_secrets_hide(json, "key"));
    OWNED_MEMORY char *text = json_dumps(json, 0);
    ck_assert_msg(strstr(text, "sesame") == NULL, "%s", text);
    ck_assert_ptr_nonnull(strstr(text, "\"jit is off, was on; app.dsn is [redacted]\""));
    ck_assert_ptr_nonnull(strstr(text, "was 8kB; base/5/16384.1 is intact\""));
    ck_assert_ptr_nonnull(strstr(text, "{\"value\": \"8kB\"}"));
    ck_assert_ptr_nonnull(strstr(text, "\"lz4\""));
    OWNED_JSON json_t *again = json_deep_copy(json);
    ck_assert(setting_secrets_hide(again, "key"));
    ck_assert(json_equal(again, json));
}
END_TEST

static json_t *hidden(struct arena *arena, const char *text, const char *key)
{
    char *quoted = arena_strdup(arena, text);

    drive_quotes(text, quoted);
    json_t *json = json_own(arena, json_loads(quoted, 0, NULL));
    ck_assert(json != NULL && setting_secrets_hide(json, key));
    return json;
}

START_TEST(misspelled_names_and_passwords_in_other_settings_are_hidden)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_MEMORY char *text = json_dumps(
        hidden(arena,
               "{'settings': {'DateStyle': {'value': 'ISO'},"
               "  'cluster_name': {'value': 'https://u:sesame@h'}},"
               " 'file_settings': {'restore_comand': {'value': 'get sesame', '_type': null},"
               "  'work_men': {'value': '4MB', '_type': null}},"
               " 'patroni_config': {'postgresql.parameters.restore_comand':"
               "   {'value': '\\'get sesame\\''},"
               "  'postgresql.parameters.datestyle': {'value': '\\'German\\''},"
               "  'slots.a.type': {'value': '\\'physical\\''}}}",
               "key"),
        0);

    ck_assert_msg(strstr(text, "sesame") == NULL, "%s", text);
    for (const char *const *kept = (const char *[]){"ISO", "4MB", "German", "physical", NULL};
         *kept != NULL; kept++)
        ck_assert_ptr_nonnull(strstr(text, *kept));
}
END_TEST

START_TEST(no_value_of_a_custom_setting_is_stored)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_MEMORY char *text = json_dumps(
        hidden(arena,
               "{'settings': {'ext.max': {'value': '48213907'}, 'ext.flag': {'value': 'off'}},"
               " 'file_settings': {'app.pin': {'value': '48213907', '_type': null},"
               "  'ext.level': {'value': 'off', '_type': 'enum'}},"
               " 'role_settings': {'r in ALL: app.pin': {'name': 'app.pin', 'value': '48213907'}},"
               " 'patroni_config': {'postgresql.parameters.app.pin': {'value': '48213907'},"
               "  'postgresql.use_slots': {'value': 'true'}},"
               " 'effect': {'text': 'ext.max is 5, was 48213907'}}",
               "key"),
        0);

    ck_assert_msg(strstr(text, "48213907") == NULL && strstr(text, "off") == NULL, "%s", text);
    ck_assert_ptr_nonnull(strstr(text, "true"));
}
END_TEST

/* Patroni writes the files again, and spells each value as SHOW does. */
START_TEST(a_digest_does_not_depend_on_the_spelling)
{
    static const struct {
        const char *in_view, *same, *other, *type, *unit;
    } cases[] = {{"8000", "8s", "9s", "integer", "ms"},
                 {"128", "1MB", "2MB", "integer", "8kB"},
                 {"0.5", "0.50", "0.6", "real", ""},
                 {"on", "True", "no", "bool", ""},
                 {"top", "TOP", "all", "enum", ""}};
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < countof(cases); i++)
        for (int same = 0; same < 2; same++) {
            const json_t *json = hidden(
                arena,
                arena_printf(arena,
                             "{'settings': {'a.b': {'value': '%s'}}, 'file_settings': {'a.b':"
                             " {'value': '%s', '_type': '%s', '_unit': '%s'}}}",
                             cases[i].in_view, same ? cases[i].same : cases[i].other, cases[i].type,
                             cases[i].unit),
                "key");
            const json_t *in_view = json_object_get(json_object_get(json, "settings"), "a.b");
            const json_t *in_file = json_object_get(json_object_get(json, "file_settings"), "a.b");

            ck_assert_int_eq(
                json_equal(json_object_get(in_view, "value"), json_object_get(in_file, "value")),
                same);
        }
}
END_TEST

START_TEST(a_stored_digest_depends_on_the_key)
{
    static const char *const states[] = {
        "{'settings': {'app.pin': {'value': 'sesame'}}}",
        "{'patroni_config': {'tags.a': {'value': 'digest 0123456789abcdef', '_digest': true}}}"};
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < countof(states); i++) {
        json_t *of_agent = hidden(arena, states[i], NULL),
               *stored = hidden(arena, states[i], "one");

        ck_assert(!json_equal(stored, of_agent));
        ck_assert(!json_equal(stored, hidden(arena, states[i], "other")));
        ck_assert(setting_secrets_hide(of_agent, "one") && json_equal(of_agent, stored));
        ck_assert(!setting_secrets_hide(stored, "other"));
    }
}
END_TEST

TEST_MAIN("setting secrets", 10, NULL, NULL, secrets_of_settings_are_taken_out_of_replies,
          misspelled_names_and_passwords_in_other_settings_are_hidden,
          a_stored_digest_depends_on_the_key, no_value_of_a_custom_setting_is_stored,
          a_digest_does_not_depend_on_the_spelling)
