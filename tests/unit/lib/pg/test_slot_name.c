/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <string.h>

#include "lib/base/owned.h"
#include "lib/pg/slot_name.h"
#include "tests/support/suite.h"

/* The expected names are those of slot_name_from_member_name() in Patroni 4.1.5. */
START_TEST(names_are_those_of_patroni)
{
    OWNED_ARENA struct arena *arena = arena_new();

    ck_assert_str_eq(slot_name_of(arena, "n1"), "n1");
    ck_assert_str_eq(slot_name_of(arena, "PG-01.eu_West"), "pg_01_eu_west");
    ck_assert_str_eq(slot_name_of(arena, "db 1@a"), "dbu00321u0064a");
}
END_TEST

START_TEST(a_long_name_is_cut)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char name[64] = "";

    memset(name, '@', sizeof name - 1);
    const char *slot = slot_name_of(arena, name);
    ck_assert_uint_eq(strlen(slot), 63);
    ck_assert_str_eq(slot + 55, "u0064u00");
}
END_TEST

TEST_MAIN("slot name", 10, NULL, NULL, names_are_those_of_patroni, a_long_name_is_cut)
