/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* `promise.service`. In a built run 400 writes a second return at 6.8 s, and go on until 10 s. */
#include <stdcountof.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

static struct run_builder *run;

static void setup(void)
{
    run = run_standard(&(struct run_plan){0});
}

static void promise(double percent, int within_s)
{
    json_object_set_new(
        json_object_get(json_object_get(run_find(run, "run.start"), "topology"), "promise"),
        "service",
        json_pack("{s:f, s:i, s:i}", "rate_percent", percent, "p99_ms", 50, "within_ms",
                  1000 * within_s));
}

#define SERVE(...) run_serve(run, &(struct run_service){__VA_ARGS__})

static void expect_summary(enum run_verdict verdict, const char *words, bool warns)
{
    OWNED_ARENA struct arena *arena = arena_new();

    run_param(run, "failover-time", "max", 30000); /* the built probes end at 10 s */
    run_event_in_time(run, 14000, "calm.end", json_object());
    const struct result *result = run_result(arena, run);
    const char *summary = run_report(result, &report_summary);
    ck_assert_msg(result->verdict == verdict, "%s", result->reason);
    expect_words(summary, words);
    ck_assert_msg(has_words(summary, "state promise.service") == warns, "%s", summary);
    run_free(run);
}

START_TEST(a_slow_successor_fails_the_promise)
{
    promise(80, 5);
    SERVE(.until_ms = 30000, .kept_percent = 28);
    expect_summary(RUN_FAIL,
                   "throughput: 80% of the commit rate did not return within the promised 5 s: 23 "
                   "s after the failover, the new primary n2 committed 112 of 400 writes/s (28%)",
                   false);
}
END_TEST

START_TEST(the_same_successor_keeps_a_lower_promise)
{
    promise(25, 5);
    SERVE(.until_ms = 30000, .kept_percent = 28);
    expect_summary(RUN_PASS, "commit rate back after 0.0 s; p99 back after 0.0 s", false);
}
END_TEST

START_TEST(without_a_promise_it_warns)
{
    SERVE(.until_ms = 15000, .kept_percent = 28);
    expect_summary(RUN_PASS, "the commit rate did not return: 8 s after the failover", true);
    setup();
    SERVE(.until_ms = 15000);
    expect_summary(RUN_PASS, "failed over", false);
}
END_TEST

START_TEST(the_time_decides)
{
    for (int within_s = 13; within_s <= 14; within_s++) {
        promise(80, within_s);
        SERVE(.until_ms = 20000, .kept_percent = 28);
        SERVE(.from_ms = 20000, .until_ms = 32000);
        expect_verdict(run, "throughput", NULL, within_s == 13 ? VERDICT_FAIL : VERDICT_PASS,
                       " 13.2 s");
        setup();
    }
    run_free(run);
}
END_TEST

START_TEST(a_relapse_counts)
{
    promise(80, 5);
    SERVE(.until_ms = 20000);
    SERVE(.from_ms = 20000, .until_ms = 40000, .kept_percent = 28);
    expect_verdict(run, "throughput", NULL, VERDICT_FAIL, "did not return");
}
END_TEST

START_TEST(the_limit_applies_to_the_total)
{
    promise(80, 60);
    for (int64_t at_ms = 10000; at_ms < 200000; at_ms += 64000) {
        SERVE(.from_ms = at_ms, .until_ms = at_ms + 55000, .kept_percent = 5);
        SERVE(.from_ms = at_ms + 55000, .until_ms = at_ms + 64000);
    }
    SERVE(.from_ms = 202000, .until_ms = 215000);
    expect_verdict(run, "throughput", NULL, VERDICT_FAIL, "missed for 186.2 s in total");
}
END_TEST

START_TEST(a_single_slow_second_is_no_relapse)
{
    for (int seconds = 1; seconds <= 2; seconds++) {
        promise(80, 1);
        SERVE(.until_ms = 20000);
        SERVE(.from_ms = 20000, .until_ms = 20000 + 1000 * seconds, .kept_percent = 5,
              .late_every = 1, .late_ms = 90);
        SERVE(.from_ms = 20000 + 1000 * seconds, .until_ms = 26000);
        expect_summary(seconds == 1 ? RUN_PASS : RUN_FAIL,
                       seconds == 1 ? "back after 0.0 s; p99 back after 0.0 s" : "in total", false);
        setup();
    }
    promise(80, 5);
    for (int64_t at_ms = 10000; at_ms < 40000; at_ms += 2000) {
        SERVE(.from_ms = at_ms, .until_ms = at_ms + 1000, .kept_percent = 5);
        SERVE(.from_ms = at_ms + 1000, .until_ms = at_ms + 2000);
    }
    expect_verdict(run, "throughput", NULL, VERDICT_FAIL, "did not return");
}
END_TEST

static void promise_only_a_rate(double percent, int within_s)
{
    promise(percent, within_s);
    json_object_del(
        json_object_get(
            json_object_get(json_object_get(run_find(run, "run.start"), "topology"), "promise"),
            "service"),
        "p99_ms");
}

START_TEST(a_promise_does_not_relax_the_brownout)
{
    promise_only_a_rate(80, 60);
    SERVE(.until_ms = 40000, .late_every = 1, .late_ms = 900);
    SERVE(.from_ms = 40000, .until_ms = 55000);
    expect_verdict(run, "failover-time", json_pack("{s:i}", "brownout-max", 5000), VERDICT_FAIL,
                   "the brownout exceeds its limit");
}
END_TEST

START_TEST(a_p99_that_stays_high_reads_as_not_back)
{
    for (int promised = 0; promised < 2; promised++) {
        if (promised)
            promise_only_a_rate(80, 60);
        SERVE(.until_ms = 40000, .late_every = 2, .late_ms = 900);
        expect_summary(RUN_PASS, "; p99 not back after 33 s (900 ms at the end)", false);
        setup();
    }
    run_free(run);
}
END_TEST

START_TEST(a_last_value_within_the_limit_is_explained)
{
    SERVE(.until_ms = 15000, .kept_percent = 28);
    SERVE(.from_ms = 15000, .until_ms = 20000);
    expect_summary(RUN_PASS, "(100% at the end, but not for 10 s without a break)", false);
}
END_TEST

START_TEST(recurring_spikes_are_poor_service)
{
    for (int promised = 0; promised <= 1; promised++) {
        for (int64_t at_ms = 10000; at_ms < 40000; at_ms += 3000) {
            SERVE(.from_ms = at_ms, .until_ms = at_ms + 200, .late_every = 1, .late_ms = 90);
            SERVE(.from_ms = at_ms + 200, .until_ms = at_ms + 3000);
        }
        if (promised) {
            promise(80, 5);
            expect_verdict(run, "latency", NULL, VERDICT_FAIL, "a p99 of 50 ms");
        } else {
            expect_summary(RUN_PASS, "p99 not back", false);
            setup();
        }
    }
}
END_TEST

START_TEST(stalls_that_the_baseline_has_too_are_normal)
{
    for (size_t i = 0; i < run->ledgers[0].count; i++) {
        struct ledger_record *write = &run->ledgers[0].records[i];
        if (write->kind == LEDGER_OUTCOME && write->done_ns >= run_client_ns(3000) &&
            write->done_ns < run_client_ns(3200))
            write->scheduled_ns -= 90 * NS_PER_MS;
    }
    for (int64_t at_ms = 10000; at_ms < 40000; at_ms += 3000) {
        SERVE(.from_ms = at_ms, .until_ms = at_ms + 200, .late_every = 1, .late_ms = 90);
        SERVE(.from_ms = at_ms + 200, .until_ms = at_ms + 3000);
    }
    expect_summary(RUN_PASS, "p99 back after 0.0 s", false);
}
END_TEST

START_TEST(normal_service_begins_with_a_normal_second)
{
    static const struct {
        int promised, kept_percent, seconds;
        const char *words;
    } cases[] = {{80, 70, 6, "missed for 9.1 s"}, {50, 5, 5, "missed for 8.1 s"}};

    for (size_t i = 0; i < countof(cases); i++) {
        promise(cases[i].promised, 2);
        SERVE(.until_ms = 10000 + 1000 * cases[i].seconds, .kept_percent = cases[i].kept_percent);
        SERVE(.from_ms = 10000 + 1000 * cases[i].seconds, .until_ms = 30000);
        expect_verdict(run, "throughput", NULL, VERDICT_FAIL, cases[i].words);
        setup();
    }
    run_free(run);
}
END_TEST

START_TEST(one_normal_window_leaves_nothing_undecided)
{
    promise(80, 60);
    SERVE(.until_ms = 40000, .kept_percent = 28);
    SERVE(.from_ms = 40000, .until_ms = 51000);
    SERVE(.from_ms = 51000, .until_ms = 83000, .kept_percent = 28);
    expect_verdict(run, "throughput", NULL, VERDICT_FAIL, "did not return");
}
END_TEST

START_TEST(a_stated_load_that_was_stopped_is_not_judged)
{
    SERVE(.until_ms = 30000);
    run_event_in_time(
        run, 13000, "load.return",
        json_pack("{s:i, s:n, s:s}", "ms", 0, "shortfall", "stopped", "the guard stopped it"));
    expect_summary(RUN_PASS, "not judged (the stated load did not run to the end", false);
}
END_TEST

/* The built baseline has a p99 of 2 ms. */
START_TEST(a_promise_can_be_missed_before_any_fault)
{
    promise(80, 5);
    json_object_set_new(
        json_object_get(
            json_object_get(json_object_get(run_find(run, "run.start"), "topology"), "promise"),
            "service"),
        "p99_ms", json_integer(1));
    SERVE(.until_ms = 30000, .late_every = 1, .late_ms = 2);
    expect_verdict(run, "latency", NULL, VERDICT_FAIL,
                   "a p99 of 1 ms was missed before any fault: it was 2 ms");
}
END_TEST

START_TEST(a_short_run_proves_nothing)
{
    promise(80, 5);
    SERVE(.until_ms = 15000);
    expect_summary(RUN_INCONCLUSIVE, "the run ended too soon", false);
}
END_TEST

START_TEST(the_promised_p99_replaces_the_baselines)
{
    promise(80, 5);
    SERVE(.until_ms = 30000, .late_every = 10, .late_ms = 40);
    expect_summary(RUN_PASS, "commit rate back after 0.0 s; p99 back after 0.0 s", false);
    setup();
    promise(80, 5);
    SERVE(.until_ms = 30000, .late_every = 10, .late_ms = 60);
    expect_summary(RUN_FAIL, "latency: a p99 of 50 ms did not return", false);
}
END_TEST

START_TEST(a_stalled_client_blames_no_server)
{
    run_free(run);
    run = run_standard(&(struct run_plan){.blind_from = 7500, .blind_until = 9900});
    promise(90, 1);
    SERVE(.until_ms = 30000);
    expect_verdict(run, "throughput", NULL, VERDICT_INCONCLUSIVE, "the client host was busy");
}
END_TEST

START_TEST(a_restart_fails_only_where_it_is_forbidden)
{
    run_free(run);
    for (int forbidden = 0; forbidden < 2; forbidden++) {
        run = run_standard(
            &(struct run_plan){.no_failover = true,
                               .expect = json_pack("{s:s*}", "restart", forbidden ? "no" : NULL)});
        for (int second = 4; second <= 8; second += 4)
            run_event_in_time(run, INT64_C(1000) * second, "member",
                              json_pack("{s:s, s:s, s:i, s:o}", "node", "n1", "role", "primary",
                                        "timeline", 1, "started", json_sprintf("%d", second)));
        run_event_in_time(run, 9500, "fault.inject", /* it explains nothing before it */
                          json_pack("{s:s, s:s}", "uid", "later", "step", "kill"));
        run_event_in_time(run, 9550, "fault.failed", json_pack("{s:s}", "uid", "later"));
        expect_verdict(run, "failover-time", NULL, forbidden ? VERDICT_FAIL : VERDICT_PASS,
                       forbidden ? "the primary n1 restarted under" : NULL);
    }
}
END_TEST

TEST_MAIN("promised service", 60, setup, NULL, a_slow_successor_fails_the_promise,
          the_same_successor_keeps_a_lower_promise, without_a_promise_it_warns, the_time_decides,
          a_relapse_counts, the_limit_applies_to_the_total, a_single_slow_second_is_no_relapse,
          a_promise_does_not_relax_the_brownout, a_p99_that_stays_high_reads_as_not_back,
          a_last_value_within_the_limit_is_explained, recurring_spikes_are_poor_service,
          stalls_that_the_baseline_has_too_are_normal, normal_service_begins_with_a_normal_second,
          one_normal_window_leaves_nothing_undecided, a_stated_load_that_was_stopped_is_not_judged,
          a_promise_can_be_missed_before_any_fault, a_short_run_proves_nothing,
          the_promised_p99_replaces_the_baselines, a_stalled_client_blames_no_server,
          a_restart_fails_only_where_it_is_forbidden)
