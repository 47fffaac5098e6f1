/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <string.h>

#include "lib/pg/pg_progress.h"
#include "tests/support/suite.h"

static void expect_segment(const char *title, const char *segment)
{
    struct pg_process startup = {.class = PG_STARTUP, .title = title};
    const struct pg_processes processes = {.count = 1, .items = &startup};
    const struct pg_start_progress progress = pg_start_progress(&processes);

    ck_assert_str_eq(progress.recovering, segment);
}

START_TEST(a_segment_counts_while_it_is_replayed_or_fetched)
{
    expect_segment("startup recovering 000000010000000000000041", "000000010000000000000041");
    expect_segment("main: startup waiting for 00000002000000000000004A",
                   "00000002000000000000004A");
    expect_segment("startup ", "");
}
END_TEST

TEST_MAIN("pg progress", 5, NULL, NULL, a_segment_counts_while_it_is_replayed_or_fetched)
