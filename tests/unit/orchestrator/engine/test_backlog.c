/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The worst case of WAL to replay, the WAL rate without pg_stat_wal, and the guard's limits. */
#include <check.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "orchestrator/engine/parts/backlog.h"
#include "tests/support/suite.h"

enum { MIB = 1 << 20 };

static void add(struct backlog *backlog, int64_t second, uint64_t mib, uint64_t redo_mib)
{
    const struct backlog_server server = {.lsn = mib * MIB,
                                          .wal_bytes = KNOWN(0),
                                          .redo_lsn = redo_mib * MIB,
                                          .segment_bytes = 16 * MIB,
                                          .max_wal_bytes = 1024 * MIB,
                                          .checkpoint_ms = 300000,
                                          .completion = 0.9};

    backlog_add(backlog, &server, second * NS_PER_SECOND);
}

START_TEST(time_or_size_or_a_late_checkpoint_sets_the_worst_case)
{
    struct backlog backlog = {0};

    add(&backlog, 1, 0, 0);
    add(&backlog, 11, 10, 0);
    ck_assert_double_eq_tol(backlog_worst_bytes(&backlog) / MIB, 300 * 1.9, 0.1);
    add(&backlog, 21, 1500, 0);
    ck_assert_double_eq_tol(backlog_worst_bytes(&backlog) / MIB, 33 * 16 * 1.9, 0.1);
    add(&backlog, 22, 1510, 528);
    ck_assert_double_eq_tol(backlog_worst_bytes(&backlog) / MIB, 1500, 0.1);
}
END_TEST

START_TEST(a_segment_switch_is_no_load)
{
    struct backlog backlog = {0};

    add(&backlog, 1, 1, 0);
    add(&backlog, 2, 16, 0);
    ck_assert_double_le(backlog.totals.written, MIB);
    add(&backlog, 3, 25, 0); /* in the middle of the next switch */
    add(&backlog, 4, 32, 0);
    ck_assert_double_le(backlog.totals.written, MIB);
}
END_TEST

START_TEST(a_running_statement_is_load)
{
    for (uint64_t rate = 2; rate < 100; rate *= 3) {
        struct backlog backlog = {0};

        for (int second = 1; second <= 31; second++)
            add(&backlog, second, (uint64_t) second * rate, 0);
        ck_assert_double_eq_tol(backlog.totals.written / MIB / 30 / (double) rate, 1, 0.1);
    }
}
END_TEST

START_TEST(the_guard_acts_before_a_tenth_is_left)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct preflight_volume volume = {
        .path = "/data", .free_bytes = 200 * MIB, .total_bytes = 1000 * MIB};
    const struct postgres_backlog_reply reply = {.volumes = {1, &volume}};
    struct backlog backlog = {0};

    add(&backlog, 1, 0, 0);
    ck_assert_ptr_null(backlog_danger(arena, &backlog, &reply, 0));
    ck_assert_ptr_nonnull(backlog_danger(arena, &backlog, &reply, 128 * MIB));
    add(&backlog, 11, 300, 0);
    ck_assert_ptr_nonnull(backlog_danger(arena, &backlog, &reply, 0));
}
END_TEST

TEST_MAIN("backlog", 10, NULL, NULL, time_or_size_or_a_late_checkpoint_sets_the_worst_case,
          a_segment_switch_is_no_load, a_running_statement_is_load,
          the_guard_acts_before_a_tenth_is_left)
