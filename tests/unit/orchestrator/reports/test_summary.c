/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The summary, the full report, and the files that a report writes. */
#include <check.h>
#include <stdcountof.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

static struct arena *arena;
static struct run_builder *run;

static void setup(void)
{
    arena = arena_new();
    run = run_standard(&(struct run_plan){0});
}

static void teardown(void)
{
    arena_free(arena);
    run_free(run);
}

static const char *summary(void)
{
    const char *text = run_report(run_result(arena, run), &report_summary);
    size_t lines = 0;

    for (const char *line = text; *line != '\0'; line += strcspn(line, "\n") + 1, lines++)
        ck_assert_msg(strcspn(line, "\n") <= 100, "too wide:\n%s", text);
    ck_assert_msg(lines <= 24, "too long:\n%s", text);
    return text;
}

static void expect_start(const char *text, const char *start)
{
    ck_assert_msg(strncmp(text, start, strlen(start)) == 0, "%s", text);
}

START_TEST(a_pass_lists_only_the_checks_that_count)
{
    run_param(run, "durability", "minimum-exposure", 1);
    const char *text = summary();

    expect_start(text, "PASS  all 3 checks passed\n");
    expect_words(text, "run-1, seed 42, exit code 0");
    expect_words(text, "process.kill on n1 at 5.0 s");
    expect_words(text, "writes unavailable for 1.807 s");
    expect_words(text, "6968 acknowledged, 0 lost");
    expect_words(text, "durability pass");
    ck_assert(!has_words(text, "replication") && !has_words(text, "vacuum") &&
              !has_words(text, "\033"));
}
END_TEST

START_TEST(a_baseline_has_no_outage_and_nothing_aborted)
{
    run_free(run);
    run = run_standard(&(struct run_plan){.no_fault = true, .no_failover = true});
    expect_words(summary(), "outage none");
    ck_assert(!has_words(summary(), "aborted"));
}
END_TEST

START_TEST(a_failure_leads_with_its_reason)
{
    run_absent(run, NULL, 1, 100);
    expect_start(summary(), "FAIL  durability: ");
    expect_words(summary(), "6968 acknowledged, 1 lost");
}
END_TEST

START_TEST(a_refusal_lists_no_check)
{
    run_end_with(run, "refused", "fsync = off");
    expect_start(summary(), "REFUSED  fsync = off; nothing was changed\n");
    ck_assert(!has_words(summary(), "durability"));
}
END_TEST

START_TEST(a_run_that_was_cut_off_has_its_figures)
{
    while (run_find(run, "load.end") != NULL)
        json_array_remove(run->journal, json_array_size(run->journal) - 1);
    expect_start(summary(), "NOT RECOVERED  the journal has no end");
    expect_words(summary(), "writes unavailable for 1.8");
    expect_words(summary(), "6968 acknowledged");
}
END_TEST

START_TEST(a_leftover_has_its_remedy)
{
    run_leave_table(run);
    expect_words(summary(), "n3 is not clean: nft table inet ordeal_1: left by Ordeal");
    expect_words(summary(), "remedy on n3: nft delete table inet ordeal_1");
    ck_assert(!has_words(summary(), "leftover"));
}
END_TEST

START_TEST(a_skipped_step_is_named)
{
    run_event_in_time(run, 11850, "step.skipped",
                      json_pack("{s:s, s:s, s:s, s:b}", "step", "crash", "node", "n1", "reason",
                                "no power driver", "optional", 1));
    expect_words(summary(), "skipped step crash on n1: no power driver (optional)");
}
END_TEST

/* The full report leaves out nothing. */
START_TEST(it_fits_however_much_went_wrong)
{
    for (int i = 0; i < 30; i++) {
        const char *text =
            arena_printf(arena, "%0200d and \033[2J some more words of item %d", 0, i) + 160;

        run_event_in_time(run, 100, "preflight",
                          json_pack("{s:s, s:s}", "level", "warn", "text", text));
        run_event_in_time(run, 11850, "step.skipped",
                          json_pack("{s:s, s:s}", "step", "x", "reason", text));
    }
    run_absent(run, NULL, 1, 100);
    run_drop(run, "replication");
    expect_words(summary(), "more");
    ck_assert_ptr_null(strchr(summary(), '\033'));
    expect_words(run_report(run_result(arena, run), &report_full), "words of item 29");
}
END_TEST

START_TEST(a_cause_is_whole_however_brief_the_rest_is)
{
    OWNED_BUFFER struct buffer cause = BUFFER(1024);

    for (int i = 0; i < 40; i++)
        buffer_puts(&cause, "a long cause, ");
    buffer_puts(&cause, "and its end");
    for (int i = 0; i < 4; i++)
        run_event_in_time(run, 100, "preflight",
                          json_pack("{s:s, s:s+}", "level", "warn", "text",
                                    arena_printf(arena, "%d: ", i), buffer_text(&cause)));
    expect_words(summary(), "and its end");
}
END_TEST

START_TEST(the_full_report_has_the_evidence)
{
    const char *text = run_report(run_result(arena, run), &report_full);

    expect_words(text,
                 "process.kill on n1 at 5.0 s: active (7 of 7 processes) observed from c1: active");
    expect_words(text, "slowest heartbeat of 9: agent 12.5 ms, guardian 0.2 ms, limit 3000 ms");
    expect_words(
        text, "measured 0 transactions, limit 0, resolution 0; evidence: ledger/present-n2.tokens");
    expect_words(text, fault_find("process.kill")->limitation);
}
END_TEST

START_TEST(color_for_a_terminal)
{
    OWNED_BUFFER struct buffer text = BUFFER(REPORT_BYTES);

    report_summary.render(run_result(arena, run), true, &text);
    expect_start(buffer_text(&text), "\033[1;32mPASS\033[0m  7 checks passed, 1 not evaluated");
}
END_TEST

START_TEST(every_format_is_written)
{
    static const char *const files[] = {"summary.txt", "report.txt", "result.json", "junit.xml"};

    ck_assert_int_eq(report_deliver(run_result(arena, run), NULL, NULL), STATUS_OK);
    for (size_t i = 0; i < countof(files); i++)
        ck_assert_int_eq(access(arena_printf(arena, "%s/%s", run->folder, files[i]), R_OK), 0);
}
END_TEST

START_TEST(the_watch_does_not_deny_short_outages)
{
    run_event_in_time(run, 9000, "action.watched",
                      json_pack("{s:i, s:i}", "ms", 4000, "quiet_ms", 2200));
    ck_assert_ptr_nonnull(strstr(summary(), " 4.0 s after the last action\n"));
}
END_TEST

TEST_MAIN("summary", 60, setup, teardown, a_pass_lists_only_the_checks_that_count,
          a_baseline_has_no_outage_and_nothing_aborted, a_failure_leads_with_its_reason,
          a_refusal_lists_no_check, a_run_that_was_cut_off_has_its_figures,
          a_leftover_has_its_remedy, a_skipped_step_is_named, it_fits_however_much_went_wrong,
          a_cause_is_whole_however_brief_the_rest_is, the_full_report_has_the_evidence,
          color_for_a_terminal, every_format_is_written, the_watch_does_not_deny_short_outages)
