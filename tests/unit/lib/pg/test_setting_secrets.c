/* SPDX-License-Identifier: MIT */
/* tier: unit */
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
        "{'file_settings': {'app.dsn': {'value': 'sesame'}, 'app.size': {'value': '8kB'}},"
        " 'kept': {'fingerprint': {'role_settings': {'r in ALL: pgrst.jwt_secret':"
        "   {'name': 'pgrst.jwt_secret', 'value': 'sesame'}}}},"
        " 'record': {'settings': [{'name': 'app.dsn', 'prior': 'sesame', 'before': 'sesame',"
        "   'shown': 'sesame'}], 'changes': [{'key': 'postgresql.parameters.app.dsn',"
        "   'prior': 'sesame'}, {'key': 'postgresql.parameters.wal_compression', 'prior': 'lz4'}]},"
        " 'effect': {'text': 'jit is off, was on; app.dsn is x, was a; sesame'},"
        " 'text': 'app.size is 9kB, was 8kB; base/5/16384.1 is intact'}";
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

START_TEST(a_stored_digest_depends_on_the_key)
{
    static const char *const states[] = {
        "{'settings': {'app.pin': {'value': 'sesame'}}}",
        "{'patroni_config': {'tags.a': {'value': 'digest 0123456789abcdef', '_digest': true}}}"};
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < sizeof states / sizeof states[0]; i++) {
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
          a_stored_digest_depends_on_the_key)
