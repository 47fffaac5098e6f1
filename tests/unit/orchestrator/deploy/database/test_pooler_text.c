/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include "lib/base/owned.h"
#include "orchestrator/deploy/database/hba_rules.h"
#include "orchestrator/deploy/database/hba_text.h"
#include "orchestrator/deploy/database/pooler_text.h"
#include "tests/support/suite.h"

START_TEST(settings_are_added_once_and_removed_exactly)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *before = ";[databases]\r\n[databases]\r\na = port=1\r\n[pgbouncer]\r\nb=2";
    const char *text = pooler_ini_add(arena, before, "databases", "\"My db\" = port=1");

    text = pooler_ini_add(arena, text, "pgbouncer", "auth_file = /f");
    ck_assert_str_ne(text, before);
    ck_assert_str_eq(pooler_ini_add(arena, text, "pgbouncer", "auth_file = /f"), text);
    ck_assert_str_eq(pooler_text_restore(arena, text), before);
    ck_assert_ptr_null(pooler_ini_add(arena, before, "users", "a = b"));
}
END_TEST

START_TEST(a_mark_without_its_setting_takes_no_other)
{
    OWNED_ARENA struct arena *arena = arena_new();

    ck_assert_str_eq(pooler_text_restore(arena, "[databases]\n" HBA_MARK ": ordeal\nshop =\n"),
                     "[databases]\nshop =\n");
}
END_TEST

START_TEST(quotes_comments_and_masks_are_understood)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const json_t *rows =
        pooler_hba_rows(arena, "#host all all all trust\nhost a, db \"u\" 10.0.0.0/9 md5# x\n"
                               "host all all 10.0.0.0 255.0.0.0 password");

    ck_assert_str_eq(hba_method(rows, &(struct hba_login){"u", "db", false, "10.127.0.1", false}),
                     "md5");
    ck_assert_str_eq(hba_method(rows, &(struct hba_login){"u", "db", false, "10.128.0.1", false}),
                     "password");
    ck_assert_str_eq(
        pooler_parameter(arena, "connect_query='a user=b' auth_user=c user = d", "user", ""), "d");
    ck_assert(!pooler_lists_user(arena, ";\"u\" \"p\"\n\"v\" \"u\"", "u"));
}
END_TEST

TEST_MAIN("pooler_text", 10, NULL, NULL, settings_are_added_once_and_removed_exactly,
          a_mark_without_its_setting_takes_no_other, quotes_comments_and_masks_are_understood)
