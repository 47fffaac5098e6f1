/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <stdcountof.h>
#include <string.h>

#include "faults/common/setting_list.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/suite.h"

/* "name<value>name<value>", or the error. */
static const char *parsed(struct arena *arena, const char *text)
{
    OWNED_JSON json_t *list = NULL;
    struct error err = {0};
    const char *all = "";

    if (setting_list_parse(text, &list, &err) != STATUS_OK)
        return arena_strdup(arena, err.message);
    for (size_t i = 0; i < json_array_size(list); i++)
        all = arena_printf(arena, "%s%s<%s>", all, json_text(json_array_get(list, i), "name", ""),
                           json_text(json_array_get(list, i), "value", ""));
    return all;
}

START_TEST(accepted)
{
    static const char *const rows[][2] = {
        {"a=1; b = 2;", "a<1>b<2>"},
        {"a = 1\r\n\r\nb = 2\r\n", "a<1>b<2>"},
        {"# it's first; c=3\na = 1  # one, d=4\nb = 'x' # two", "a<1>b<x>"},
        {"a='x; y, z=1 # it''s'; b=''", "a<x; y, z=1 # it's>b<>"},
        {"a=it's#1; b=", "a<it's#1>b<>"},
        {"a=ANY 1 (n1, n2)", "a<ANY 1 (n1, n2)>"},
        {"a=stderr,\n csvlog\nb=2", "a<stderr,\n csvlog>b<2>"},
        {"log_line_prefix=%t user=%u,db=%d", "log_line_prefix<%t user=%u,db=%d>"},
        {"log_line_prefix=%t pid=[%p]", "log_line_prefix<%t pid=[%p]>"},
    };
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < countof(rows); i++)
        ck_assert_str_eq(parsed(arena, rows[i][0]), rows[i][1]);
}
END_TEST

START_TEST(refused)
{
    static const char *const rows[][2] = {
        {"a=1, b=2", "semicolon"},
        {"a=1,b = 2", "semicolon"},
        {"a=1 b=2", "semicolon"},
        {"a=1, log_line_prefix=%m", "semicolon"},
        {"log_line_prefix=%m, a=1", "semicolon"},
        {"log_line_prefix=%m, log_filename=%d.log", "semicolon"},
        {"a=1,\nb=2", "semicolon"},
        {"a='1', b='2'", "semicolon"},
        {"a='1; b=2", "no closing quote"},
        {"a: 1\nb=2", "not NAME=VALUE"},
        {"a=1\nA=2", "given twice"},
        {"# a=1", "allowed, not 0"},
        {"a=1\nport=1", "port cannot be changed"},
        {"a=\xe9", "not UTF-8"},
        {"a=;b=;c=;d=;e=;f=;g=;h=;i=;j=;k=;l=;m=;n=;o=;p=;q=", "1 to 16 settings"},
    };
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < countof(rows); i++) {
        const char *answer = parsed(arena, rows[i][0]);

        ck_assert_msg(strstr(answer, rows[i][1]) != NULL, "%s: %s", rows[i][0], answer);
    }
}
END_TEST

TEST_MAIN("setting list", 20, NULL, NULL, accepted, refused)
