/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The check of the archive after a simulated run, whose base backup begins in segment 3. */
#include <stdcountof.h>
#include <string.h>

#include "orchestrator/profile/sequence.h"
#include "tests/support/sim/model.h"
#include "tests/support/sim/sim_run.h"

#define WAL "0000000100000000000000"
#define COMPLETE "{'ranges':[{'first':'" WAL "01', 'last':'" WAL "FF'}]}"
#define WITHOUT_8                                                                                  \
    "{'ranges':[{'first':'" WAL "01', 'last':'" WAL "07'},"                                        \
    " {'first':'" WAL "09', 'last':'" WAL "FF'}]}"

static struct archive_span span;

/* The run writes up to segment 16. The archive lacks segment 8, and restore_command agrees. */
static void prepare(void)
{
    sim_prepare(WITH_ARCHIVE, SHORT_FAULT);
    sim.backups = 1;
    ASSERT_PASSES();
    span = (struct archive_span){.arena = sim.arena, .folder = "."};
    archive_span_recall(&span, sim_run.options.folder);
    model_primary()->lsn = 16 * (uint64_t) MODEL_SEGMENT_BYTES + 100;
    model_flow();
    SIM_RULE(.method = "archive.list", .reply = WITHOUT_8);
    SIM_RULE(.method = "archive.scan", .status = STATUS_NOT_FOUND);
}

/* The lines of the stored report. */
static const char *check(enum status expected)
{
    struct archive_report stored;
    struct error error = {0};
    const char *text = "";

    ck_assert_int_eq(archive_span_check(&span, &sim_run.options, &error), expected);
    ck_assert_int_eq(archive_report_load(sim.arena, ".", &stored, &error), STATUS_OK);
    const struct texts lines = archive_report_lines(sim.arena, &stored);
    EACH (line, lines)
        text = arena_printf(sim.arena, "%s%s\n", text, *line);
    return text;
}

static int exit_code(void)
{
    struct part passed = {.exit_code = EXIT_PASS};

    return sequence_worst(&(struct sequence){
        .archive = span, .arena = sim.arena, .wanted = 1, .count = 1, .parts = &passed});
}

#define ASSERT_CHECK(code, text)                                                                   \
    do {                                                                                           \
        const char *lines_ = check((code) == EXIT_ABORTED ? STATUS_ABORTED : STATUS_OK);           \
        ck_assert_msg(strstr(lines_, text) != NULL, "%s", lines_);                                 \
        ck_assert_int_eq(exit_code(), code);                                                       \
    } while (0)

START_TEST(a_gap_fails_and_stays)
{
    prepare();
    ASSERT_CHECK(EXIT_FAIL, "(" WAL "08) arose after run; no member could fill it");
    ASSERT_SENT(3, "archive.push", NULL);
    ASSERT_CHECK(EXIT_FAIL, "arose after run");
    ck_assert_uint_eq(span.report.gaps.count, 1);
    SIM_RULE(.method = "archive.list", .reply = COMPLETE);
    ASSERT_CHECK(EXIT_FAIL, "arose after run");
}
END_TEST

START_TEST(a_complete_archive_passes)
{
    prepare();
    SIM_RULE(.method = "archive.list", .reply = COMPLETE);
    ASSERT_CHECK(EXIT_PASS, "the archive has no WAL gap from " WAL "03 to " WAL "10\n");
    ck_assert_uint_eq(archive_report_warnings(sim.arena, &span.report).count, 0);
    ASSERT_SENT(0, "archive.push", NULL);
}
END_TEST

START_TEST(a_gap_is_filled_only_if_the_archive_has_it_afterward)
{
    for (int stored = 0; stored <= 1; stored++) {
        prepare();
        SIM_RULE(.method = "archive.push", .node = "n2", .reply = "{'pushed':['" WAL "08']}");
        SIM_RULE(.method = "archive.list", .skip = 1, .reply = stored ? COMPLETE : WITHOUT_8);
        ASSERT_CHECK(stored ? EXIT_PASS : EXIT_FAIL,
                     stored ? "filled it from pg_wal of n2" : "no member could fill it");
        if (stored)
            ck_assert_ptr_nonnull(
                strstr(archive_report_complete(sim.arena, &span.report), "now has no WAL gap"));
        ASSERT_SENT(0, "archive.push", "{'node':'n3'}");
    }
}
END_TEST

START_TEST(what_retention_removes_meanwhile_is_no_gap)
{
    prepare();
    SIM_RULE(.method = "archive.ask", .skip = 2,
             .reply = "{'text':'[{\\'backup_name\\':\\'b\\', \\'wal_file_name\\':\\'" WAL
                      "09\\', \\'time\\':\\'2026-01-01T00:00:00Z\\'}]'}");
    ASSERT_CHECK(EXIT_PASS, "no WAL gap from " WAL "09");
}
END_TEST

START_TEST(what_still_waits_for_the_archiver_is_no_gap)
{
    prepare();
    SIM_RULE(.method = "archive.backlog", .delay_ms = 200, .reply = "{'oldest':'" WAL "08'}");
    ASSERT_CHECK(EXIT_PASS, WAL "08 to " WAL "10, which n1 has not archived yet");
    prepare();
    SIM_RULE(.method = "archive.backlog", .delay_ms = 200, .reply = "{'oldest':'" WAL "09'}");
    ASSERT_CHECK(EXIT_FAIL, "(" WAL "08)");
}
END_TEST

START_TEST(what_cannot_be_listed_is_not_checked)
{
    static const char *const cases[][2] = {{"archive.list", "c1 could not list the WAL"},
                                           {"archive.ask", "c1 could not list the base backups"},
                                           {"archive.backlog", "the archive, since"}};

    for (size_t i = 0; i < countof(cases); i++) {
        prepare();
        SIM_RULE(.method = cases[i][0], .status = STATUS_FAILED);
        ASSERT_CHECK(EXIT_PASS, cases[i][1]);
        ck_assert_ptr_null(archive_report_complete(sim.arena, &span.report));
    }
    prepare();
    SIM_RULE(.method = "archive.scan");
    ASSERT_CHECK(EXIT_PASS, "although the archiver can fetch " WAL "08");
    ASSERT_SENT(0, "archive.push", NULL);
}
END_TEST

START_TEST(an_interrupted_check_neither_passes_nor_fails)
{
    prepare();
    SIM_RULE(.method = "archive.push", .delay_ms = 100, .then = sim_interrupt);
    ASSERT_CHECK(EXIT_ABORTED, "not checked for WAL gaps: the archive, since the runs ended early");
}
END_TEST

START_TEST(between_runs_gaps_are_filled_after_a_failover_and_before_a_restore)
{
    static const char *const scenarios[] = {SHORT_FAULT, "method: [" KILL_PRIMARY "]\n",
                                            SHORT_FAULT "checks: { restore: {} }\n"};

    for (int i = 0; i < 3; i++) {
        sim_prepare(WITH_ARCHIVE, scenarios[i]);
        sim.backups = 1;
        ASSERT_PASSES();
        int switches = sim_count(sim_run.messages, "method", "archive.switch", NULL);
        span = (struct archive_span){.arena = sim.arena, .folder = "."};
        model_primary()->lsn += 4 * (uint64_t) MODEL_SEGMENT_BYTES;
        SIM_RULE(.method = "archive.scan", .status = STATUS_NOT_FOUND);
        ck_assert_int_eq(archive_span_add(&span, &sim_run.options, "run", NULL), STATUS_OK);
        ck_assert_int_eq(archive_span_fill(&span, &sim_run.options, NULL), STATUS_OK);
        ASSERT_SENT(i == 0 ? 0 : 3, "archive.push", NULL);
        ASSERT_SENT(switches, "archive.switch", NULL);
        ck_assert(span.report.pending && span.report.gaps.count == 0);
    }
}
END_TEST

START_TEST(after_a_refused_run_the_archive_is_left_alone)
{
    sim_prepare(WITH_ARCHIVE, SHORT_FAULT);
    model_stop(model_at("n2"));
    ck_assert_int_eq(sim_execute(), EXIT_REFUSED);
    span = (struct archive_span){.arena = sim.arena, .folder = "."};
    archive_span_recall(&span, "run");
    ck_assert_str_eq(check(STATUS_OK), "");
    ASSERT_SENT(0, "archive.switch", NULL);
}
END_TEST

TEST_MAIN("archive span", 60, NULL, sim_remove, a_gap_fails_and_stays, a_complete_archive_passes,
          a_gap_is_filled_only_if_the_archive_has_it_afterward,
          what_retention_removes_meanwhile_is_no_gap, what_still_waits_for_the_archiver_is_no_gap,
          what_cannot_be_listed_is_not_checked, an_interrupted_check_neither_passes_nor_fails,
          between_runs_gaps_are_filled_after_a_failover_and_before_a_restore,
          after_a_refused_run_the_archive_is_left_alone)
