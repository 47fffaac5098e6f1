/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include "lib/base/owned.h"
#include "lib/data/array.h"
#include "tests/support/suite.h"

START_TEST(arrays_that_grow_side_by_side_keep_their_items)
{
    OWNED_ARENA struct arena *arena = arena_new();
    long *up = NULL, *down = NULL;
    size_t up_count = 0, down_count = 0;

    for (long i = 0; i < 1000; i++) {
        ARRAY_APPEND(arena, up, up_count, i);
        ARRAY_APPEND(arena, down, down_count, -i);
    }
    ck_assert_uint_eq(up_count, 1000);
    for (long i = 0; i < 1000; i++)
        ck_assert(up[i] == i && down[i] == -i);
}
END_TEST

TEST_MAIN("array", 4, NULL, NULL, arrays_that_grow_side_by_side_keep_their_items)
