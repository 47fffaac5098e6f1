/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include "lib/data/random.h"
#include "tests/support/suite.h"

START_TEST(the_sequence_is_that_of_splitmix64)
{
    uint64_t state = 0;

    ck_assert_uint_eq(random_next(&state), UINT64_C(0xe220a8397b1dcdaf));
    ck_assert_uint_eq(random_next(&state), UINT64_C(0x6e789e6aa1b965f4));
    ck_assert_uint_eq(random_next(&state), UINT64_C(0x06c45d188009454f));
}
END_TEST

TEST_MAIN("random", 4, NULL, NULL, the_sequence_is_that_of_splitmix64)
