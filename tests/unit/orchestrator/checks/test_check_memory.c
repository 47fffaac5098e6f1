/* SPDX-License-Identifier: MIT */
/* tier: unit */
/*
 * Recovery is over when the nodes are not short of memory any more. In a built run it begins at 7.8
 * s, every member is back 3.2 s later, and the samples end at 12 s.
 */
#include <check.h>
#include <string.h>

#include "lib/data/json.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/suite.h"

static struct run_builder *with(const struct run_memory *memory)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});

    run_memory(run, memory);
    return run;
}

static void expect(const struct run_memory *memory, int max_ms, enum verdict verdict,
                   const char *part)
{
    expect_verdict(with(memory), "recovery", json_pack("{s:i}", "max", max_ms), verdict, part);
}

/* The value of the check, and a part of what it could not judge. */
static void expect_value(struct run_builder *run, int64_t ms, const char *unjudged)
{
    struct judged judged = run_judge(run, "recovery", NULL);
    const json_t *list = judged.result.unjudged;
    bool found = false;

    ck_assert_int_eq(judged.result.verdict, VERDICT_PASS);
    ck_assert_int_eq(json_integer_value(judged.result.value), ms);
    for (size_t i = 0; unjudged != NULL && i < json_array_size(list); i++)
        found = found || strstr(json_string_value(json_array_get(list, i)), unjudged) != NULL;
    ck_assert_msg(unjudged == NULL || found, "not in what was not judged: %s", unjudged);
    judged_free(&judged);
    run_free(run);
}

START_TEST(calm_again_before_recovery)
{
    expect_value(with(&(struct run_memory){.node = "n2", .until_ms = 7000, .swap_in_mib = 10}),
                 3200, NULL);
}
END_TEST

/* Over at 8.5 s, and at 9.9 s: members that take longer decide. */
START_TEST(members_take_longer)
{
    expect_value(with(&(struct run_memory){.node = "n2", .until_ms = 8500, .swap_in_mib = 10}),
                 3200, NULL);
}
END_TEST

/* Of 10 MiB/s the last 0.2 s are within 1 MiB/s over 2 s: it ends at 9.8 s of 10 s. */
START_TEST(memory_takes_longer)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});

    json_object_set_new(run_find(run, "recovered"), "ms", json_integer(1000));
    json_object_set_new(run_find(run, "recovered"), "t",
                        json_integer(run_node_ns("c1", 8800) - INT64_C(1000000000000)));
    run_memory(run, &(struct run_memory){.node = "n2", .until_ms = 10000, .swap_in_mib = 10});
    expect_value(run, 2000, NULL);
}
END_TEST

START_TEST(too_late)
{
    const struct run_memory memory = {.node = "n2", .until_ms = 10000, .swap_in_mib = 10};
    struct run_builder *run = with(&memory);

    json_object_set_new(run_find(run, "recovered"), "ms", json_integer(1000));
    json_object_set_new(run_find(run, "recovered"), "t",
                        json_integer(run_node_ns("c1", 8800) - INT64_C(1000000000000)));
    expect_verdict(run, "recovery", json_pack("{s:i}", "max", 1500), VERDICT_FAIL,
                   "memory of n2 in 2.000 s, over the limit");
}
END_TEST

/* What n2 did after its samples ended changes nothing. */
START_TEST(members_are_too_late)
{
    const struct run_memory memory = {
        .node = "n2", .until_ms = 20000, .swap_in_mib = 10, .end_ms = 10500};

    expect(&memory, 3000, VERDICT_FAIL, "all members recovered in 3.200 s, over the limit");
}
END_TEST

/* 4.2 s after recovery began its samples end. */
START_TEST(still_swaps)
{
    const struct run_memory memory = {.node = "n2", .until_ms = 20000, .swap_in_mib = 10};

    expect(&memory, 4100, VERDICT_FAIL, "n2 was still short of memory 4.2 s after recovery began");
    expect(&memory, 4300, VERDICT_INCONCLUSIVE, "swap-in 10.0 MiB/s (0.0 before the faults)");
}
END_TEST

START_TEST(still_waits)
{
    const struct run_memory memory = {.node = "n3", .until_ms = 20000, .stalled_percent = 12};

    expect(&memory, 4300, VERDICT_INCONCLUSIVE, "memory pressure 12 % (0 % before the faults)");
}
END_TEST

START_TEST(a_little_is_noise)
{
    struct run_memory memory = {.node = "n3", .until_ms = 20000, .stalled_percent = 4};

    expect(&memory, 60000, VERDICT_PASS, NULL);
    memory = (struct run_memory){.node = "n3", .until_ms = 20000, .swap_in_mib = 1};
    expect(&memory, 60000, VERDICT_PASS, NULL);
    memory.swap_in_mib = 2;
    expect(&memory, 60000, VERDICT_INCONCLUSIVE, "short of memory");
}
END_TEST

/*
 * Short of memory until 9 s, 1.2 s after recovery began, and no samples from 7.9 to 26 s: over all
 * of that it looks calm, and when it really was nobody knows.
 */
START_TEST(no_samples_meanwhile)
{
    struct run_memory memory = {.node = "n2",
                                .until_ms = 9000,
                                .swap_in_mib = 10,
                                .gap_from_ms = 7900,
                                .gap_until_ms = 26000,
                                .end_ms = 30000};

    expect(&memory, 4000, VERDICT_INCONCLUSIVE, "the preceding 18.2 s have no samples");
    expect(&memory, 20000, VERDICT_PASS, NULL);
    memory.gap_from_ms = 14000; /* seen short of memory until then */
    memory.until_ms = 20000;
    expect(&memory, 4000, VERDICT_FAIL, "over the limit");
}
END_TEST

/* What was so before the faults is no lack of recovery. */
START_TEST(swapped_before)
{
    struct run_memory memory = {.node = "n3", .base_mib = 20};

    expect(&memory, 60000, VERDICT_PASS, NULL);
    memory.until_ms = 20000;
    memory.swap_in_mib = 2;
    expect(&memory, 60000, VERDICT_INCONCLUSIVE, "swap-in 22.0 MiB/s (20.0 before the faults)");
}
END_TEST

/* Who touches what was left in swap gets it back in a burst. */
START_TEST(touched_later)
{
    expect(
        &(struct run_memory){.node = "n2", .from_ms = 10500, .until_ms = 20000, .swap_in_mib = 9},
        60000, VERDICT_PASS, NULL);
}
END_TEST

START_TEST(left_in_swap)
{
    expect(&(struct run_memory){.node = "n2", .left_mib = 30}, 60000, VERDICT_PASS,
           "n2 still has 30.0 MiB in swap");
}
END_TEST

/* --- whose memory ----------------------------------------------------------------------------- */

START_TEST(others_on_the_node_swap)
{
    struct run_memory memory = {.node = "n2", .host_swaps = true};

    expect(&memory, 60000, VERDICT_PASS, NULL);
    memory.no_group = true;
    expect(&memory, 60000, VERDICT_INCONCLUSIVE, "n2 was still short of memory");
}
END_TEST

START_TEST(a_kernel_that_counts_for_nodes_only)
{
    struct run_memory memory = {.node = "n2", .no_group = true};

    expect(&memory, 60000, VERDICT_PASS, NULL);
    memory.until_ms = 20000;
    memory.swap_in_mib = 10;
    expect(&memory, 60000, VERDICT_INCONCLUSIVE, "n2 was still short of memory");
}
END_TEST

START_TEST(a_group_that_is_made_anew)
{
    expect(&(struct run_memory){.node = "n2", .base_mib = 20, .reset_ms = 9000}, 60000,
           VERDICT_PASS, NULL);
}
END_TEST

/* --- not judged ------------------------------------------------------------------------------- */

START_TEST(without_samples)
{
    expect_value(with(&(struct run_memory){.node = "n2"}), 3200,
                 "memory of n3: no samples were recorded");
}
END_TEST

START_TEST(samples_that_end_early)
{
    struct run_memory memory = {.node = "n2", .end_ms = 7000};

    expect_value(with(&memory), 3200, "n2: no samples were taken during the recovery");
    memory.end_ms = 9700;
    expect_value(with(&memory), 3200, "n2: the samples cover less than 2 s of the recovery");
}
END_TEST

START_TEST(a_damaged_sample)
{
    struct run_builder *run = with(&(struct run_memory){.node = "n2"});

    run_sample(run, "n2", "kernel", 12100, "\"vm\":{\"pswpin\":\"many\"}");
    expect_verdict(run, "recovery", NULL, VERDICT_INCONCLUSIVE,
                   "samples/n2-kernel.ndjson line 123: \"vm.pswpin\" is not an integer");
}
END_TEST

TEST_MAIN("check memory", 60, NULL, NULL, calm_again_before_recovery, members_take_longer,
          memory_takes_longer, too_late, members_are_too_late, still_swaps, still_waits,
          a_little_is_noise, no_samples_meanwhile, swapped_before, touched_later, left_in_swap,
          others_on_the_node_swap, a_kernel_that_counts_for_nodes_only, a_group_that_is_made_anew,
          without_samples, samples_that_end_early, a_damaged_sample)
