/* SPDX-License-Identifier: MIT */
/* tier: unit */
/*
 * The control law of memory.pressure on a simulated group: a limit, a server with memory of its
 * own, and a kernel that swaps what was not touched for longest. Simulated time: nobody waits.
 */
#include <check.h>
#include <math.h>

#include "faults/memory/pressure_control.h"
#include "lib/base/clock.h"
#include "tests/support/suite.h"

#define MIB 0x1p20

enum { STEP_MS = 10, STEPS_PER_S = 1000 / STEP_MS, WINDOW_S = 10 };

struct group {
    double room;     /* bytes that fit beside the server */
    double limit;    /* LEVEL: of all together */
    double held;     /* by the process */
    double count;    /* what the gauge says */
    double own;      /* what the load adds to it by itself, a second */
    double most;     /* FLOW: bytes a second that the disk gives at most */
    double stall;    /* STALL: the share of this moment */
    uint32_t random; /* of the noise */
    int64_t touched;
};

static double noise(struct group *group)
{
    group->random = group->random * 1664525 + 1013904223;
    return (double) (group->random >> 8) / 0x1p24 * 2 - 1;
}

/* Touched in a cycle, memory that does not fit is always gone when its turn comes. */
static void swap(struct group *group, const struct pressure_order *order)
{
    double touched = fmin((double) order->touch_bytes, group->most / STEPS_PER_S);

    group->held = (double) order->size_bytes;
    group->touched += (int64_t) touched;
    group->count += group->own / STEPS_PER_S;
    if (group->held > group->room)
        group->count += touched;
}

/*
 * As measured with a database that just fits: nobody waits until its cache is touched, then all do,
 * and less again when hardly any cache is left.
 */
static double waiting(double size)
{
    return size < 0.16   ? 0
           : size < 0.24 ? 0.3 * (size - 0.16) / 0.08
           : size < 0.55 ? 0.3
           : size < 0.65 ? 0.3 - 2.6 * (size - 0.55)
                         : 0.04;
}

/* Some time later, and unevenly. */
static void squeeze(struct group *group, const struct pressure_order *order)
{
    double share = waiting((double) order->size_bytes / group->room) + group->own;

    group->held = (double) order->size_bytes;
    share *= 1 + 0.5 * noise(group);
    group->stall += (share - group->stall) / (1.0 * STEPS_PER_S);
    group->count += group->stall / STEPS_PER_S;
}

static void use(struct group *group, const struct pressure_order *order)
{
    group->held = (double) order->size_bytes;
    group->count = group->own + group->held;
}

/*
 * Run for some seconds and hold every mean of 10 s after the ramp, and after `settled_s`, against
 * the target. Returns the greatest error as a share of it.
 */
static double run(struct group *group, struct pressure_control *control,
                  void (*react)(struct group *, const struct pressure_order *), int from_s,
                  int to_s)
{
    double worst = 0, before = group->count;

    for (int step = from_s * STEPS_PER_S; step < to_s * STEPS_PER_S; step++) {
        struct pressure_reading now = {.at_ns = (int64_t) (step + 1) * STEP_MS * NS_PER_MS,
                                       .count = group->count,
                                       .held_bytes = (int64_t) group->held,
                                       .free_bytes =
                                           (int64_t) (group->limit - group->own - group->held),
                                       .touched_bytes = group->touched};
        struct pressure_order order = pressure_control_step(control, &now);

        react(group, &order);
        if ((step + 1) % (WINDOW_S * STEPS_PER_S) != 0)
            continue;
        double mean = (group->count - before) / WINDOW_S;
        worst = fmax(worst, fabs(mean / control->goal.target - 1));
        before = group->count;
    }
    return worst;
}

static void begin(struct pressure_control *control, const struct pressure_goal *goal)
{
    pressure_control_start(control, goal, &(struct pressure_reading){.at_ns = 0});
}

/* --- what comes back from swap --------------------------------------------------------------- */

static struct pressure_goal flow(double target, double room)
{
    return (struct pressure_goal){.law = PRESSURE_FLOW,
                                  .target = target,
                                  .ramp_ns = 10 * NS_PER_SECOND,
                                  .limit_bytes = INT64_MAX,
                                  .room_bytes = (int64_t) room,
                                  .most_bytes = (int64_t) (room + 1024 * MIB)};
}

START_TEST(swapping_is_held_at_its_rate)
{
    static const double targets[] = {5, 10, 20, 40};
    struct pressure_goal goal = flow(targets[_i] * MIB, 400 * MIB);
    struct group group = {.room = 420 * MIB, .most = 200 * MIB, .own = 2 * MIB};
    struct pressure_control control;

    begin(&control, &goal);
    run(&group, &control, swap, 0, 20);
    double worst = run(&group, &control, swap, 20, 80);
    ck_assert_msg(worst < 0.02, "%.1f %% off", 100 * worst);
}
END_TEST

/* the server was killed: all that it had is free, and the process must fill it first */
START_TEST(a_group_that_empties_is_filled_again)
{
    struct pressure_goal goal = flow(20 * MIB, 300 * MIB);
    struct group group = {.room = 300 * MIB, .most = 200 * MIB};
    struct pressure_control control;

    begin(&control, &goal);
    run(&group, &control, swap, 0, 30);
    group.room = 600 * MIB;
    run(&group, &control, swap, 30, 50);
    double worst = run(&group, &control, swap, 50, 80);
    ck_assert_msg(worst < 0.02, "%.1f %% off", 100 * worst);
}
END_TEST

START_TEST(what_the_disk_did_not_give_is_not_made_up_for)
{
    struct pressure_goal goal = flow(20 * MIB, 300 * MIB);
    struct group group = {.room = 300 * MIB, .most = 200 * MIB};
    struct pressure_control control;

    begin(&control, &goal);
    run(&group, &control, swap, 0, 20);
    group.most = 0;
    run(&group, &control, swap, 20, 50);
    group.most = 200 * MIB;
    double worst = run(&group, &control, swap, 50, 60);
    ck_assert_msg(worst < 0.15, "%.1f %% off", 100 * worst);
}
END_TEST

/* The kernel makes room at 5 MiB a second. */
static void swap_slowly(struct group *group, const struct pressure_order *order)
{
    struct pressure_order done = *order;

    done.size_bytes = (int64_t) fmin((double) order->size_bytes,
                                     fmax(group->held, 300 * MIB) + 5 * MIB / STEPS_PER_S);
    swap(group, &done);
}

START_TEST(a_slow_host_is_not_asked_for_far_more_than_it_needs)
{
    struct pressure_goal goal = flow(2 * MIB, 300 * MIB);
    struct group group = {.room = 340 * MIB, .most = 200 * MIB};
    struct pressure_control control;

    begin(&control, &goal);
    run(&group, &control, swap_slowly, 0, 20);
    ck_assert_double_lt(run(&group, &control, swap_slowly, 20, 60), 0.02);
    ck_assert_double_lt(group.held, 365 * MIB);
}
END_TEST

/* --- waiting --------------------------------------------------------------------------------- */

START_TEST(waiting_is_held_at_its_share)
{
    static const double targets[] = {0.05, 0.1, 0.2};
    struct pressure_goal goal = {.law = PRESSURE_STALL,
                                 .target = targets[_i],
                                 .base = 0.01,
                                 .ramp_ns = 20 * NS_PER_SECOND,
                                 .limit_bytes = INT64_MAX,
                                 .room_bytes = (int64_t) (374 * MIB),
                                 .most_bytes = (int64_t) (512 * MIB)};
    struct group group = {.room = 512 * MIB, .own = 0.01};
    struct pressure_control control;

    begin(&control, &goal);
    run(&group, &control, squeeze, 0, 30);
    double worst = run(&group, &control, squeeze, 30, 120);
    ck_assert_msg(worst < 0.1, "%.1f %% off", 100 * worst);
}
END_TEST

/* more than can be had (30 %): most of what there is, and not the little (4 %) on the far side */
START_TEST(who_is_squeezed_too_much_is_let_go)
{
    struct pressure_goal goal = {.law = PRESSURE_STALL,
                                 .target = 0.5,
                                 .ramp_ns = 10 * NS_PER_SECOND,
                                 .limit_bytes = INT64_MAX,
                                 .most_bytes = (int64_t) (512 * MIB)};
    struct group group = {.room = 512 * MIB};
    struct pressure_control control;

    begin(&control, &goal);
    run(&group, &control, squeeze, 0, 30);
    double before = group.count;
    run(&group, &control, squeeze, 30, 130);
    ck_assert_msg(group.count - before > 15, "%.1f of 100 s", group.count - before);
}
END_TEST

/* --- usage ----------------------------------------------------------------------------------- */

START_TEST(usage_is_held_whatever_the_server_takes)
{
    struct pressure_goal goal = {.law = PRESSURE_LEVEL,
                                 .target = 500 * MIB,
                                 .base = 100 * MIB,
                                 .ramp_ns = 10 * NS_PER_SECOND,
                                 .limit_bytes = (int64_t) (600 * MIB),
                                 .most_bytes = (int64_t) (600 * MIB)};
    struct group group = {.limit = 600 * MIB, .own = 100 * MIB, .count = 100 * MIB};
    struct pressure_control control;

    pressure_control_start(&control, &goal, &(struct pressure_reading){.count = group.count});
    run(&group, &control, use, 0, 5);
    ck_assert_double_eq_tol(group.count, 300 * MIB, 2 * MIB);
    run(&group, &control, use, 5, 11);
    ck_assert_double_eq_tol(group.count, 500 * MIB, 1);
    group.own = 250 * MIB;
    run(&group, &control, use, 11, 12);
    ck_assert_double_eq_tol(group.count, 500 * MIB, 1);
    ck_assert_double_eq_tol(group.held, 250 * MIB, 1);
}
END_TEST

/* the kernel would find nothing to take, and kill */
START_TEST(too_little_and_far_too_much_are_not_what_was_asked_for)
{
    struct pressure_goal flow = {.law = PRESSURE_FLOW, .target = 10 * MIB};
    struct pressure_goal level = {.law = PRESSURE_LEVEL, .target = 500 * MIB, .base = 100 * MIB};

    ck_assert(pressure_holds(&flow, 0.2, 8 * MIB) && !pressure_holds(&flow, 0.2, 7.9 * MIB));
    ck_assert(pressure_holds(&flow, 0.2, 20 * MIB) && !pressure_holds(&flow, 0.2, 20.1 * MIB));
    ck_assert(pressure_holds(&level, 0.05, 480 * MIB) && !pressure_holds(&level, 0.05, 479 * MIB));
    ck_assert(pressure_holds(&level, 0.05, 1001 * MIB));
}
END_TEST

START_TEST(locked_memory_leaves_the_others_a_little)
{
    struct pressure_goal goal = {.law = PRESSURE_LEVEL,
                                 .target = 600 * MIB,
                                 .limit_bytes = (int64_t) (600 * MIB),
                                 .most_bytes = (int64_t) (600 * MIB)};
    struct group group = {.limit = 600 * MIB, .own = 100 * MIB, .count = 100 * MIB};
    struct pressure_control control;

    begin(&control, &goal);
    run(&group, &control, use, 0, 3);
    ck_assert_double_ge(group.held, 480 * MIB);
    ck_assert_double_le(group.held, 495 * MIB);
    group.own = 200 * MIB;
    run(&group, &control, use, 3, 4);
    ck_assert_double_le(group.held, 395 * MIB);
}
END_TEST

START_TEST(a_large_server_leaves_room_to_allocate)
{
    struct pressure_goal goal = {.law = PRESSURE_STALL,
                                 .target = 0.1,
                                 .limit_bytes = (int64_t) (65536 * MIB),
                                 .most_bytes = (int64_t) (65536 * MIB)};
    struct pressure_reading now = {.at_ns = NS_PER_SECOND, .free_bytes = (int64_t) (256 * MIB)};
    struct pressure_control control;

    begin(&control, &goal);
    ck_assert_int_eq(pressure_control_step(&control, &now).size_bytes, 192 << 20);
}
END_TEST

/* --- the server's memory in swap ------------------------------------------------------------- */

START_TEST(the_share_is_limited_by_swap_and_ramp)
{
    ck_assert_double_eq(pressure_evict_target(0.25, 0, 160 * MIB, 512 << 20, 8000), 40 * MIB);
    ck_assert_double_eq(pressure_evict_target(0.25, 40 * MIB, 160 * MIB, 512 << 20, 8000),
                        70 * MIB);
    ck_assert_double_eq(pressure_evict_target(0.25, 0, 8192 * MIB, 512 << 20, 8000), 128 * MIB);
    ck_assert_double_eq(pressure_evict_target(0.25, 0, 8192 * MIB, INT64_MAX, 8000), 512 * MIB);
}
END_TEST

START_TEST(memory_is_returned_when_swap_runs_short)
{
    struct pressure_goal goal = {.law = PRESSURE_EVICT,
                                 .target = 100 * MIB,
                                 .room_bytes = 300 << 20,
                                 .most_bytes = (300 + 256) << 20};
    struct pressure_reading now = {
        .at_ns = NS_PER_SECOND, .held_bytes = 400 << 20, .swap_full_bytes = (400 + 200) << 20};
    struct pressure_control control;

    begin(&control, &goal);
    ck_assert_int_eq(pressure_control_step(&control, &now).size_bytes, (400 - 56) << 20);
}
END_TEST

static Suite *suite(void)
{
    Suite *result = suite_create("pressure control");
    TCase *cases = tcase_create("laws");

    tcase_add_loop_test(cases, swapping_is_held_at_its_rate, 0, 4);
    tcase_add_test(cases, a_group_that_empties_is_filled_again);
    tcase_add_test(cases, what_the_disk_did_not_give_is_not_made_up_for);
    tcase_add_test(cases, a_slow_host_is_not_asked_for_far_more_than_it_needs);
    tcase_add_loop_test(cases, waiting_is_held_at_its_share, 0, 3);
    tcase_add_test(cases, who_is_squeezed_too_much_is_let_go);
    tcase_add_test(cases, usage_is_held_whatever_the_server_takes);
    tcase_add_test(cases, too_little_and_far_too_much_are_not_what_was_asked_for);
    tcase_add_test(cases, locked_memory_leaves_the_others_a_little);
    tcase_add_test(cases, a_large_server_leaves_room_to_allocate);
    tcase_add_test(cases, the_share_is_limited_by_swap_and_ramp);
    tcase_add_test(cases, memory_is_returned_when_swap_runs_short);
    suite_add_tcase(result, cases);
    return result;
}

int main(void)
{
    SRunner *runner = srunner_create(suite());

    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
