/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <check.h>
#include <stdcountof.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/samples/cpu.h"
#include "orchestrator/analysis/samples/samples.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/suite.h"

/* In percent of the time, for the first `ms` of 10 s. An older agent has no `run` and `wait`. */
static const struct {
    long run, wait, pressure, ms;
    bool saturated;
} cases[] = {{190, 4000, 99, 10000, true}, /* busy cores */
             {20, 500, 10, 7000, true},    /* a quota */
             {190, 4000, 99, 3000, false}, /* a short burst */
             {4800, 300, 5, 10000, false}, /* a large host at half load */
             {5, 10, 99, 10000, false},    /* only other programs wait */
             {0, 0, 95, 10000, true},      {0, 0, 40, 10000, false}};

static void add_samples(struct run_builder *run, size_t i)
{
    run_sample(run, "n1", "kernel", 0,
               "\"samples\":1,\"stream\":\"kernel\",\"node\":\"n1\",\"period_ms\":100");
    for (long ms = 0; ms <= RUN_END_MS; ms += 100) {
        long us = 10 * MIN(ms, cases[i].ms);
        char text[200], own[100] = "";

        if (cases[i].run != 0)
            snprintf(own, sizeof own, ",\"pg_run_us\":%ld,\"pg_wait_us\":%ld", cases[i].run * us,
                     cases[i].wait * us);
        snprintf(text, sizeof text, "\"psi\":{\"cpu\":[%ld]}%s", cases[i].pressure * us, own);
        run_sample(run, "n1", "kernel", ms, text);
    }
}

START_TEST(saturated_only_if_postgres_waited_for_most_of_the_time)
{
    for (size_t i = 0; i < countof(cases); i++) {
        struct run_builder *run = run_standard(&(struct run_plan){.outage_ms = 3600});

        add_samples(run, i);
        struct judged judged = run_judge(run, "durability", NULL);
        struct analysis *analysis = analysis_new(judged.record, judged.arena);
        int64_t from_ns = samples_stream(analysis, "n1", "kernel")->lines[0].ns;
        int64_t to_ns = from_ns + 10 * NS_PER_SECOND;
        ck_assert_msg(cpu_saturated(analysis, "n1", from_ns, to_ns) == cases[i].saturated, "%zu",
                      i);
        ck_assert(!cpu_saturated(analysis, "n2", from_ns, to_ns));
        judged_free(&judged);
        run_free(run);
    }
}
END_TEST

TEST_MAIN("cpu", 60, NULL, NULL, saturated_only_if_postgres_waited_for_most_of_the_time)
