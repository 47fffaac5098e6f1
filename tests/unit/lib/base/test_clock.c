/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <signal.h>
#include <sys/time.h>

#include "lib/base/clock.h"
#include "tests/support/suite.h"

enum { HOUR_MS = 3600 * 1000 }; /* a sleep this long ends in the test's timeout */

START_TEST(a_wait_ends_at_its_deadline_with_one_more_try)
{
    int64_t deadline_ns = deadline_in_ms(500);

    ck_assert(wait_more(deadline_ns, HOUR_MS));
    ck_assert(deadline_passed(deadline_ns));
    ck_assert(!wait_more(deadline_ns, HOUR_MS));
}
END_TEST

START_TEST(a_wait_sleeps_for_its_interval)
{
    int64_t due_ns = deadline_in_ms(20);

    ck_assert(wait_more(deadline_in_ms(HOUR_MS), 20));
    ck_assert(deadline_passed(due_ns));
}
END_TEST

static void ignore(int)
{
}

START_TEST(signals_do_not_end_a_sleep_until_an_instant)
{
    struct itimerval often = {.it_interval.tv_usec = 2000, .it_value.tv_usec = 2000}, never = {0};
    int64_t due_ns = deadline_in_ms(50);

    ck_assert(signal(SIGALRM, ignore) != SIG_ERR);
    ck_assert_int_eq(setitimer(ITIMER_REAL, &often, NULL), 0);
    sleep_until(due_ns);
    ck_assert_int_eq(setitimer(ITIMER_REAL, &never, NULL), 0);
    ck_assert(deadline_passed(due_ns));
}
END_TEST

START_TEST(a_limit_never_extends_a_deadline)
{
    int64_t soon_ns = deadline_in_ms(1000);

    ck_assert_int_eq(deadline_within_ms(soon_ns, HOUR_MS), soon_ns);
    int64_t limit_ns = deadline_within_ms(INT64_MAX, 1000);
    ck_assert_int_ge(limit_ns, soon_ns);
    ck_assert_int_le(limit_ns, deadline_in_ms(1000));
}
END_TEST

TEST_MAIN("clock", 10, NULL, NULL, a_wait_ends_at_its_deadline_with_one_more_try,
          a_wait_sleeps_for_its_interval, signals_do_not_end_a_sleep_until_an_instant,
          a_limit_never_extends_a_deadline)
