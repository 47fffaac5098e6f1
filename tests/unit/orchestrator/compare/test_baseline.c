/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* `--baseline`: the statistics on made-up runs, and the settings on a simulated cluster. */
#include <math.h>

#include "lib/base/file.h"
#include "orchestrator/compare/baseline.h"
#include "orchestrator/reports/baseline_report.h"
#include "tests/support/sim/sim_run.h"

static struct arena *arena;
static const char *kept; /* directory */

static void setup(void)
{
    arena = arena_new();
    kept = mkdtemp(arena_printf(arena, "%s/ordeal-baseline-XXXXXX",
                                getenv("TMPDIR") != NULL ? getenv("TMPDIR") : "/tmp"));
    ck_assert_ptr_nonnull(kept);
}

static void teardown(void)
{
    sim_remove();
    file_remove_tree(kept);
    arena_free(arena);
}

static void assert_says(const struct baseline *baseline, const char *words)
{
    OWNED_BUFFER struct buffer text = BUFFER(REPORT_BYTES);

    baseline_text(baseline, &text);
    ck_assert_msg(strstr(buffer_text(&text), words) != NULL, "no \"%s\" in:\n%s", words, text.data);
}

/* ---- figures ---- */

/* Outages in seconds, known to 50 ms. Two seconds of each are routing, and the rest the manager. */
static struct sequence runs_of(const double *seconds, size_t count)
{
    struct part *parts = arena_array(arena, count, sizeof *parts);

    for (size_t i = 0; i < count; i++)
        parts[i] = (struct part){.name = "kill",
                                 .folder = "missing",
                                 .outage = {true, seconds[i] * 1000},
                                 .resolution = {true, 50},
                                 .has_lost = true,
                                 .phases = {[OUTAGE_MANAGER] = {true, seconds[i] * 1000 - 2000},
                                            [OUTAGE_ROUTING] = {true, 2000}}};
    return (struct sequence){
        .arena = arena, .folder = "runs", .wanted = count, .count = count, .parts = parts};
}

#define RUNS(...) runs_of((double[]){__VA_ARGS__}, sizeof((double[]){__VA_ARGS__}) / sizeof(double))

static const struct compared_figure *figure_of(struct sequence before, struct sequence now,
                                               const char *name)
{
    const struct baseline *baseline = baseline_compare(&before, &now);

    EACH (figure, baseline->figures)
        if (same((*figure)->name, name))
            return *figure;
    return NULL;
}

static enum figure_change change_of(struct sequence before, struct sequence now)
{
    return figure_of(before, now, "outage")->change;
}

START_TEST(repeats_are_compared_as_distributions)
{
    const struct sequence slow = RUNS(30, 33, 36, 31, 35), fast = RUNS(20, 21, 23, 22);
    const struct compared_figure *outage = figure_of(slow, fast, "outage");

    ck_assert_int_eq(outage->change, FIGURE_BETTER);
    /* Welch's 6.13 degrees of freedom; for 6, the tables have t = 2.4469. */
    ck_assert_double_eq_tol(outage->reach.value, 2446.9 * sqrt(6.5 / 5 + 5.0 / 3 / 4), 1);
    ck_assert_str_eq(outage->moved->name, "waiting for the manager");
    assert_says(baseline_compare(&slow, &fast), "21.50 s         -11.50 s \u00b1 3.21, better\n");
    assert_says(baseline_compare(&slow, &fast), "5 and 4 runs    30.00 to 36.00  20.00 to 23.00\n");
    ck_assert_int_eq(change_of(fast, slow), FIGURE_WORSE);
    ck_assert_str_eq(figure_of(fast, slow, "outage")->moved->name, "waiting for the manager");
}
END_TEST

START_TEST(one_bad_run_is_within_the_spread)
{
    const struct compared_figure *outage =
        figure_of(RUNS(30, 31, 32, 45), RUNS(31, 30, 33, 32), "outage");

    ck_assert_int_eq(outage->change, FIGURE_WITHIN_SPREAD);
    ck_assert_ptr_null(outage->moved);
    ck_assert_int_eq(change_of(RUNS(30, 36), RUNS(33.5)), FIGURE_WITHIN_SPREAD);
}
END_TEST

START_TEST(few_runs_prove_nothing)
{
    ck_assert_int_eq(change_of(RUNS(3), RUNS(3.09)), FIGURE_WITHIN_ERROR);
    ck_assert_int_eq(change_of(RUNS(3), RUNS(3.11)), FIGURE_UNCLEAR);
    ck_assert_int_eq(change_of(RUNS(30, 30.1), RUNS(5, 5.1, 5.2)), FIGURE_UNCLEAR);
    ck_assert_int_eq(change_of(RUNS(30, 33, 36), RUNS(22, 25, 28)), FIGURE_UNCLEAR);
    ck_assert_str_eq(figure_of(RUNS(30), RUNS(20), "outage")->moved->name,
                     "waiting for the manager");
}
END_TEST

START_TEST(a_steady_difference_must_exceed_the_error_and_the_margin)
{
    ck_assert_int_eq(change_of(RUNS(3, 3, 3), RUNS(3.09, 3.09, 3.09)), FIGURE_WITHIN_ERROR);
    ck_assert_int_eq(change_of(RUNS(3, 3, 3), RUNS(3.2, 3.2, 3.2)), FIGURE_WORSE);
    ck_assert_int_eq(change_of(RUNS(30, 30, 30), RUNS(30.5, 30.5, 30.5)), FIGURE_WITHIN_MARGIN);
}
END_TEST

/* An outage under Patroni is spread evenly over loop_wait, which is not a normal distribution. */
START_TEST(equal_clusters_rarely_differ)
{
    unsigned short seed[3] = {1, 2, 3};
    int alarms = 0;

    for (size_t trial = 0; trial < 1000; trial++) {
        double seconds[16];

        for (size_t i = 0; i < 16; i++)
            seconds[i] = 20 + 10 * erand48(seed);
        alarms += change_of(runs_of(seconds, 3 + trial % 5), runs_of(seconds + 8, 3 + trial % 3)) >=
                  FIGURE_BETTER;
    }
    ck_assert_int_le(alarms, 10);
}
END_TEST

START_TEST(what_was_not_measured_is_no_gain)
{
    const struct sequence before = RUNS(30, 31, 32), now = RUNS(5, 5.1, 5.2);

    ck_assert_int_eq(change_of(before, now), FIGURE_BETTER);
    now.parts[1].unended = true;
    ck_assert_int_eq(change_of(before, now), FIGURE_UNKNOWN);
    assert_says(baseline_compare(&before, &now), "over 5.10 s");
    now.parts[1].exit_code = EXIT_INCONCLUSIVE;
    ck_assert_int_eq(change_of(before, now), FIGURE_UNCLEAR);
    assert_says(baseline_compare(&before, &now), "leave out 1 of 3 runs of kill");
}
END_TEST

START_TEST(counts_and_rates_have_their_direction)
{
    const struct sequence before = RUNS(9, 9, 9), now = RUNS(9, 9, 9);
    struct measure rates[6];

    ck_assert_ptr_null(figure_of(before, now, "lost-commits"));
    for (size_t i = 0; i < 6; i++) {
        rates[i] = (struct measure){.name = "storm.connections",
                                    .unit = "1/s",
                                    .more_is_better = true,
                                    .value = (i < 3 ? 100 : 200) + (double) i};
        (i < 3 ? before : now).parts[i % 3].measures = (struct measures){1, &rates[i]};
        now.parts[i % 3].lost = 1;
    }
    ck_assert_int_eq(figure_of(before, now, "storm.connections")->change, FIGURE_BETTER);
    ck_assert_int_eq(figure_of(before, now, "lost-commits")->change, FIGURE_UNCLEAR);
    for (size_t i = 0; i < 3; i++)
        now.parts[i].lost = 40;
    ck_assert_int_eq(figure_of(before, now, "lost-commits")->change, FIGURE_WORSE);
}
END_TEST

/* ---- settings ---- */

static void prepare(const char *scenario)
{
    sim_prepare("", scenario);
    SIM_RULE(.method = "postgres.preflight", .reply = "{'settings':{'max_wal_size':'1024'}}");
}

static struct sequence kept_run(const char *name)
{
    const char *folder = arena_printf(arena, "%s/%s", kept, name);
    struct sequence runs;
    struct error err = {0};

    ASSERT_PASSES();
    ck_assert_int_eq(rename("run", folder), 0);
    ck_assert_int_eq(baseline_load(arena, folder, &runs, &err), STATUS_OK);
    return runs;
}

START_TEST(a_run_records_the_settings_that_a_later_one_is_compared_with)
{
    const char *scenario = "method: [" KILL_PRIMARY "]\n";

    prepare(scenario);
    SIM_RULE(.method = "postgres.describe", .reply = "{'facts':{'settings.jit':'off'}}");
    const struct sequence before = kept_run("before");
    prepare(scenario);
    SIM_RULE(.method = "postgres.describe", .reply = "{'facts':{'settings.work_mem':'8MB'}}");
    SIM_RULE(.method = "postgres.preflight", .node = "n2",
             .reply = "{'settings':{'max_wal_size':'4096'}}");
    const struct sequence now = kept_run("now");
    const struct baseline *changed = baseline_compare(&before, &now);

    assert_says(changed, "3 settings changed\n");
    assert_says(changed, "  jit: off -> not set (n1, n2, n3)\n");
    assert_says(changed, "  work_mem: not set -> 8MB (n1, n2, n3)\n");
    assert_says(changed, "  max_wal_size: 1024 -> 4096 (n2)\n");
    assert_says(baseline_compare(&now, &now), "no setting changed\n");

    /* Without a failover, the members are not described. That is not a change. */
    prepare(SHORT_FAULT);
    const struct sequence brief = kept_run("brief");
    ck_assert_uint_eq(baseline_compare(&before, &brief)->settings.count, 0);
    ck_assert_uint_eq(baseline_compare(&brief, &before)->settings.count, 0);
    assert_says(baseline_compare(&before, &brief), "not compared   most settings");
}
END_TEST

TEST_MAIN("baseline", 60, setup, teardown, repeats_are_compared_as_distributions,
          one_bad_run_is_within_the_spread, few_runs_prove_nothing,
          a_steady_difference_must_exceed_the_error_and_the_margin, equal_clusters_rarely_differ,
          what_was_not_measured_is_no_gain, counts_and_rates_have_their_direction,
          a_run_records_the_settings_that_a_later_one_is_compared_with)
