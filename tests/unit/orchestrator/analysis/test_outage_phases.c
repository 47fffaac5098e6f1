/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Writes stop at 5.0 s. n1 is fenced at 7.1 s, n2 is elected at 8.4 s, and writes return at 8.6 s.
 */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/outage/phases.h"
#include "orchestrator/analysis/user_loads.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/suite.h"

/* What n2 does in each 100 ms: waits, redoes a segment, fetches one, or has no such evidence. */
static const struct {
    const char *samples;
    double manager_ms, redo_ms, promotion_ms, unattributed_ms;
    const char *reason;
} cases[] = {
    {"wwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwww", 3400, 0, 200, 0, "manager 3.4 s with ttl = 20;"},
    {"rrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrww", 0, 3500, 100, 0, "largest phase: redo 3.5 s (5"},
    {"rrfffffrfffffffffrffffffffffffffffrww", 0, 3500, 100, 0, "largest phase: redo 3.5 s"},
    {"rrrrrrrrrwwwwwwwwwwwwwwwwwwwwwwwwwwww", 3400, 0, 200, 0, "manager 3.4 s"},
    {"rrfffffffffffffffffffffffffffffffffff", 3400, 0, 200, 0, "manager 3.4 s"},
    {"-------------------------------------", 2100, 0, 0, 1500, "manager 2.1 s"}};

static void add_samples(struct run_builder *run, const char *samples)
{
    run_memory(run, &(struct run_memory){.node = "n2", .end_ms = 4900});
    for (long i = 0; samples[i] != '\0'; i++) {
        char text[100] = "\"took_us\":1";

        if (samples[i] == 'r')
            snprintf(text, sizeof text, "\"startup\":\"redo\",\"redo_position\":%ld",
                     (i + 1) << 24);
        else if (samples[i] != '-')
            snprintf(text, sizeof text, "\"startup\":\"%s\"",
                     samples[i] == 'w' ? "waiting" : "restoring");
        run_sample(run, "n2", "kernel", 5000 + 100 * i, text);
    }
}

START_TEST(time_is_attributed_to_what_delayed_the_failover)
{
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct run_builder *run = run_standard(&(struct run_plan){.outage_ms = 3600});

        add_samples(run, cases[i].samples);
        run_event_in_time(run, 100, "ha.settings", json_pack("{s:{s:i}}", "values", "ttl", 20));
        struct judged judged = run_judge(run, "failover-time", json_pack("{s:i}", "max", 1000));
        const int64_t *ns = judged.result.figures->availability.outages.items[0].phases->ns;
        ck_assert_msg(strstr(judged.result.text, cases[i].reason) != NULL, "%zu: %s", i,
                      judged.result.text);
        ck_assert_double_eq_tol(in_ms(ns[OUTAGE_MANAGER]), cases[i].manager_ms, 20);
        ck_assert_double_eq_tol(in_ms(ns[OUTAGE_REDO]), cases[i].redo_ms, 20);
        ck_assert_double_eq_tol(in_ms(ns[OUTAGE_PROMOTION]), cases[i].promotion_ms, 20);
        ck_assert_double_eq_tol(in_ms(ns[OUTAGE_UNATTRIBUTED]), cases[i].unattributed_ms, 20);
        judged_free(&judged);
        run_free(run);
    }
}
END_TEST

/* 100 transactions a second, but none from 5 to 15 s. */
START_TEST(brownout_of_a_user_load)
{
    struct event_user_load_status statuses[30] = {0};
    struct user_load_point points[30];
    struct user_load load = {.count = 30, .points = points, .phases = {{.rate = {100, true}}}};

    for (int64_t i = 0, sum = 0; i < 30; sum += i >= 5 && i < 15 ? 0 : 100, i++) {
        statuses[i].transactions = (struct opt_int){sum, true};
        points[i] = (struct user_load_point){i * NS_PER_SECOND, &statuses[i]};
    }
    ck_assert_double_eq_tol(in_ms(user_load_brownout_ns(&load, 8 * NS_PER_SECOND).value), 7000,
                            1001);
    load.count = 20;
    ck_assert(!user_load_brownout_ns(&load, 8 * NS_PER_SECOND).known);
}
END_TEST

TEST_MAIN("outage phases", 60, NULL, NULL, time_is_attributed_to_what_delayed_the_failover,
          brownout_of_a_user_load)
