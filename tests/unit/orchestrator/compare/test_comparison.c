/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What runs measured, and what rounds of them say: which rounds count, in which words, which code.
 */
#include <check.h>
#include <math.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/cli/command.h"
#include "orchestrator/compare/comparison.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

enum { ROUNDS = 6, WIDTH = 100 };

static struct arena *arena;
static struct comparison comparison;

/* ---- rounds by hand ---- */

static void measured(struct comparison_round *round, int server, size_t index, double factor)
{
    /* a little noise, the same in no two rounds */
    double noise = 1 + 0.002 * (double) ((index * 7 + (size_t) server * 3) % 5);
    const struct measure items[] = {{"commit-p50", "ms", false, 3 * noise * factor, 0},
                                    {"storm.connections", "1/s", true, 500 * noise / factor, 0},
                                    {"storm.p99", "ms", false, 20 * noise, 0}};
    struct measures *measures = &round->measures[server];

    measures->count = countof(items);
    measures->items = arena_array(arena, measures->count, sizeof items[0]);
    memcpy(measures->items, items, sizeof items);
}

/* All of them pass, and connections to B take `factor` times as long. */
static void build(double factor)
{
    comparison = (struct comparison){.scenarios = {"quick", "quick"},
                                     .folder = "runs/x",
                                     .servers = {"one", "other"},
                                     .wished = ROUNDS,
                                     .round_count = ROUNDS + 1};
    comparison.rounds = arena_array(arena, ROUNDS + 1, sizeof *comparison.rounds);
    for (size_t i = 0; i <= ROUNDS; i++) {
        comparison.rounds[i].warm_up = i == 0;
        for (int server = 0; server < SERVERS; server++) {
            comparison.rounds[i].of[server] =
                (struct part){.name = "quick",
                              .verdict = "pass",
                              .folder = arena_printf(arena, "runs/x/%02zu-%c", i, "ab"[server])};
            measured(&comparison.rounds[i], server, i, server == SERVER_B ? factor : 1);
        }
    }
}

static void ends(size_t round, int server, int exit_code, const char *verdict)
{
    comparison.rounds[round].of[server].exit_code = exit_code;
    comparison.rounds[round].of[server].verdict = verdict;
}

static void setup(void)
{
    arena = arena_new();
    build(1);
}

static void teardown(void)
{
    arena_free(arena);
}

/* Texts that are in it, NULL-terminated. */
static void expect_text(int exit_code, const char *const *wanted)
{
    OWNED_BUFFER struct buffer text = BUFFER(65536);

    comparison_judge(arena, &comparison, 1);
    comparison_text(&comparison, &text);
    for (; *wanted != NULL; wanted++)
        ck_assert_msg(strstr(buffer_text(&text), *wanted) != NULL, "no \"%s\" in:\n%s", *wanted,
                      buffer_text(&text));
    for (const char *line = buffer_text(&text); *line != '\0'; line += strcspn(line, "\n") + 1)
        ck_assert_msg(strcspn(line, "\n") <= WIDTH, "%.*s", (int) strcspn(line, "\n"), line);
    ck_assert_int_eq(comparison_exit_code(&comparison), exit_code);
}
#define EXPECT(code, ...) expect_text(code, (const char *const[]){__VA_ARGS__, NULL})

START_TEST(equal_servers_show_no_difference)
{
    EXPECT(EXIT_PASS, "A is one, with quick\nB is other, with quick\n6 of 6",
           "\ncommit-p50                     3.012 ms", "no significant difference (0.99");
}
END_TEST

/* Fewer connections are worse, and so is more time; what is the same stays out of it. */
START_TEST(a_slower_server_is_worse)
{
    build(1.1);
    EXPECT(EXIT_FAIL, "worse: B is 1.1 times A (1.09 to 1.11)", "worse: B is 0.90",
           "\nstorm.p99                      20.08 ms     20.07 ms  no significant difference");
}
END_TEST

START_TEST(a_faster_server_is_better)
{
    build(0.8);
    EXPECT(EXIT_PASS, "better: B is 0.799 times A", "better: B is 1.25 times A");
}
END_TEST

/* The warm-up is ten times as slow on B, and nobody minds. */
START_TEST(the_warm_up_does_not_count)
{
    measured(&comparison.rounds[0], SERVER_B, 0, 10);
    ends(0, SERVER_A, EXIT_INCONCLUSIVE, "inconclusive");
    EXPECT(EXIT_PASS, "6 of 6 rounds count", "round 0 (warm-up): inconclusive on A");
}
END_TEST

/* Its figures would make a difference. */
START_TEST(a_round_that_is_no_pass_does_not_count)
{
    measured(&comparison.rounds[2], SERVER_B, 2, 10);
    ends(2, SERVER_B, EXIT_INCONCLUSIVE, "inconclusive");
    EXPECT(EXIT_PASS, "5 of 6 rounds count",
           "round 2: inconclusive on B, see runs/x/02-b/summary.txt",
           "no significant difference (0.99");
}
END_TEST

START_TEST(a_run_that_failed_is_a_failure)
{
    ends(3, SERVER_A, EXIT_FAIL, "fail");
    EXPECT(EXIT_FAIL, "5 of 6 rounds count", "round 3: fail on A");
}
END_TEST

START_TEST(less_than_half_of_the_rounds_say_nothing)
{
    for (size_t i = 1; i <= 3; i++)
        ends(i, SERVER_B, EXIT_INCONCLUSIVE, "inconclusive");
    EXPECT(EXIT_PASS, "3 of 6 rounds count");
    build(1);
    for (size_t i = 1; i <= 4; i++)
        ends(i, SERVER_B, EXIT_INCONCLUSIVE, "inconclusive");
    EXPECT(EXIT_INCONCLUSIVE, "2 of 6 rounds count", "measured on both in only 2 rounds");
}
END_TEST

START_TEST(what_ended_all_is_told)
{
    ends(2, SERVER_A, EXIT_NOT_RECOVERED, "not-recovered");
    comparison.rounds[2].of[SERVER_B] = (struct part){0};
    comparison.round_count = 3;
    EXPECT(EXIT_NOT_RECOVERED, "1 of 6 rounds count", "round 2: not-recovered on A",
           "round 2: not run on B");
}
END_TEST

START_TEST(a_signal_ends_what_was_not_done)
{
    comparison.rounds[ROUNDS].of[SERVER_B].interrupted = true;
    EXPECT(EXIT_PASS, "6 of 6 rounds count");
    build(1);
    comparison.rounds[ROUNDS - 1].of[SERVER_B].interrupted = true;
    comparison.round_count = ROUNDS;
    EXPECT(EXIT_ABORTED, "5 of 6 rounds count");
}
END_TEST

static void vary(double factor)
{
    for (size_t i = 0; i <= ROUNDS; i++)
        for (size_t j = 0; j < comparison.rounds[i].measures[SERVER_B].count; j++)
            comparison.rounds[i].measures[SERVER_B].items[j].value *=
                i % 2 == 0 ? factor : 1 / factor;
}

/* A tenth to each side leaves an interval of 0.9 to 1.11, and 13 % one of 0.87 to 1.15. */
START_TEST(uneven_servers_are_inconclusive)
{
    vary(1.1);
    EXPECT(EXIT_PASS, "no significant difference");
    build(1);
    vary(1.13);
    EXPECT(EXIT_INCONCLUSIVE, "too noisy to tell");
}
END_TEST

/* Three rounds cannot rule out chance among three measures; that makes a third slower no pass. */
START_TEST(a_large_ratio_that_is_not_proved_is_inconclusive)
{
    comparison.wished = 3;
    comparison.round_count = 4;
    for (size_t i = 1; i <= 3; i++) {
        struct measure *items = comparison.rounds[i].measures[SERVER_B].items;
        items[0].value = 3 * 1.3 * (0.96 + 0.04 * (double) (i - 1));
        items[1] = comparison.rounds[i].measures[SERVER_A].items[1];
        items[2] = comparison.rounds[i].measures[SERVER_A].items[2];
    }
    EXPECT(EXIT_INCONCLUSIVE, "too few rounds to tell (1.1");
}
END_TEST

START_TEST(a_measure_that_nobody_has_is_no_pass)
{
    static const char *const wanted[] = {"storm.p99", "storm.p9", NULL};

    comparison.wanted = wanted;
    EXPECT(EXIT_INCONCLUSIVE, "no significant difference", "\nstorm.p9  ", "in only 0 rounds");
}
END_TEST

START_TEST(a_measure_of_few_rounds_is_no_pass)
{
    comparison.wished = ROUNDS + 1;
    for (size_t i = 1; i <= 3; i++)
        comparison.rounds[i].measures[SERVER_B].count--;
    EXPECT(EXIT_INCONCLUSIVE, "measured on both in 3 of these rounds");
}
END_TEST

/* A difference is no reason to go on, nor to stop; the warm-up and what is not wanted are none. */
START_TEST(only_uneven_rounds_ask_for_more)
{
    static const char *const wanted[] = {"storm.p99", NULL};

    ck_assert(!comparison_is_blunt(arena, &comparison));
    build(3);
    ck_assert(!comparison_is_blunt(arena, &comparison));
    vary(1.13);
    ck_assert(comparison_is_blunt(arena, &comparison));
    build(1);
    comparison.rounds[0].measures[SERVER_B].items[1].value *= 10;
    ck_assert(!comparison_is_blunt(arena, &comparison));
    comparison.rounds[1].measures[SERVER_B].items[1].value *= 10;
    ck_assert(comparison_is_blunt(arena, &comparison));
    comparison.wanted = wanted;
    ck_assert(!comparison_is_blunt(arena, &comparison));
}
END_TEST

static void vary_connections(void)
{
    for (size_t i = 0; i <= ROUNDS; i++)
        comparison.rounds[i].measures[SERVER_B].items[1].value *= i % 2 == 0 ? 2 : 0.5;
}

/* What is even says nothing of the other, which may be the one that got worse. */
START_TEST(one_uneven_measure_is_no_pass)
{
    static const char *const wanted[] = {"storm.p99", NULL};

    vary_connections();
    EXPECT(EXIT_INCONCLUSIVE, "too noisy to tell", "no significant difference");
    build(1);
    vary_connections();
    comparison.wanted = wanted;
    EXPECT(EXIT_PASS, "no significant difference");
}
END_TEST

START_TEST(only_measures_that_are_wanted_are_judged)
{
    static const char *const wanted[] = {"storm.p99", NULL}, *const unknown[] = {"p99", NULL};

    build(1.1);
    comparison.wanted = wanted;
    EXPECT(EXIT_PASS, "storm.p99");
    ck_assert_uint_eq(comparison.lines.count, 1);
    build(1.1);
    comparison.wanted = unknown;
    EXPECT(EXIT_INCONCLUSIVE, "\np99 ", "in only 0 rounds");
}
END_TEST

/* In each round, B has so many more failovers than A, which has none, of 25 s each. */
static void build_outages(double failovers)
{
    for (size_t i = 0; i <= ROUNDS; i++)
        for (int server = 0; server < SERVERS; server++) {
            double count = server == SERVER_B ? failovers : 0;
            const struct measure items[] = {
                {"without-writes", "ms", false, count * (25000 + 100 * (double) i), 1000},
                {"failovers", "", false, count, 1}};
            struct measures *measures = &comparison.rounds[i].measures[server];

            measures->count = 2;
            memcpy(measures->items, items, sizeof items);
        }
}

START_TEST(measures_that_can_be_zero_are_compared_as_differences)
{
    build_outages(1);
    EXPECT(EXIT_FAIL, "0 s      25.35 s  worse: B - A is +25.4 s (+25 to +25.7)",
           "0            1  worse: B - A is +1 (+0.697 to +1.3)");
    OWNED_JSON json_t *json = comparison_json(&comparison);
    const json_t *line = json_array_get(json_object_get(json, "measures"), 1);
    ck_assert_double_eq(json_number_value(json_object_get(line, "change")), 1);
    ck_assert_ptr_null(json_object_get(line, "ratio"));
}
END_TEST

START_TEST(no_outage_on_either_side_has_a_line_only_on_request)
{
    build_outages(0);
    EXPECT(EXIT_INCONCLUSIVE, "nothing was compared");
    comparison.wanted = (const char *const[]){"failovers", NULL};
    EXPECT(EXIT_PASS, "0            0  no significant difference (-0.303 to +0.303)");
}
END_TEST

START_TEST(machines_are_told_the_same)
{
    build(1.1);
    ends(2, SERVER_B, EXIT_INCONCLUSIVE, "inconclusive");
    comparison_judge(arena, &comparison, 1);
    OWNED_JSON json_t *json = comparison_json(&comparison);
    const json_t *line = json_array_get(json_object_get(json, "measures"), 0);
    const json_t *rounds = json_object_get(json, "rounds");

    ck_assert_str_eq(json_text(json, "schema", ""), "ordeal/comparison-1");
    ck_assert_str_eq(json_text(json_object_get(json, "B"), "topology", ""), "other");
    ck_assert_int_eq(json_number(json, "exit_code", -1), EXIT_FAIL);
    ck_assert_int_eq(json_number(json, "counted", 0), 5);
    ck_assert_str_eq(json_text(line, "measure", ""), "commit-p50");
    ck_assert_str_eq(json_text(line, "difference", ""), "worse");
    ck_assert(fabs(json_number_value(json_object_get(line, "ratio")) - 1.1) < 0.01);
    ck_assert_uint_eq(json_array_size(rounds), ROUNDS + 1);
    ck_assert(!json_flag(json_array_get(rounds, 0), "counts", true));
    ck_assert(json_flag(json_array_get(rounds, 1), "counts", false));
    ck_assert(!json_flag(json_array_get(rounds, 2), "counts", true));
}
END_TEST

/* One A, and a B for each setting: the last one makes connections slower. */
START_TEST(a_matrix_has_a_line_for_each_difference)
{
    static const char wanted[] =
        "settings of B                        differs in                 B / A, or B - A with its "
        "sign\n"
        "jit=off                              nothing\n"
        "work_mem=64kB                        commit-p50                 1.1, worse\n"
        "                                     storm.connections          0.908, worse\n";
    OWNED_BUFFER struct buffer table = BUFFER(65536), text = BUFFER(65536);
    struct comparison all[2];

    comparison.settings = "jit=off";
    all[0] = comparison;
    build(1.1);
    comparison.settings = "work_mem=64kB";
    all[1] = comparison;
    comparison_judge(arena, all, 2);
    comparison_table(all, 2, &table);
    ck_assert_str_eq(buffer_text(&table), wanted);
    comparison_text(&all[1], &text);
    ck_assert_ptr_nonnull(
        strstr(buffer_text(&text), "\nB is other, with quick and work_mem=64kB\n"));
    ck_assert_int_eq(comparison_exit_code(&all[0]), EXIT_PASS);
    ck_assert_int_eq(comparison_exit_code(&all[1]), EXIT_FAIL);
}
END_TEST

/* One of six tries that chance explains in one of 150 cases is nothing, and of a single one it is.
 */
START_TEST(a_matrix_is_judged_as_one)
{
    static const char *const wanted[] = {"commit-p50", NULL};
    struct comparison all[6];

    for (size_t i = 0; i < 6; i++) {
        build(i == 0 ? 1.1 : 1);
        if (i == 0)
            for (size_t round = 1; round <= ROUNDS; round++)
                comparison.rounds[round].measures[SERVER_B].items[0].value *=
                    round % 2 == 0 ? 1.042 : 1 / 1.042;
        comparison.wanted = wanted;
        all[i] = comparison;
    }
    struct comparison alone = all[0];
    comparison_judge(arena, &alone, 1);
    ck_assert_msg(alone.lines.items[0].paired.differs, "chance %g",
                  alone.lines.items[0].paired.chance);
    comparison_judge(arena, all, 6);
    ck_assert_msg(!all[0].lines.items[0].paired.differs, "chance %g",
                  all[0].lines.items[0].paired.chance);
}
END_TEST

/* ---- what a run measured ---- */

static struct measures read_run(struct run_builder *run, struct figure failover)
{
    struct result *result = run_result(arena, run);

    result->figures.availability.failover_ns =
        (struct opt_int){(int64_t) (failover.ms * 1e6), failover.known};
    struct measures measures = measures_of(arena, result);
    run_free(run);
    return measures;
}

static void expect_measure(const struct measures *measures, const char *name, double least,
                           double most)
{
    const struct measure *measure = measures_find(measures, name);

    ck_assert_msg(measure != NULL, "no %s", name);
    ck_assert_msg(measure->value >= least && measure->value <= most, "%s is %g, not %g to %g", name,
                  measure->value, least, most);
}

static struct run_builder *with_method(void)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});

    run_event_in_time(run, 4900, "phase", json_pack("{s:s}", "phase", "baseline"));
    run_event_in_time(run, 4900, "phase", json_pack("{s:s}", "phase", "method"));
    return run;
}

/* Writes stand still behind the fault, and that is not the server's speed. */
START_TEST(the_workload_is_measured_until_the_method_begins)
{
    struct measures measures = read_run(with_method(), (struct figure){true, 1800});

    expect_measure(&measures, "commits", 395, 405);
    expect_measure(&measures, "commit-p50", 1.9, 2.1);
    expect_measure(&measures, "commit-p99", 1.9, 2.1);
    expect_measure(&measures, "failover", 1800, 1800);
    expect_measure(&measures, "failovers", 1, 1);
    expect_measure(&measures, "without-writes", 1000, 5000);
    ck_assert_uint_eq(measures.count, 7);
}
END_TEST

/*
 * A setting that a step changes is felt in a pause behind it. The load of the run ends at 10 s;
 * after that each write takes 20 ms.
 */
START_TEST(a_pause_is_measured_by_itself)
{
    struct run_builder *run = with_method();
    json_t *method = json_object_get(run_scenario(run), "method");

    run_serve(run, &(struct run_service){.until_ms = 16000, .late_every = 1, .late_ms = 20});
    json_array_append_new(method, json_pack("{s:s, s:i}", "name", "early", "pause", 1000));
    json_array_append_new(method, json_pack("{s:s, s:i}", "name", "calm", "pause", 3000));
    run_event_in_time(run, 3000, "step.start", json_pack("{s:s}", "step", "early"));
    run_event_in_time(run, 4000, "step.end", json_pack("{s:s}", "step", "early"));
    run_event_in_time(run, 11000, "step.start", json_pack("{s:s}", "step", "calm"));
    run_event_in_time(run, 14000, "step.end", json_pack("{s:s}", "step", "calm"));
    struct measures measures = read_run(run, (struct figure){0});
    expect_measure(&measures, "commit-p50", 1.9, 2.1);
    expect_measure(&measures, "calm.commits", 395, 405);
    expect_measure(&measures, "calm.commit-p50", 19, 21);
    expect_measure(&measures, "early.commit-p50", 1.9, 2.1);
}
END_TEST

/* The run's fault becomes another one. */
static struct run_builder *stressed(const char *fault, json_t *numbers)
{
    struct run_builder *run = run_standard(&(struct run_plan){.no_failover = true});
    json_t *event = run_find(run, "fault.injected");

    json_object_set_new(event, "fault", json_string(fault));
    json_object_set_new(event, "step", json_string("storm"));
    json_object_set_new(json_object_get(event, "effect"), "numbers", json_object());
    run_event_in_time(run, 9000, "fault.observed",
                      json_pack("{s:O, s:{s:s, s:s, s:o}}", "uid", json_object_get(event, "uid"),
                                "effect", "state", "active", "text", "", "numbers", numbers));
    return run;
}

/* What was seen last counts. An unknown figure is -1 or not there. */
START_TEST(stresses_say_what_they_measured)
{
    struct measures storm = read_run(
        stressed("postgres.connect-storm", json_pack("{s:f, s:i, s:i}", "connections_per_second",
                                                     512.5, "p50_us", 3100, "p99_us", 0)),
        (struct figure){0});
    struct measures ramp =
        read_run(stressed("postgres.connections", json_pack("{s:{s:f, s:f}}", "mib_per_connection",
                                                            "available", -1.0, "own", 2.5)),
                 (struct figure){0});

    expect_measure(&storm, "storm.connections", 512.5, 512.5);
    expect_measure(&storm, "storm.p50", 3.1, 3.1);
    ck_assert_ptr_null(measures_find(&storm, "storm.p99"));
    ck_assert_ptr_null(measures_find(&storm, "storm.server-cpu"));
    expect_measure(&ramp, "storm.memory-own", 2.5, 2.5);
    ck_assert_ptr_null(measures_find(&ramp, "storm.memory-host"));
}
END_TEST

TEST_MAIN("comparison", 60, setup, teardown, equal_servers_show_no_difference,
          a_slower_server_is_worse, a_faster_server_is_better, the_warm_up_does_not_count,
          a_round_that_is_no_pass_does_not_count, a_run_that_failed_is_a_failure,
          less_than_half_of_the_rounds_say_nothing, what_ended_all_is_told,
          a_signal_ends_what_was_not_done, uneven_servers_are_inconclusive,
          a_large_ratio_that_is_not_proved_is_inconclusive, a_measure_that_nobody_has_is_no_pass,
          a_measure_of_few_rounds_is_no_pass, only_uneven_rounds_ask_for_more,
          one_uneven_measure_is_no_pass, only_measures_that_are_wanted_are_judged,
          measures_that_can_be_zero_are_compared_as_differences,
          no_outage_on_either_side_has_a_line_only_on_request, machines_are_told_the_same,
          a_matrix_has_a_line_for_each_difference, a_matrix_is_judged_as_one,
          the_workload_is_measured_until_the_method_begins, a_pause_is_measured_by_itself,
          stresses_say_what_they_measured)
