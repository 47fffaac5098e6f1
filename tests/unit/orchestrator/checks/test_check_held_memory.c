/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What servers hold at the end against the baseline, and what a connection costs. */
#include <check.h>

#include "lib/data/json.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/suite.h"

#define MIB INT64_C(1048576)

enum { BASELINE_MS = 4000, LATE_MS = 6500, END_MS = 10000 };

static struct run_builder *run;
static double n2_mib; /* that n2 holds at the end */

static void standby(const char *node, int64_t from_ms, int64_t to_ms, double held_mib)
{
    run_hold(run, (struct run_held){.node = node,
                                    .from_ms = from_ms,
                                    .to_ms = to_ms,
                                    .held_mib = held_mib,
                                    .connections = 10,
                                    .standby = true});
}

/* A run without a failover, of which the standbys were sampled; n1 is up to the test. */
static void setup(void)
{
    run = run_standard(&(struct run_plan){.no_failover = true});
    run_event_in_time(run, BASELINE_MS, "baseline",
                      json_pack("{s:I, s:I}", "from", (json_int_t) run_client_ns(1000), "to",
                                (json_int_t) run_client_ns(BASELINE_MS)));
    standby("n3", 0, END_MS, 20);
    standby("n2", 0, LATE_MS, 20);
    n2_mib = 20;
}

static void hold(int64_t from_ms, int64_t to_ms, double held_mib, int connections)
{
    run_hold(run, (struct run_held){.node = "n1",
                                    .from_ms = from_ms,
                                    .to_ms = to_ms,
                                    .held_mib = held_mib,
                                    .connections = connections});
}

/* 100 more connections at 2.5 MiB each, closed again; so much is left of it at the end. */
static void ramp(double left_mib)
{
    hold(0, 5000, 40, 20);
    hold(5000, 6000, 100, 60);
    hold(6000, 7000, 290, 120);
    hold(7000, END_MS, 40 + left_mib, 20);
}

static void expect(json_t *params, enum verdict verdict, const char *part)
{
    standby("n2", LATE_MS, END_MS, n2_mib);
    /* a check that the scenario names */
    json_object_set_new(json_object_get(run_scenario(run), "checks"), "memory", json_object());
    expect_verdict(run, "memory", params, verdict, part);
}

static json_t *bounds(int64_t excess_mib, double connection_mib)
{
    json_t *params = json_pack("{s:I}", "excess", (json_int_t) (excess_mib * MIB));

    if (connection_mib > 0)
        json_object_set_new(params, "per-connection",
                            json_integer((json_int_t) (connection_mib * (double) MIB)));
    return params;
}

START_TEST(given_back)
{
    ramp(4);
    expect(bounds(5, 0), VERDICT_PASS, "largest growth since the baseline 4.0 ± 0.0 MiB (n1)");
}
END_TEST

START_TEST(not_given_back)
{
    ramp(6);
    expect(bounds(5, 0), VERDICT_FAIL,
           "n1 uses 6.0 ± 0.0 MiB more than in the baseline (20 connections, 20 in the baseline)");
}
END_TEST

/* What is in swap is held as well. */
START_TEST(swapped_out_is_not_given_back)
{
    hold(0, 5000, 40, 20);
    run_hold(run, (struct run_held){.node = "n1",
                                    .from_ms = 5000,
                                    .to_ms = END_MS,
                                    .held_mib = 60,
                                    .swapped_mib = 50,
                                    .connections = 20});
    expect(bounds(5, 0), VERDICT_FAIL, "20.0 ± 0.0 MiB more");
}
END_TEST

START_TEST(a_connection_costs_what_it_may)
{
    ramp(0);
    expect(bounds(5, 2.6), VERDICT_PASS, "a connection uses 2.50 ± 0.00 MiB (n1, 20 to 120 ");
}
END_TEST

START_TEST(a_connection_costs_too_much)
{
    ramp(0);
    expect(bounds(5, 2.4), VERDICT_FAIL, "a connection uses 2.50 ± 0.00 MiB on n1");
}
END_TEST

/* Forty more for a moment, and what something else needed then. */
START_TEST(a_moment_is_no_peak)
{
    hold(0, 5000, 40, 20);
    hold(5000, 5500, 900, 160);
    hold(5500, 7000, 290, 120);
    hold(7000, END_MS, 40, 20);
    expect(bounds(5, 2.6), VERDICT_PASS, "2.50 ± 0.00 MiB (n1, 20 to 120 ");
}
END_TEST

/* All are connected at once, and have their memory later. */
START_TEST(who_just_connected_holds_little)
{
    hold(0, 5000, 40, 20);
    hold(5000, 5900, 60, 120);
    hold(5900, 7000, 290, 120);
    hold(7000, END_MS, 40, 20);
    expect(bounds(5, 2.6), VERDICT_PASS, "2.50 ± 0.00 MiB (n1, 20 to 120 ");
}
END_TEST

/* Probes that connect anew all the time, and are gone before they hold anything, count as they are
 * on average. */
START_TEST(who_comes_and_goes_costs_nothing)
{
    hold(0, 4100, 40, 20);
    for (int64_t ms = 4100; ms < 7100; ms += 300) {
        hold(ms, ms + 200, 290, 120);
        hold(ms + 200, ms + 300, 290, 123);
    }
    hold(7100, END_MS, 40, 20);
    expect(bounds(5, 2.6), VERDICT_PASS, "a connection uses 2.4");
}
END_TEST

START_TEST(too_few_connections_prove_nothing)
{
    hold(0, 5000, 40, 20);
    hold(5000, END_MS, 60, 29);
    expect(bounds(50, 2.4), VERDICT_INCONCLUSIVE, "at least 10 more connections");
}
END_TEST

/* It swung by 30 MiB already before anything was done. */
START_TEST(noise_proves_nothing)
{
    for (int64_t ms = 0; ms < END_MS; ms += 200) {
        hold(ms, ms + 100, 40, 20);
        hold(ms + 100, ms + 200, ms < 5000 ? 70 : 90, 20);
    }
    expect(bounds(10, 0), VERDICT_INCONCLUSIVE, "n1 uses");
}
END_TEST

/* It may have grown by 20 MiB, or not at all. */
START_TEST(growth_within_the_noise)
{
    for (int64_t ms = 0; ms < 5000; ms += 200) {
        hold(ms, ms + 100, 40, 20);
        hold(ms + 100, ms + 200, 70, 20);
    }
    hold(5000, END_MS, 60, 20);
    expect(bounds(10, 0), VERDICT_INCONCLUSIVE, "n1 uses 20.0 ± 30.0 MiB more");
}
END_TEST

/* It has other work now: what that needs is no leak. */
START_TEST(another_role_is_not_judged)
{
    hold(0, 5000, 40, 20);
    run_hold(run, (struct run_held){.node = "n1",
                                    .from_ms = 5000,
                                    .to_ms = END_MS,
                                    .held_mib = 400,
                                    .connections = 20,
                                    .standby = true});
    standby("n2", LATE_MS, END_MS, n2_mib);
    struct judged judged = run_judge(run, "memory", NULL);
    ck_assert_int_eq(judged.result.verdict, VERDICT_PASS);
    ck_assert_str_eq(json_string_value(json_array_get(judged.result.unjudged, 0)),
                     "memory growth on n1, which changed from primary to standby");
    judged_free(&judged);
    run_free(run);
}
END_TEST

START_TEST(a_server_that_was_not_sampled)
{
    expect(NULL, VERDICT_INCONCLUSIVE, "n1: no samples were recorded");
}
END_TEST

START_TEST(a_server_that_is_down_at_the_end)
{
    hold(0, 5000, 40, 20);
    run_hold(run, (struct run_held){.node = "n1", .from_ms = 5000, .to_ms = END_MS, .down = true});
    expect(NULL, VERDICT_INCONCLUSIVE, "n1: no samples of PostgreSQL's cgroup at the end");
}
END_TEST

/* What is certain stays, whatever else is missing. */
START_TEST(a_leak_beside_a_missing_server)
{
    n2_mib = 900;
    expect(NULL, VERDICT_FAIL, "n2 uses 880.0 ± 0.0 MiB more");
}
END_TEST

START_TEST(without_a_baseline)
{
    ramp(0);
    run_drop(run, "baseline");
    expect(NULL, VERDICT_INCONCLUSIVE, "no baseline");
}
END_TEST

/* A scenario that does not ask for it is not held up. */
START_TEST(nobody_asked)
{
    expect_verdict(run, "memory", NULL, VERDICT_SKIPPED, "n1: no samples were recorded");
}
END_TEST

/* The kernel does not say how much of the node's 50 MiB in swap belongs to PostgreSQL. */
START_TEST(swap_that_is_not_counted_is_not_zero)
{
    hold(0, 5000, 40, 20);
    run_sample(run, "n1", "kernel", END_MS - 100,
               "\"mem\":{\"swap_total\":51200,\"swap_free\":0},\"cgroup\":{\"anon\":41943040},"
               "\"pg\":{\"postmaster\":[1]}");
    expect(bounds(5, 0), VERDICT_INCONCLUSIVE, "n1 uses 0.0 ± 50.0 MiB more");
}
END_TEST

/* Also when the scenario does not name the check. */
START_TEST(a_damaged_sample)
{
    ramp(0);
    run_sample(run, "n1", "kernel", END_MS, "\"cgroup\":{\"anon\":1.5}");
    expect_verdict(run, "memory", NULL, VERDICT_INCONCLUSIVE, "samples/n1-kernel.ndjson line 102");
}
END_TEST

START_TEST(a_default_check_is_not_asked_for)
{
    json_object_set_new(run_find(run, "run.start"), "default_checks", json_true());
    expect(NULL, VERDICT_SKIPPED, "n1: no samples were recorded");
}
END_TEST

TEST_MAIN("check memory, held", 30, setup, NULL, given_back, not_given_back,
          swapped_out_is_not_given_back, a_connection_costs_what_it_may,
          a_connection_costs_too_much, a_moment_is_no_peak, who_just_connected_holds_little,
          who_comes_and_goes_costs_nothing, too_few_connections_prove_nothing, noise_proves_nothing,
          growth_within_the_noise, another_role_is_not_judged, a_server_that_was_not_sampled,
          a_server_that_is_down_at_the_end, a_leak_beside_a_missing_server, without_a_baseline,
          nobody_asked, swap_that_is_not_counted_is_not_zero, a_damaged_sample,
          a_default_check_is_not_asked_for)
