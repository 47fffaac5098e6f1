/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* Random series of service after a failover. A failure names its seed. */
#include <stdlib.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

enum { SEEDS = 60, SECONDS = 32 };

struct seconds {
    int kept_percent[SECONDS];
    bool late[SECONDS];
    int within_s, brownout_s;
    struct {
        int from_ms, length_ms, period_ms; /* a length of 0: there are none */
    } stalls;
};

static void add_trouble(struct seconds *series, unsigned *seed)
{
    int from = rand_r(seed) % SECONDS, length = 1 + rand_r(seed) % 3 * (rand_r(seed) % 5);
    int kept_percent = rand_r(seed) % 2 == 0 ? 100 : 5 + rand_r(seed) % 90;

    for (int i = from; i < from + length && i < SECONDS; i++) {
        if (kept_percent < series->kept_percent[i])
            series->kept_percent[i] = kept_percent;
        series->late[i] |= kept_percent == 100;
    }
}

static struct seconds random_series(unsigned *seed)
{
    struct seconds series = {.within_s = 1 + rand_r(seed) % 12,
                             .brownout_s = 1 + rand_r(seed) % 12};

    for (int i = 0; i < SECONDS; i++)
        series.kept_percent[i] = 100;
    for (int count = rand_r(seed) % 3; count > 0; count--)
        add_trouble(&series, seed);
    return series;
}

/* The writes that are due in a stall are answered at its end. */
static void serve(struct run_builder *run, const struct seconds *series)
{
    enum { PIECE_MS = 10 };

    for (int ms = 0; ms < 1000 * SECONDS; ms += PIECE_MS) {
        int since_ms = ms - series->stalls.from_ms, second = ms / 1000;
        int left_ms = since_ms < 0 || series->stalls.length_ms == 0
                          ? 0
                          : series->stalls.length_ms - since_ms % series->stalls.period_ms;
        int late_ms = MAX(left_ms, series->late[second] ? 60 : 0);

        if (series->stalls.length_ms == 0 && ms % 1000 != 0)
            continue;
        run_serve(run, &(struct run_service){.from_ms = RUN_END_MS + ms,
                                             .until_ms =
                                                 RUN_END_MS + ms +
                                                 (series->stalls.length_ms == 0 ? 1000 : PIECE_MS),
                                             .kept_percent = series->kept_percent[second],
                                             .late_every = late_ms > 0,
                                             .late_ms = late_ms});
    }
}

/* 0: pass, 1: inconclusive, 2: fail. Takes the promise, which may be NULL. */
static int rank_of(const struct seconds *series, json_t *promise, bool limits_brownout)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct run_builder *run = run_standard(&(struct run_plan){0});

    serve(run, series);
    if (promise != NULL)
        json_object_set_new(
            json_object_get(json_object_get(run_find(run, "run.start"), "topology"), "promise"),
            "service", promise);
    run_param(run, "failover-time", "max", 60000); /* the built probes end at 10 s */
    if (limits_brownout)
        run_param(run, "failover-time", "brownout-max", INT64_C(1000) * series->brownout_s);
    enum run_verdict verdict = run_result(arena, run)->verdict;
    run_free(run);
    return verdict == RUN_PASS ? 0 : verdict == RUN_FAIL ? 2 : 1;
}

static json_t *promise_of(const struct seconds *series, int percent, bool p99)
{
    return json_pack("{s:f, s:o*, s:i}", "rate_percent", (double) percent, "p99_ms",
                     p99 ? json_integer(50) : NULL, "within_ms", 1000 * series->within_s);
}

START_TEST(a_worse_series_never_gets_a_better_verdict)
{
    int changed = 0;

    for (unsigned i = 1; i <= SEEDS; i++) {
        unsigned seed = i;
        struct seconds series = random_series(&seed);
        bool promised = i % 3 != 0;
        int before = rank_of(&series, promised ? promise_of(&series, 80, true) : NULL, !promised);

        add_trouble(&series, &seed);
        int after = rank_of(&series, promised ? promise_of(&series, 80, true) : NULL, !promised);
        ck_assert_msg(after >= before, "seed %u", i);
        changed += after > before;
    }
    ck_assert_int_gt(changed, 0);
}
END_TEST

START_TEST(a_promise_never_improves_a_verdict)
{
    int failed = 0;

    for (unsigned i = 1; i <= SEEDS; i++) {
        unsigned seed = i;
        const struct seconds series = random_series(&seed);
        int without = rank_of(&series, NULL, true);

        ck_assert_msg(rank_of(&series, promise_of(&series, 5 + rand_r(&seed) % 90, i % 2 == 0),
                              true) >= without,
                      "seed %u", i);
        failed += without == 2;
    }
    ck_assert_int_gt(failed, 0);
}
END_TEST

START_TEST(longer_recurring_stalls_never_get_a_better_verdict)
{
    int changed = 0;

    for (unsigned i = 1; i <= SEEDS; i++) {
        unsigned seed = i;
        struct seconds series = random_series(&seed);
        int before = 0;

        for (int second = 0; second < SECONDS; second++)
            series.kept_percent[second] = 100;
        series.stalls.from_ms = rand_r(&seed) % 1000 * 10;
        series.stalls.period_ms = 200 + rand_r(&seed) % 1500 * 10;
        for (int turn = 0; turn < 3; turn++) {
            int after = rank_of(&series, promise_of(&series, 80, true), false);

            ck_assert_msg(after >= before, "seed %u, stalls of %d ms", i, series.stalls.length_ms);
            changed += turn > 0 && after > before;
            before = after;
            series.stalls.length_ms +=
                10 + rand_r(&seed) % (MIN(series.stalls.period_ms, 4000) / 20 - 1) * 10;
        }
    }
    ck_assert_int_gt(changed, SEEDS / 2);
}
END_TEST

TEST_MAIN("properties of the service", 120, NULL, NULL, a_worse_series_never_gets_a_better_verdict,
          a_promise_never_improves_a_verdict, longer_recurring_stalls_never_get_a_better_verdict)
