/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Size, load and backlogs at the kill of the standard run, which comes at 5 s. */
#include <check.h>
#include <stdcountof.h>
#include <string.h>

#include "orchestrator/reports/conditions_report.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

enum { KIB = 1024, MIB = 1024 * KIB, SEGMENT = 16 * MIB };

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

static void sample(const char *node, int second, const char *views)
{
    if (second == 0)
        run_sample(
            run, node, "postgres", 0,
            arena_printf(arena,
                         "\"samples\":1,\"stream\":\"postgres\",\"node\":\"%s\",\"period_ms\":1000",
                         node));
    run_sample(run, node, "postgres", second * 1000 + 500,
               arena_printf(arena, "\"took_us\":0,\"views\":{\"standbys\":null,%s}", views));
}

struct writes {
    int commits, bytes; /* a second */
    int switch_every;   /* seconds */
    bool uncounted;     /* by pg_stat_wal, as during one long statement */
};

static void sample_primary(struct writes writes)
{
    int lsn = SEGMENT + KIB;

    for (int second = 0; second < 5; second++, lsn += writes.bytes) {
        if (writes.switch_every != 0 && (second + 1) % writes.switch_every == 0)
            lsn += SEGMENT - lsn % SEGMENT + writes.bytes / 2;
        sample(
            "n1", second,
            arena_printf(arena,
                         "\"server\":{\"recovery\":false,\"lsn\":\"0/%X\"},"
                         "\"checkpoint\":{\"redo_lsn\":\"0/1000000\"},\"wal\":{\"wal_bytes\":%d},"
                         "\"archiver\":{\"waiting\":%d},\"databases\":{\"a\":{\"xact_commit\":%d}}",
                         (unsigned) lsn, writes.uncounted ? 0 : second * writes.bytes, second,
                         second * writes.commits));
    }
}

static void expect_load(struct writes writes, enum load_level level)
{
    teardown();
    setup();
    sample_primary(writes);
    const struct conditions found = run_result(arena, run)->conditions;
    ck_assert_int_eq(found.load, level);
    ck_assert_int_eq(found.faults.items[0].commits_per_second.value, writes.commits);
    ck_assert_double_eq_tol((double) found.faults.items[0].wal_bytes_per_second.value, writes.bytes,
                            0.15 * writes.bytes);
}

/* 800 MiB are to be replayed. Crash recovery takes 2 s. */
static bool misses_worst_moment(int replayed_mib)
{
    run_free(run);
    run = run_standard(&(struct run_plan){.outage_ms = 3600});
    sample_primary((struct writes){350, 200 * MIB, 0, false});
    run_memory(run, &(struct run_memory){.node = "n2", .end_ms = 4900});
    for (int i = -15; i <= 20; i++)
        run_sample(run, "n2", "kernel", 6500 + 100 * i,
                   i < 0 ? "\"startup\":\"syncing\""
                         : arena_printf(arena, "\"startup\":\"redo\",\"redo_position\":%d",
                                        SEGMENT + replayed_mib / 20 * i * MIB));
    run_event_in_time(run, 4900, "step.waited",
                      json_pack("{s:s, s:s, s:f, s:b, s:b, s:s}", "step", "wait", "probe",
                                "backlog.redo", "value", 90.0, "met", true, "ok", true, "text",
                                ""));
    return strstr(reasons_text(&run_result(arena, run)->reasons), "a checkpoint ended") != NULL;
}

START_TEST(a_short_redo_shows_that_a_checkpoint_came_first)
{
    ck_assert(misses_worst_moment(400));
    ck_assert(!misses_worst_moment(780));
}
END_TEST

START_TEST(a_segment_switch_is_no_load)
{
    expect_load((struct writes){350, 160 * KIB, 3, false}, LEVEL_NEARLY_IDLE);
    expect_load((struct writes){350, 160 * KIB, 3, true}, LEVEL_NEARLY_IDLE);
    expect_load((struct writes){350, 160 * KIB, 1, false}, LEVEL_NEARLY_IDLE);
}
END_TEST

static enum load_level level_of(const unsigned lsns[5])
{
    teardown();
    setup();
    for (int second = 0; second < 5; second++)
        sample("n1", second,
               arena_printf(arena,
                            "\"server\":{\"recovery\":false,\"lsn\":\"0/%X\"},"
                            "\"databases\":{\"a\":{\"xact_commit\":7}}",
                            lsns[second]));
    return run_result(arena, run)->conditions.load;
}

START_TEST(a_sample_during_a_switch_is_no_load_but_a_long_statement_is)
{
    static const unsigned switching[] = {0xA08DE28, 0xA0B7510, 0xA0DFAA0, 0xAE02000, 0xB02DCF0};
    static const unsigned statement[] = {0xA08DE28, 0xA280000, 0xA480000, 0xA680000, 0xA880000};

    ck_assert_int_eq(level_of(switching), LEVEL_NEARLY_IDLE);
    ck_assert_int_eq(level_of(statement), LEVEL_LOADED);
}
END_TEST

START_TEST(commits_or_wal_are_load)
{
    expect_load((struct writes){5000, 160 * KIB, 0, false}, LEVEL_LOADED);
    expect_load((struct writes){350, 2 * MIB, 3, false}, LEVEL_LOADED);
    expect_load((struct writes){350, SEGMENT, 0, false}, LEVEL_LOADED);
    expect_load((struct writes){350, 10 * MIB, 0, true}, LEVEL_LOADED);
    expect_load((struct writes){350, 200 * MIB, 0, true}, LEVEL_LOADED);
}
END_TEST

START_TEST(the_reports_have_them)
{
    const struct report_format *formats[] = {&report_summary, &report_full, &report_junit,
                                             &report_markdown, &report_html};

    sample_primary((struct writes){.commits = 350, .bytes = 20 * MIB});
    for (int second = 0; second < 5; second++)
        sample("n2", second,
               "\"server\":{\"recovery\":true,\"lsn\":\"0/0\",\"receive_lsn\":\"0/300000\"}");
    run_event_in_time(run, 100, "server.size",
                      json_pack("{s:s, s:I, s:i, s:f, s:i}", "node", "n1", "data_bytes",
                                (json_int_t) 1 << 41, "cores", 96, "core_limit", 1.5,
                                "memory_limit_bytes", 1 << 30));
    const struct result *result = run_result(arena, run);
    for (size_t i = 0; i < countof(formats); i++) {
        const char *text = run_report(result, formats[i]);

        expect_words(text,
                     "data 2.0 TiB, 96 cores, limited to 1.5, memory unknown, limited to 1.0 GiB");
        expect_words(text, "350 commits/s, WAL 20 MiB/s; 80 MiB of WAL since the last checkpoint; "
                           "replay lag 3.0 MiB on n2, unknown on n3; 4 WAL files to archive");
    }
}
END_TEST

START_TEST(a_server_under_a_stress_is_not_called_idle)
{
    sample_primary((struct writes){.commits = 350, .bytes = KIB});
    struct analysis *analysis = run_result(arena, run)->analysis;
    struct injected faults[] = {analysis->faults.items[0], analysis->faults.items[0]};

    faults[0].step = "storm";
    faults[0].fault = "postgres.connect-storm";
    faults[0].holds = true;
    faults[0].f0_ns = run_client_ns(2000);
    analysis->faults = (struct injections){2, faults};
    for (int over = 0; over < 2; over++) {
        faults[0].held_ns = run_client_ns(over ? 4000 : 8000);
        expect_words(conditions_fault_text(arena, &conditions_find(analysis, 0).faults.items[1]),
                     over ? "kill: nearly idle, 350" : "kill: during postgres.connect-storm, 350");
    }
}
END_TEST

START_TEST(unknown_is_not_idle)
{
    expect_words(run_report(run_result(arena, run), &report_summary), "at process.kill: unknown");
    for (int second = 0; second < 5; second++)
        sample("n1", second,
               "\"server\":{\"recovery\":false},\"databases\":{\"a\":{\"xact_commit\":7}}");
    const struct conditions found = run_result(arena, run)->conditions;
    ck_assert_int_eq(found.load, load_level_is_absent);
    ck_assert_str_eq(
        conditions_main_text(arena, &found),
        "at process.kill: 0 commits/s, WAL unknown; unknown amount of WAL since the "
        "last checkpoint; replay lag unknown on n2, unknown on n3; WAL files to archive unknown");
}
END_TEST

TEST_MAIN("conditions", 30, setup, teardown, a_short_redo_shows_that_a_checkpoint_came_first,
          a_segment_switch_is_no_load, commits_or_wal_are_load, the_reports_have_them,
          unknown_is_not_idle, a_server_under_a_stress_is_not_called_idle,
          a_sample_during_a_switch_is_no_load_but_a_long_statement_is)
