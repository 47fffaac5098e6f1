/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* `promise.service`. In a built run 400 writes a second return at 6.8 s, and go on until 10 s. */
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
    expect_summary(RUN_PASS, "normal 0.1 s after", false);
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
    for (int within_s = 10; within_s <= 11; within_s++) {
        promise(80, within_s);
        SERVE(.until_ms = 20000, .kept_percent = 28);
        SERVE(.from_ms = 20000, .until_ms = 32000);
        expect_verdict(run, "throughput", NULL, within_s == 10 ? VERDICT_FAIL : VERDICT_PASS,
                       " 10.");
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
    expect_summary(RUN_PASS, "normal 0.1 s after", false);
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
        expect_verdict(run, "failover-time", NULL, forbidden ? VERDICT_FAIL : VERDICT_PASS,
                       forbidden ? "the primary n1 restarted under" : NULL);
    }
}
END_TEST

TEST_MAIN("promised service", 60, setup, NULL, a_slow_successor_fails_the_promise,
          the_same_successor_keeps_a_lower_promise, without_a_promise_it_warns, the_time_decides,
          a_relapse_counts, a_short_run_proves_nothing, the_promised_p99_replaces_the_baselines,
          a_stalled_client_blames_no_server, a_restart_fails_only_where_it_is_forbidden)
