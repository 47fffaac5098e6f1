/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include "faults/postgres/multixact_summary.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/suite.h"

/* The rate has halved, and the caches overflow. */
static bool advises_when_eight_sessions_are(const char *waiting)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *numbers = json_pack("{s:i, s:i, s:i, s:i, s:i}", "multixacts_per_second", 50,
                                           "early_locks_per_second", 900, "late_locks_per_second",
                                           100, "member_reads_per_second", 5000, waiting, 8);
    struct fault_outcome outcome = {.arena = arena, .numbers = numbers, .version = 17};

    multixact_summarize(&outcome);
    return outcome.warning != NULL && strstr(outcome.warning, "multixact_member_buffers") != NULL;
}

START_TEST(advice_about_the_buffers_needs_waits_on_them)
{
    ck_assert(advises_when_eight_sessions_are("waiting_member_slru"));
    ck_assert(!advises_when_eight_sessions_are("waiting_for_rows"));
}
END_TEST

TEST_MAIN("MultiXact advice", 10, NULL, NULL, advice_about_the_buffers_needs_waits_on_them)
