/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <stdcountof.h>

#include "lib/base/owned.h"
#include "lib/pg/setting_value.h"
#include "tests/support/suite.h"

START_TEST(spellings_of_one_value_are_equal)
{
    static const struct {
        const char *type, *unit, *left, *right;
        bool equal;
    } cases[] = {{"integer", "ms", "8s", "8000", true},
                 {"integer", "ms", "8s", "0", false},
                 {"integer", "ms", "8s", "8", false},
                 {"integer", "8kB", "1024MB", "1GB", true},
                 {"integer", "8kB", "64 MB", "8192", true},
                 {"integer", "s", "300", "5min", true},
                 {"integer", "s", "1x", "2x", false},
                 {"integer", "", "", "0", false},
                 {"real", "", "0.90", "0.9", true},
                 {"bool", "", "True", "on", true},
                 {"bool", "", "True", "off", false},
                 {"enum", "", "LOG", "log", true},
                 {"enum", "", "local", "on", false},
                 {"string", "", "A", "a", false},
                 {"", "", "1", "on", false}};

    for (size_t i = 0; i < countof(cases); i++)
        ck_assert_msg(setting_values_equal(cases[i].type, cases[i].unit, cases[i].left,
                                           cases[i].right) == cases[i].equal,
                      "%s and %s", cases[i].left, cases[i].right);
}
END_TEST

START_TEST(a_value_is_shown_in_its_largest_whole_unit)
{
    static const char *const cases[][3] = {
        {"kB", "8192", "8MB"}, {"8kB", "129", "1032kB"}, {"8kB", "131072", "1GB"},
        {"s", "90", "90s"},    {"ms", "60000", "1min"},  {"ms", "0.5", "500us"},
        {"s", "0", "0"},       {"MB", "-1", "-1"},       {"", "1024", "1024"}};
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < countof(cases); i++)
        ck_assert_str_eq(setting_as_shown(arena, cases[i][0], cases[i][1]), cases[i][2]);
}
END_TEST

TEST_MAIN("setting value", 10, NULL, NULL, spellings_of_one_value_are_equal,
          a_value_is_shown_in_its_largest_whole_unit)
