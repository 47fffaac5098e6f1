/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What a promise of durability asks of the settings. */
#include <stdcountof.h>

#include "orchestrator/audit/promise.h"
#include "tests/support/suite.h"

START_TEST(weaker_than_the_promise)
{
    ck_assert(!promise_exceeds_commit("on", "quorum"));
    ck_assert(!promise_exceeds_commit("remote_apply", "quorum"));
    ck_assert(promise_exceeds_commit("remote_write", "quorum"));
    ck_assert(promise_exceeds_commit("local", "quorum"));
    ck_assert(promise_exceeds_commit("off", "quorum"));
    ck_assert(!promise_exceeds_commit("local", "local"));
    ck_assert(promise_exceeds_commit("off", "local"));
    ck_assert(!promise_exceeds_commit("off", "none"));
}
END_TEST

START_TEST(sync_sets)
{
    static const char *const good[] = {"ANY 1 (n2, n3)", "FIRST 2 (n2, n3, n4)", "n2, n3",
                                       "2 (\"n2\", n3)"};
    static const char *const bad[] = {
        "", "*", "ANY 1 (*)", "ANY 1 (n2, \"*\")", "ANY 2 (n2, N2)", "n2, n3, n2"};
    struct error err = {0};

    for (size_t i = 0; i < countof(good); i++)
        ck_assert_msg(promise_check_sync_set(good[i], "quorum", &err) == STATUS_OK, "%s: %s",
                      good[i], err.message);
    for (size_t i = 0; i < countof(bad); i++) {
        ck_assert_int_eq(promise_check_sync_set(bad[i], "quorum", &err), STATUS_REFUSED);
        ck_assert_int_eq(promise_check_sync_set(bad[i], "local", &err), STATUS_OK);
    }
}
END_TEST

TEST_MAIN("promise", 20, NULL, NULL, weaker_than_the_promise, sync_sets)
