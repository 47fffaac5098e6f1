/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* In a built run, the primary is killed at 5 s, and the cluster has recovered at 11 s. */
#include "lib/base/owned.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

static struct run_builder *run;
static int alerts;

static void setup(void)
{
    run = run_standard(&(struct run_plan){0});
    alerts = 0;
    run_event_in_time(
        run, 500, "alerts.begin",
        json_pack("{s:s, s:s, s:i}", "url", "http://p", "selector", "", "within_ms", 3000));
    run_event_in_time(run, 14500, "alerts.end", json_pack("{s:i}", "ago_ms", 0));
}

/* 0: never. */
static void alert(const char *name, int pending_ms, int firing_ms, int ended_ms)
{
    static const char *const states[] = {"pending", "firing", "ended"};
    const int times[] = {pending_ms, firing_ms, ended_ms};

    for (size_t i = 0; i < 3; i++)
        if (times[i] != 0)
            run_event_in_time(run, times[i] + 300, "alert",
                              json_pack("{s:i, s:s, s:s, s:s, s:i}", "id", alerts, "name", name,
                                        "labels", "a=\"<b>\"", "state", states[i], "ago_ms", 300));
    alerts++;
}

static void silence(int at_ms, bool over)
{
    run_event_in_time(
        run, at_ms, "alerts.silence",
        json_pack("{s:b, s:i, s:s}", "over", over, "ago_ms", 1000, "text", "no answer"));
}

static void expect(const char *name, enum verdict verdict, const char *words)
{
    run_expect(run, "alert", name);
    expect_verdict(run, "alerts", NULL, verdict, words);
    setup();
}

START_TEST(a_fault_that_nobody_notices_fails)
{
    expect("any", VERDICT_FAIL, "no alert fired within 3s of process.kill on n1");
    alert("Down", 5500, 7000, 0);
    expect("any", VERDICT_PASS, "Down fired after 2.0 s, limit 3s");
    alert("Down", 5500, 8500, 0);
    expect("any", VERDICT_FAIL, "Down fired after 3.5 s, limit 3s");
    alert("Down", 5500, 0, 7000);
    expect("Down", VERDICT_FAIL, "the fault ended while the alert was pending");
    run_free(run);
}
END_TEST

START_TEST(only_a_new_alert_of_that_name_counts)
{
    alert("Other", 5500, 6000, 0);
    expect("Down", VERDICT_FAIL, "Down did not fire");
    alert("Watchdog", 4000, 4100, 0);
    expect("any", VERDICT_FAIL, "no alert fired");
    alert("Down", 4000, 6000, 0);
    expect("any", VERDICT_INCONCLUSIVE, "Down, which fired, was already active");
    alert("Down", 4000, 6000, 0);
    expect("Down", VERDICT_INCONCLUSIVE, "Down was already active before");
    run_free(run);
}
END_TEST

START_TEST(time_that_was_not_watched_proves_nothing)
{
    json_object_set_new(run_find(run, "alerts.end"), "ago_ms", json_integer(9000));
    expect("any", VERDICT_INCONCLUSIVE, "the run ended too soon");
    run_free(run);
}
END_TEST

START_TEST(a_silent_prometheus_decides_nothing)
{
    silence(6500, false);
    expect("any", VERDICT_INCONCLUSIVE, "no answer");
    silence(5200, false);
    silence(6000, true);
    alert("Down", 6000, 7000, 0);
    expect("any", VERDICT_INCONCLUSIVE, "no answer");
    run_free(run);
}
END_TEST

static void expect_end(int ended_ms, enum verdict verdict, const char *words)
{
    alert("Old", 1000, 1500, 0);
    alert("Down", 5500, 7000, ended_ms);
    run_expect(run, "alert", "any");
    expect_verdict(run, "alerts", json_pack("{s:i}", "ended-within", 1000), verdict, words);
    setup();
}

START_TEST(the_alerts_of_the_faults_must_end)
{
    expect_end(11500, VERDICT_PASS, "Down ended");
    expect_end(0, VERDICT_FAIL, "Down had not ended 1s after the recovery");
    expect_end(14000, VERDICT_FAIL, "Down ended 3 s after the recovery, limit 1s");
    alert("Down", 1000, 1500, 3000); /* for another instance */
    alert("Down", 5500, 7000, 0);
    run_expect(run, "alert", "Down");
    expect_verdict(run, "alerts", json_pack("{s:i}", "ended-within", 1000), VERDICT_FAIL,
                   "Down had not ended");
    setup();
    run_free(run);
}
END_TEST

START_TEST(other_runs_only_report)
{
    OWNED_ARENA struct arena *arena = arena_new();

    alert("Old", 1000, 1500, 0);
    alert("<i>\033[2J", 5500, 7000, 9000);
    silence(10000, false);
    const struct result *result = run_result(arena, run);
    const char *full = run_report(result, &report_full);
    ck_assert_msg(result->verdict == RUN_PASS, "%s", result->reason);
    expect_words(full, "fired after 2.0 s");
    expect_words(full, "firing before Old");
    expect_words(full, "does not prove that anybody was paged");
    expect_words(full, "alerts may be missing: no answer");
    ck_assert_ptr_null(strchr(full, '\033'));
    ck_assert_ptr_null(strstr(run_report(result, &report_html), "a=\"<b>"));
    run_free(run);
}
END_TEST

START_TEST(an_earlier_silence_excuses_no_alert_that_stays)
{
    silence(3000, false);
    silence(3500, true);
    expect_end(0, VERDICT_FAIL, "Down had not ended 1s after the recovery");
    run_free(run);
}
END_TEST

START_TEST(a_rule_that_flaps_explains_no_fault)
{
    alert("Noise", 1000, 1500, 3000);
    alert("Noise", 5500, 6000, 0);
    expect("any", VERDICT_INCONCLUSIVE, "Noise, which fired, was already active");
    alert("Noise", 1000, 1500, 3000);
    alert("Noise", 5500, 6000, 0);
    alert("Down", 5500, 7000, 0);
    expect("any", VERDICT_PASS, "Down fired");
    run_free(run);
}
END_TEST

START_TEST(without_rules_only_a_seen_alert_decides)
{
    json_object_set_new(run_find(run, "alerts.begin"), "no_rules", json_true());
    expect("any", VERDICT_INCONCLUSIVE, "lists no alerting rule");
    json_object_set_new(run_find(run, "alerts.begin"), "no_rules", json_true());
    alert("Other", 5500, 6000, 0);
    expect("Down", VERDICT_FAIL, "Down did not fire");
    run_free(run);
}
END_TEST

TEST_MAIN("check alerts", 30, setup, NULL, a_fault_that_nobody_notices_fails,
          only_a_new_alert_of_that_name_counts, time_that_was_not_watched_proves_nothing,
          a_silent_prometheus_decides_nothing, the_alerts_of_the_faults_must_end,
          other_runs_only_report, an_earlier_silence_excuses_no_alert_that_stays,
          a_rule_that_flaps_explains_no_fault, without_rules_only_a_seen_alert_decides)
