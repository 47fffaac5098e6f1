/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include "lib/base/owned.h"
#include "lib/data/texts.h"
#include "tests/support/suite.h"

START_TEST(lists_that_grow_side_by_side_keep_their_items)
{
    OWNED_ARENA struct arena *arena = arena_new();
    LIST_OF(long) up = {0}, down = {0};

    for (long i = 0; i < 1000; i++) {
        LIST_ADD(arena, up, i);
        *LIST_ADD(arena, down) = -i;
    }
    ck_assert_uint_eq(up.count, 1000);
    for (long i = 0; i < 1000; i++)
        ck_assert(up.items[i] == i && down.items[i] == -i);
}
END_TEST

START_TEST(a_list_moves_only_when_its_length_has_doubled)
{
    OWNED_ARENA struct arena *arena = arena_new();
    LIST_OF(int) numbers = {0};
    int moves = 0;

    for (int i = 0; i < 65535; i++) {
        const int *before = numbers.items;

        LIST_ADD(arena, numbers, i);
        moves += numbers.items != before;
    }
    ck_assert_int_eq(moves, 16);
}
END_TEST

START_TEST(a_list_that_was_made_in_another_way_is_copied)
{
    OWNED_ARENA struct arena *arena = arena_new();
    static const char *const argv[] = {"a", "b", "c", "d", "e", NULL};
    struct texts texts = texts_of_argv(argv);

    LIST_ADD(arena, texts, "f");
    ck_assert_str_eq(texts_join(arena, texts, ""), "abcdef");
    ck_assert_ptr_null(texts.items[6]);
    ck_assert_ptr_null(argv[5]);
}
END_TEST

START_TEST(two_copies_of_a_list_grow_apart)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct texts one = texts_words(arena, "a b  c d e", " "), other = one;

    LIST_ADD(arena, one, "f");
    LIST_ADD(arena, other, "g");
    ck_assert_str_eq(texts_join(arena, one, ""), "abcdef");
    ck_assert_str_eq(texts_join(arena, other, ""), "abcdeg");
}
END_TEST

TEST_MAIN("list", 4, NULL, NULL, lists_that_grow_side_by_side_keep_their_items,
          a_list_moves_only_when_its_length_has_doubled,
          a_list_that_was_made_in_another_way_is_copied, two_copies_of_a_list_grow_apart)
