/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The times of log lines, and which lines of a long log are kept. */
#include <check.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "orchestrator/analysis/logs/log_lines.h"
#include "tests/support/runs/run_builder.h"
#include "tests/support/runs/run_endpoint.h"
#include "tests/support/suite.h"

static struct arena *arena;
static struct run_builder *run;

static void setup(void)
{
    arena = arena_new();
    run = run_standard(&(struct run_plan){0});
    json_object_set_new(run_find(run, "run.start"), "wall",
                        json_string("2026-12-26T23:59:58.000Z"));
    json_object_set_new(run_topology(run), "kind", json_string("external"));
    ck_assert_int_eq(mkdir(arena_printf(arena, "%s/logs", run->folder), 0755), 0);
}

static void teardown(void)
{
    arena_free(arena);
    run_free(run);
}

static const char *path_of(const char *name)
{
    return arena_printf(arena, "%s/logs/%s", run->folder, name);
}

static FILE *create(const char *name)
{
    FILE *file = fopen(path_of(name), "we");

    ck_assert_ptr_nonnull(file);
    return file;
}

static void write_log(const char *name, const char *text)
{
    OWNED_FILE FILE *file = create(name);

    fputs(text, file);
}

static struct logs read_logs(void)
{
    struct record *record = NULL;

    run_write(run);
    ck_assert_int_eq(record_load(arena, run->folder, &record, NULL), STATUS_OK);
    struct logs logs = logs_read(analysis_new(record, arena), NULL);
    record_close(record);
    return logs;
}

static const char *listing(void)
{
    struct logs logs = read_logs();
    const char *text = "";

    EACH (file, logs) {
        EACH (line, *file)
            text = arena_printf(
                arena, "%s%s/%s %d %s\n", text, file->node == NULL ? "-" : file->node, file->source,
                line->since_start_ms.known ? (int) line->since_start_ms.value : -1, line->text);
    }
    return text;
}

START_TEST(every_format_and_zone_gives_the_time_of_the_run)
{
    write_log("n1-kernel.log", "[ordeal] /dev/kmsg\n2026-12-26T23:59:59.500Z oom\n\nCall Trace:");
    write_log("n1-patroni.log", "2026-12-27 05:30:01,250 INFO: local time in India\n");
    write_log("n2-postgresql.log", "before\n2026-12-27 01:00:02.007 CET [7] LOG:  a\n"
                                   "2020-01-01 00:00:00 UTC is a value\n"
                                   "backend> backend> backend> 2026-12-27 00:00:08 UTC starting\n");
    write_log("n3-postgresql.log", "2026-12-26T20:30:03.123456-0330 host b\n"
                                   "{\"timestamp\":\"2026-12-27 03:00:04 +03\"}\n");
    write_log("ordeal.log", "no time \xFF\t.\n");
    ck_assert_str_eq(listing(), "n1/kernel 1500 oom\n"
                                "n1/kernel 1500 Call Trace:\n"
                                "n1/patroni 3250 INFO: local time in India\n"
                                "n2/postgresql 4007 before\n"
                                "n2/postgresql 4007 CET [7] LOG:  a\n"
                                "n2/postgresql 4007 2020-01-01 00:00:00 UTC is a value\n"
                                "n2/postgresql 10000 starting\n"
                                "n3/postgresql 5123 host b\n"
                                "n3/postgresql 6000 {\"timestamp\":\"2026-12-27 03:00:04 +03\"}\n"
                                "-/ordeal -1 no time ? .\n");
}
END_TEST

START_TEST(a_wall_clock_that_is_ahead_is_corrected)
{
    json_object_set_new(run_find_where(run, "clock", "node", "n1"), "wall_ahead_ms",
                        json_integer(600000));
    write_log("n1-kernel.log", "2026-12-27T00:10:03Z a\n");
    ck_assert_str_eq(listing(), "n1/kernel 5000 a\n");
}
END_TEST

START_TEST(the_kernel_of_a_lab_is_shown_once)
{
    write_log("n1-kernel.log", "2026-12-26T23:59:59Z a\n");
    write_log("n2-kernel.log", "2026-12-26T23:59:59Z a\n2026-12-26T23:59:59Z b\n");
    write_log("n3-kernel.log", "2026-12-26T23:59:59Z a\n");
    ck_assert_uint_eq(read_logs().count, 3);
    json_object_set_new(run_topology(run), "kind", json_string("lab"));
    ck_assert_str_eq(listing(), "-/kernel 1000 a\n-/kernel 1000 b\n");
}
END_TEST

START_TEST(an_oom_kill_shows_its_cause_and_its_victim)
{
    write_log("n1-kernel.log", "2026-12-26T23:59:59Z postgres invoked oom-killer: order=0\n"
                               "2026-12-26T23:59:59Z Call Trace:\n"
                               "2026-12-26T23:59:59Z  out_of_memory+0xed/0x2e0\n"
                               "2026-12-26T23:59:59Z Out of memory: Killed process 7 (postgres)\n"
                               "2026-12-26T23:59:59Z XFS (loop0): Mounting\n"
                               "2026-12-27T00:00:00Z patroni invoked oom-killer: order=0\n"
                               "2026-12-27T00:00:00Z Mem-Info:\n"
                               "2026-12-27T00:00:05Z eth0: link is down\n");
    const struct log_file *log = read_logs().items;

    ck_assert_uint_eq(log->count, 8);
    for (size_t i = 0; i < log->count; i++)
        ck_assert_int_eq(log->items[i].repeated, i == 1 || i == 2 || i == 6);
}
END_TEST

START_TEST(links_and_pipes_are_not_read)
{
    ck_assert_int_eq(symlink("../journal.ndjson", path_of("n1-kernel.log")), 0);
    ck_assert_int_eq(mkfifo(path_of("n2-kernel.log"), 0600), 0);
    struct logs logs = read_logs();

    ck_assert_uint_eq(logs.count, 0);
    ck_assert_uint_eq(logs.unread, 2);
}
END_TEST

/* 4000 lines of 500 bytes, which differ in letters or only in a number. */
static void write_long_log(const char *name, bool distinct)
{
    OWNED_FILE FILE *file = create(name);

    for (int i = 0; i < 4000; i++)
        fprintf(file, "2026-12-27 00:00:%02d.%03d UTC %s %c%c%c %0490d\n", i / 400, i % 400,
                i == 3999 ? "PANIC" : "LOG", 'a' + i % 26 * distinct, 'a' + i / 26 % 26 * distinct,
                'a' + i / 676 * distinct, i);
}

START_TEST(a_long_log_keeps_what_is_severe_rare_or_near_a_fault)
{
    write_long_log("n1-postgresql.log", true);
    write_long_log("n2-postgresql.log", false);
    write_log("n3-postgresql.log", "short\n");
    struct logs logs = read_logs();
    const struct log_file *distinct = &logs.items[0], *repeated = &logs.items[1];

    ck_assert_uint_eq(distinct->total, 4000);
    ck_assert_uint_le((distinct->count + repeated->count) * 500, LOGS_BYTES);
    ck_assert_int_gt(distinct->items[0].since_start_ms.value, RUN_FAULT_MS - 2500);
    ck_assert_int_lt(distinct->items[0].since_start_ms.value, RUN_FAULT_MS);
    ck_assert(distinct->items[distinct->count - 1].severe);
    ck_assert(!repeated->items[0].repeated && repeated->items[3].repeated);
    ck_assert(repeated->count < 400 && repeated->items[repeated->count - 1].severe);
    ck_assert_uint_eq(logs.items[2].count, 1);
}
END_TEST

START_TEST(statements_that_differ_in_literals_are_repeats)
{
    write_log("n1-postgresql.log", "[1] STATEMENT:  SELECT 'g'\n[1] STATEMENT:  SELECT 'h'\n"
                                   "[1] STATEMENT:  SELECT 'i'\n[1] STATEMENT:  SELECT 'j'\n"
                                   "[1] STATEMENT:  SELECT 'k', now()\n"
                                   "leader 'g'\nleader 'h'\nleader 'i'\nleader 'j'\n");
    const struct log_file *log = read_logs().items;

    ck_assert_uint_eq(log->count, 9);
    for (size_t i = 0; i < log->count; i++)
        ck_assert_int_eq(log->items[i].repeated, i == 3);
}
END_TEST

START_TEST(a_long_line_is_cut_after_a_word)
{
    const char *start = arena_printf(arena, "LOG: %0*d", LOG_LINE_BYTES - 16, 0);

    write_log("n1-postgresql.log",
              arena_printf(arena, "%s checkpoint\n%s checkpoints\n", start, start));
    const struct log_file *log = read_logs().items;

    ck_assert_uint_eq(log->count, 2);
    ck_assert_str_eq(log->items[0].text + strlen(start), " checkpoint");
    ck_assert_str_eq(log->items[1].text + strlen(start), " ...");
}
END_TEST

TEST_MAIN("log lines", 60, setup, teardown, every_format_and_zone_gives_the_time_of_the_run,
          a_wall_clock_that_is_ahead_is_corrected, the_kernel_of_a_lab_is_shown_once,
          an_oom_kill_shows_its_cause_and_its_victim, links_and_pipes_are_not_read,
          a_long_log_keeps_what_is_severe_rare_or_near_a_fault,
          statements_that_differ_in_literals_are_repeats, a_long_line_is_cut_after_a_word)
