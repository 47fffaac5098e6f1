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
    setting_secrets_hide(json);
    OWNED_MEMORY char *text = json_dumps(json, 0);
    ck_assert_msg(strstr(text, "sesame") == NULL, "%s", text);
    ck_assert_ptr_nonnull(strstr(text, "\"jit is off, was on; app.dsn is [redacted]\""));
    ck_assert_ptr_nonnull(strstr(text, "was 8kB; base/5/16384.1 is intact\""));
    ck_assert_ptr_nonnull(strstr(text, "{\"value\": \"8kB\"}"));
    ck_assert_ptr_nonnull(strstr(text, "\"lz4\""));
    OWNED_JSON json_t *again = json_deep_copy(json);
    setting_secrets_hide(again);
    ck_assert(json_equal(again, json));
}
END_TEST

TEST_MAIN("setting secrets", 10, NULL, NULL, secrets_of_settings_are_taken_out_of_replies)
