/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Ratios of what was measured in turn: known values, equal servers, and a server 10 % slower. */
#include <check.h>
#include <math.h>
#include <stdcountof.h>

#include "orchestrator/compare/paired.h"
#include "orchestrator/scenario/target.h"
#include "tests/support/suite.h"

enum { MEASURES = 7, ROUNDS = 10, COMPARISONS = 2000 };

static void expect_near(double value, double wanted, double error)
{
    ck_assert_msg(fabs(value - wanted) <= error, "%.6f, expected %.6f", value, wanted);
}

/* Of the tables in any textbook. */
START_TEST(students_t_is_that_of_the_tables)
{
    static const struct {
        double part, bound;
        size_t degrees;
    } rows[] = {{0.95, 12.706, 1}, {0.95, 4.303, 2},  {0.95, 3.182, 3},      {0.95, 2.262, 9},
                {0.95, 2.042, 30}, {0.99, 63.657, 1}, {0.99, 9.925, 2},      {0.99, 3.169, 10},
                {0.90, 1.812, 10}, {0.998, 4.297, 9}, {0.999, 3.291, 100000}};

    for (size_t i = 0; i < countof(rows); i++) {
        expect_near(student_bound(rows[i].part, rows[i].degrees), rows[i].bound, 0.0006);
        expect_near(student_within(rows[i].bound, rows[i].degrees), rows[i].part, 0.0001);
    }
    expect_near(student_within(0, 5), 0, 0);
}
END_TEST

/* Quotients 1.1, 1.2 and 1.3: logarithms of mean 0.18000 and deviation 0.08355, t of 2 degrees. */
START_TEST(a_ratio_has_its_interval)
{
    static const double first[] = {10, 100, 1000}, second[] = {11, 120, 1300};
    struct paired paired = paired_ratio(first, second, 3);

    ck_assert_uint_eq(paired.count, 3);
    expect_near(paired.first, 100, 1e-9);
    expect_near(paired.ratio, 1.19722, 1e-4);
    expect_near(paired.second, 119.722, 1e-2);
    expect_near(paired.low, 0.97269, 1e-3);
    expect_near(paired.high, 1.47357, 1e-3);
    struct paired turned = paired_ratio(second, first, 3);
    expect_near(turned.ratio, 1 / paired.ratio, 1e-9);
    expect_near(turned.low, 1 / paired.high, 1e-9);
    expect_near(turned.chance, paired.chance, 1e-9);
}
END_TEST

START_TEST(two_pairs_say_nothing)
{
    static const double first[] = {1, 1}, second[] = {9, 9};
    struct paired paired = paired_ratio(first, second, 2);

    paired_judge(&paired, 1);
    ck_assert_uint_eq(paired.count, 2);
    ck_assert(!paired.differs);
}
END_TEST

/* What never varies is known for certain, and still has to be more than the margin. */
START_TEST(a_difference_within_the_margin_is_none)
{
    static const double first[] = {100, 100, 100}, near[] = {101.9, 101.9, 101.9},
                        far[] = {102.1, 102.1, 102.1}, below[] = {97.9, 97.9, 97.9};
    struct paired paired[] = {paired_ratio(first, near, 3), paired_ratio(first, far, 3),
                              paired_ratio(first, below, 3)};

    paired_judge(paired, 3);
    ck_assert(!paired[0].differs);
    ck_assert(paired[1].differs);
    ck_assert(paired[2].differs);
}
END_TEST

/* 0.004 is clear by itself, and not as the best of three; beside two clear ones it is the last. */
START_TEST(many_measures_are_judged_together)
{
    struct paired alone[] = {{.count = 9, .chance = 0.004}};
    struct paired best[] = {
        {.count = 9, .chance = 0.3}, {.count = 9, .chance = 0.004}, {.count = 9, .chance = 1}};
    struct paired last[] = {{.count = 9, .chance = 0.004},
                            {.count = 9, .chance = 0.0001},
                            {.count = 9, .chance = 0.002},
                            {.count = 2, .chance = 0}};

    paired_judge(alone, 1);
    paired_judge(best, 3);
    paired_judge(last, 4);
    ck_assert(alone[0].differs);
    ck_assert(!best[0].differs && !best[1].differs && !best[2].differs);
    ck_assert(last[0].differs && last[1].differs && last[2].differs && !last[3].differs);
}
END_TEST

/* ---- simulated servers ---- */

static double uniform(uint64_t *random)
{
    return ((double) (random_next(random) >> 11) + 0.5) / 0x1p53;
}

static double normal(uint64_t *random)
{
    double length = sqrt(-2 * log(uniform(random)));

    return length * cos(2 * M_PI * uniform(random));
}

/*
 * All measures of one comparison, the first three of B `slower` times those of A. A host that gets
 * slower with every round; in one of ten runs there is five times the noise.
 */
static size_t compare(uint64_t *random, double slower, double noise)
{
    struct paired paired[MEASURES];
    size_t found = 0;

    for (size_t i = 0; i < MEASURES; i++) {
        double values[2][ROUNDS];

        for (size_t round = 0; round < ROUNDS; round++)
            for (int server = 0; server < 2; server++) {
                double deviation = uniform(random) < 0.1 ? 5 * noise : noise;
                values[server][round] = 400 * (1 + 0.2 * (double) round) *
                                        (server == 1 && i < 3 ? slower : 1) *
                                        exp(deviation * normal(random));
            }
        paired[i] = paired_ratio(values[0], values[1], ROUNDS);
    }
    paired_judge(paired, MEASURES);
    for (size_t i = 0; i < MEASURES; i++)
        found += paired[i].differs;
    return found;
}

START_TEST(equal_servers_are_told_apart_in_at_most_one_of_a_hundred)
{
    static const double noises[] = {0.001, 0.01, 0.03, 0.3};
    uint64_t random = 6;

    for (size_t i = 0; i < countof(noises); i++) {
        size_t alarms = 0;
        for (size_t j = 0; j < COMPARISONS; j++)
            alarms += compare(&random, 1, noises[i]) > 0;
        ck_assert_msg(alarms <= COMPARISONS * PAIRED_LEVEL, "%zu of %d at noise %g", alarms,
                      COMPARISONS, noises[i]);
    }
}
END_TEST

START_TEST(a_difference_has_its_interval)
{
    static const double first[] = {0, 10, 20}, second[] = {4, 15, 26};
    struct paired paired = paired_difference(first, second, 3, 1);

    expect_near(paired.first, 10, 1e-9);
    expect_near(paired.second, 15, 1e-9);
    expect_near(paired.high - 5, 4.3027 * sqrt((1 + 1.0 / 12) / 3), 1e-3);
    expect_near(paired.low + paired.high, 10, 1e-9);
}
END_TEST

/* Few rounds can all differ by one, and by chance alone. */
START_TEST(equal_counts_are_told_apart_in_at_most_one_of_a_hundred)
{
    uint64_t random = 6;

    for (size_t rounds = PAIRED_LEAST; rounds <= ROUNDS; rounds++) {
        size_t alarms = 0;

        for (size_t j = 0; j < COMPARISONS; j++) {
            double counts[2][ROUNDS];

            for (size_t i = 0; i < 2 * rounds; i++)
                counts[i % 2][i / 2] = uniform(&random) < 0.3;
            struct paired paired = paired_difference(counts[0], counts[1], rounds, 1);
            paired_judge(&paired, 1);
            alarms += paired.differs;
        }
        ck_assert_msg(alarms <= COMPARISONS * PAIRED_LEVEL, "%zu in %zu rounds", alarms, rounds);
    }
}
END_TEST

START_TEST(a_server_that_is_a_tenth_slower_is_found)
{
    uint64_t random = 6;
    size_t found = 0;

    for (size_t j = 0; j < COMPARISONS; j++)
        found += compare(&random, 1.1, 0.01) > 0;
    ck_assert_msg(found >= COMPARISONS * 95 / 100, "%zu of %d", found, COMPARISONS);
}
END_TEST

TEST_MAIN("paired", 60, NULL, NULL, students_t_is_that_of_the_tables, a_ratio_has_its_interval,
          two_pairs_say_nothing, a_difference_within_the_margin_is_none,
          many_measures_are_judged_together,
          equal_servers_are_told_apart_in_at_most_one_of_a_hundred, a_difference_has_its_interval,
          equal_counts_are_told_apart_in_at_most_one_of_a_hundred,
          a_server_that_is_a_tenth_slower_is_found)
