/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The result of a game day: time to detect and to recover, notes, skips and waits. */
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "orchestrator/reports/report.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

static struct arena *arena;
static struct run_builder *run;

static void setup(void)
{
    arena = arena_new();
}

static void teardown(void)
{
    arena_free(arena);
    run_free(run);
}

static void decide(int64_t at_ms, const char *decision, const char *step, int waited_ms)
{
    run_event_in_time(
        run, at_ms, "operator.decision",
        json_pack("{s:s, s:s, s:i}", "decision", decision, "step", step, "waited_ms", waited_ms));
}

static void note(int64_t at_ms, const char *text, bool comment)
{
    run_event_in_time(run, at_ms, "operator.note",
                      json_pack("{s:s, s:b}", "text", text, "comment", comment));
}

static void play(struct run_plan plan)
{
    run = run_standard(&plan);
    json_object_set_new(json_array_get(run->journal, 0), "gameday", json_true());
    decide(RUN_FAULT_MS - 100, "go", "kill", 1000);
}

static void expect_near(struct opt_int ns, int64_t ms)
{
    ck_assert(ns.known);
    ck_assert_msg(llabs(ns.value / NS_PER_MS - ms) <= 20, "%lld ns", (long long) ns.value);
}

START_TEST(the_first_note_after_the_fault_is_its_detection)
{
    play((struct run_plan){0});
    note(4000, "too early", false);
    note(5500, "a remark", true);
    note(6200, "alert fired", false);
    note(7000, "paged", false);
    const struct result *result = run_result(arena, run);

    ck_assert_int_eq(result->verdict, RUN_PASS);
    expect_near(result->gameday.responses.items[0].detect_ns, 1200);
    expect_near(result->gameday.responses.items[0].recover_ns, 1800);
    expect_words(run_report(result, &report_summary),
                 "time to detect: 1.2 s; time to recover: 1.8 s; first note: alert fired");
    expect_words(run_report(result, &report_full), "note at 7.0 s: paged");
    expect_words(run_report(result, &report_json), "\"first_note\": \"alert fired\"");
}
END_TEST

START_TEST(a_note_after_the_next_go_belongs_to_the_next_fault)
{
    play((struct run_plan){.second_ms = 8000});
    decide(7900, "go", "again", 500);
    note(8400, "alert fired", false);
    const struct gameday_response *responses = run_result(arena, run)->gameday.responses.items;

    ck_assert(!responses[0].detect_ns.known);
    expect_near(responses[0].recover_ns, 1800);
    expect_near(responses[1].detect_ns, 400);
    expect_near(responses[1].recover_ns, 900);
}
END_TEST

START_TEST(writes_that_never_return_have_no_time_to_recover)
{
    play((struct run_plan){.never_back = true});
    expect_words(run_report(run_result(arena, run), &report_full),
                 "time to detect: no note; time to recover: not recovered");
}
END_TEST

START_TEST(a_closing_note_follows_the_end)
{
    play((struct run_plan){0});
    run_event(run, 65000, "operator.note", json_pack("{s:s}", "text", "alert fired at last"));
    const struct result *result = run_result(arena, run);

    ck_assert_int_eq(result->verdict, RUN_PASS);
    expect_near(result->gameday.responses.items[0].detect_ns, 60000);
}
END_TEST

START_TEST(a_note_stays_text_in_every_format)
{
    play((struct run_plan){0});
    note(6000, "<img src=x>\033[2J\302\2332J", false);
    const struct result *result = run_result(arena, run);

    for (const struct report_format *const *format = report_formats(); *format != NULL; format++) {
        const char *text = run_report(result, *format), *suffix = strrchr((*format)->file, '.');

        ck_assert_msg(strchr(text, '\033') == NULL, "%s", (*format)->file);
        if (strcmp(suffix, ".txt") == 0)
            ck_assert_msg(strstr(text, "\302\233") == NULL, "%s", (*format)->file);
        if (strcmp(suffix, ".html") == 0 || strcmp(suffix, ".xml") == 0)
            ck_assert_msg(strstr(text, "<img src=x") == NULL, "%s", (*format)->file);
    }
}
END_TEST

static void play_too_slow(void)
{
    play((struct run_plan){.outage_ms = 3000});
    run_param(run, "failover-time", "max", 2000);
}

START_TEST(a_wait_before_the_fault_excuses_nothing)
{
    play_too_slow();
    ck_assert_int_eq(run_result(arena, run)->verdict, RUN_FAIL);
}
END_TEST

START_TEST(a_wait_during_the_outage_is_no_failure)
{
    play_too_slow();
    decide(7500, "go", "again", 2400);
    const struct result *result = run_result(arena, run);

    ck_assert_int_eq(result->verdict, RUN_INCONCLUSIVE);
    expect_words(result->reason, "waited for the operator while writes were unavailable");
}
END_TEST

static void play_with_growth(void)
{
    play((struct run_plan){.no_fault = true});
    run_param(run, "memory", "excess", 16 << 20);
    run_event_in_time(run, 4000, "baseline",
                      json_pack("{s:I, s:I}", "from", (json_int_t) run_client_ns(1000), "to",
                                (json_int_t) run_client_ns(4000)));
    run_hold(run, (struct run_held){"n1", 0, 5000, .held_mib = 100, .connections = 8});
    run_hold(run, (struct run_held){"n1", 5000, RUN_END_MS, .held_mib = 200, .connections = 8});
}

START_TEST(growth_during_a_long_wait_is_no_failure)
{
    play_with_growth();
    ck_assert_int_eq(result_check(run_result(arena, run), "memory")->result.verdict, VERDICT_FAIL);
    run_free(run);
    play_with_growth();
    decide(7000, "go", "again", 90000);
    const struct check_result *memory = &result_check(run_result(arena, run), "memory")->result;

    ck_assert_int_eq(memory->verdict, VERDICT_INCONCLUSIVE);
    expect_words(memory->text, "the workload ran for 91 s longer");
}
END_TEST

START_TEST(a_skip_is_no_failure)
{
    play_too_slow();
    decide(4950, "skip", "freeze", 10);
    const struct result *result = run_result(arena, run);

    ck_assert_int_eq(result->verdict, RUN_INCONCLUSIVE);
    expect_words(result->reason, "the operator skipped step freeze");
}
END_TEST

START_TEST(a_skip_does_not_excuse_a_lost_commit)
{
    play((struct run_plan){0});
    decide(4950, "skip", "freeze", 10);
    run_absent(run, NULL, 1, run_first(run, 1, LEDGER_ACKED));
    ck_assert_int_eq(run_result(arena, run)->verdict, RUN_FAIL);
}
END_TEST

static void status(int64_t at_ms, double rate, int silent_ms)
{
    run_event_in_time(
        run, at_ms, "load.status",
        json_pack("{s:f, s:i, s:i}", "rate", rate, "errors", 0, "silent_ms", silent_ms));
}

START_TEST(the_result_so_far_comes_from_the_journal)
{
    struct result *result = NULL;

    play((struct run_plan){0});
    run_drop(run, "run.end");
    run_drop(run, "load.end");
    status(4000, 300, 10);
    status(5000, 310, 10);
    status(6000, 0, 1000);
    status(7000, 50, 200);
    status(8000, 300, 10);
    status(9200, 0, 1100);
    run_write(run);
    ck_assert_int_eq(result_so_far(arena, run->folder, &result, NULL), STATUS_OK);
    const struct outage_span *outages = result->figures.availability.outages.items;

    ck_assert(result->running && result->checks.count == 0);
    ck_assert_double_eq(time_grid_find(&result->series, "commits", NULL)->values[0], 310);
    ck_assert_uint_eq(result->figures.availability.outages.count, 2);
    ck_assert_int_eq(outages[0].begin_ns, run_client_ns(5000));
    ck_assert_int_eq(outages[0].end_ns, run_client_ns(6800));
    ck_assert(!outages[0].open && outages[1].open);
    expect_words(result->reason, "Writes are unavailable");
    OWNED_BUFFER struct buffer page = BUFFER(REPORT_BYTES);
    report_html.render(result, false, &page);
    expect_words(buffer_text(&page), "<strong>OUTAGE</strong>");
    expect_words(buffer_text(&page), "Time to recover (provisional)");
}
END_TEST

/* By the journal alone, a busy host makes writes seem to stop again at 8 s. */
START_TEST(during_the_closing_notes_the_figures_are_final)
{
    struct result *result = NULL;

    play((struct run_plan){0});
    status(9200, 0, 1200);
    run_event(run, 65000, "operator.note", json_pack("{s:s}", "text", "went well"));
    const struct result *final = run_result(arena, run);
    ck_assert_int_eq(result_so_far(arena, run->folder, &result, NULL), STATUS_OK);
    const char *page = run_report(result, &report_html);

    ck_assert_uint_eq(result->figures.availability.outages.count, 1);
    ck_assert_int_eq(result->gameday.responses.items[0].recover_ns.value,
                     final->gameday.responses.items[0].recover_ns.value);
    expect_words(page, "<strong>RUNNING</strong>");
    ck_assert(!has_words(page, "are provisional") && !has_words(page, "PASS"));
}
END_TEST

TEST_MAIN("gameday", 60, setup, teardown, the_first_note_after_the_fault_is_its_detection,
          a_note_after_the_next_go_belongs_to_the_next_fault,
          writes_that_never_return_have_no_time_to_recover, a_closing_note_follows_the_end,
          a_note_stays_text_in_every_format, a_wait_before_the_fault_excuses_nothing,
          a_wait_during_the_outage_is_no_failure, growth_during_a_long_wait_is_no_failure,
          a_skip_is_no_failure, a_skip_does_not_excuse_a_lost_commit,
          the_result_so_far_comes_from_the_journal, during_the_closing_notes_the_figures_are_final)
