/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What an archive must hold after a failover, and what a restore from it must bring back. */
#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "lib/pg/wal_segment.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/suite.h"

enum { SEGMENT = 16 * 1024 * 1024 };

static struct run_builder *run;
static json_t *lines;
static uint64_t fork_lsn; /* where timeline 1 ended */

static void add(uint32_t timeline, uint64_t number)
{
    char name[WAL_NAME_SIZE], lsn[PG_LSN_TEXT_SIZE];

    wal_name(timeline, number * SEGMENT, SEGMENT, name);
    pg_lsn_text(number * SEGMENT, lsn);
    json_array_append_new(lines, json_pack("{s:s, s:s, s:b, s:i, s:I, s:s, s:s, s:i, s:i}", "name",
                                           name, "object", name, "overwritten", 0, "crc", 1,
                                           "timeline", (json_int_t) timeline, "lsn", lsn, "system",
                                           "7300000000000000000", "carried", 8, "owed", 8));
}

/* Two segments before the one with the fork, and two after it. */
static void setup(void)
{
    char first[WAL_NAME_SIZE], last[WAL_NAME_SIZE], fork[PG_LSN_TEXT_SIZE], text[80];

    run = run_standard(&(struct run_plan){0});
    const json_t *history = json_object_get(run_find(run, "timeline"), "history");
    fork_lsn = pg_lsn_parse(json_text(json_array_get(history, 0), "lsn", ""));
    uint64_t fork_number = fork_lsn / SEGMENT;
    ck_assert_uint_ge(fork_number, 2);
    lines = json_array();
    add(1, fork_number - 2);
    add(1, fork_number - 1);
    add(2, fork_number);
    add(2, fork_number + 1);
    pg_lsn_text(fork_lsn, fork);
    snprintf(text, sizeof text, "1\t%s\tno recovery target specified\n", fork);
    json_array_append_new(lines, json_pack("{s:s, s:s, s:s}", "name", "00000002.history", "object",
                                           "00000002.history", "history", text));
    wal_name(1, (fork_number - 2) * SEGMENT, SEGMENT, first);
    wal_name(2, (fork_number + 1) * SEGMENT, SEGMENT, last);
    run_event_in_time(run, 100, "backup", json_pack("{s:s, s:s}", "node", "n1", "first", first));
    run_event_in_time(run, 11900, "archive",
                      json_pack("{s:s, s:s, s:s, s:I, s:i}", "node", "c1", "first", first, "last",
                                last, "segment_bytes", (json_int_t) SEGMENT, "waited_ms", 400));
}

static void write_lines(void)
{
    char path[192];
    size_t i;
    const json_t *line;

    snprintf(path, sizeof path, "%s/ledger/archive.jsonl", run->folder);
    OWNED_FILE FILE *file = fopen(path, "we");
    ck_assert_msg(file != NULL, "%s", path);
    json_array_foreach(lines, i, line)
    {
        json_dumpf(line, file, JSON_COMPACT);
        fputs("\n", file);
    }
    json_decref(lines);
}

static void expect(enum verdict verdict, const char *part)
{
    run_write(run);
    write_lines();
    expect_verdict(run, "archive", json_object(), verdict, part);
}

static json_t *line_of(size_t index)
{
    return json_array_get(lines, index);
}

START_TEST(an_archive_without_a_hole)
{
    expect(VERDICT_PASS, "all 5 files since");
}
END_TEST

START_TEST(a_backlog_is_told)
{
    run_views(run, &(struct run_views){.node = "n2", .waiting = 12});
    expect(VERDICT_PASS, "peak backlog 12 segments");
}
END_TEST

START_TEST(a_segment_that_is_missing)
{
    json_array_remove(lines, 1);
    expect(VERDICT_FAIL, "is missing");
}
END_TEST

/* That of the old timeline ends in its middle, and does not count. */
START_TEST(the_copy_of_the_wrong_timeline)
{
    json_array_remove(lines, 2);
    add(1, fork_lsn / SEGMENT);
    expect(VERDICT_FAIL, "is missing");
}
END_TEST

START_TEST(a_history_that_is_missing)
{
    json_array_remove(lines, 4);
    expect(VERDICT_FAIL, "00000002.history is missing");
}
END_TEST

START_TEST(a_history_that_says_something_else)
{
    json_object_set_new(line_of(4), "history", json_string("1\t0/1\tx\n"));
    expect(VERDICT_FAIL, "00000002.history does not say that timeline 1 ended at");
}
END_TEST

/* A cluster that has failed over before it had this archive. */
START_TEST(a_history_from_before_the_archive)
{
    json_t *history = json_object_get(run_find(run, "timeline"), "history");

    json_array_insert_new(history, 0, json_pack("{s:i, s:s}", "timeline", 0, "lsn", "0/10"));
    expect(VERDICT_PASS, "all 5 files since");
}
END_TEST

static void say(json_t *complaints)
{
    run_event_in_time(
        run, 11950, "verify",
        json_pack("{s:s, s:s, s:o}", "node", "n2", "archiver", "wal-g", "complaints", complaints));
}

/* Its word is told, and decides nothing: some look further back, others at less. */
START_TEST(what_the_archiver_says_itself)
{
    const char *second = json_text(line_of(1), "name", "");

    say(json_pack("[{s:s, s:s, s:s}]", "text", "it is lost", "first", second, "last", second));
    expect(VERDICT_PASS, "wal-g reports: it is lost (Ordeal found them intact)");
}
END_TEST

START_TEST(an_older_hole_is_not_refuted)
{
    say(json_pack("[{s:s, s:s, s:s}]", "text", "it is lost", "first", "000000010000000000000000",
                  "last", "000000010000000000000000"));
    run_write(run);
    write_lines();
    struct judged judged = run_judge(run, "archive", json_object());
    ck_assert_int_eq(judged.result.verdict, VERDICT_PASS);
    ck_assert_ptr_nonnull(strstr(judged.result.text, "it is lost"));
    ck_assert_ptr_null(strstr(judged.result.text, "found them intact"));
    judged_free(&judged);
    run_free(run);
}
END_TEST

START_TEST(the_archiver_sees_nothing_wrong)
{
    say(json_array());
    json_array_remove(lines, 1);
    expect(VERDICT_FAIL, "is missing; wal-g reports no problem");
}
END_TEST

START_TEST(damage_is_told)
{
    json_object_set_new(line_of(0), "problem", json_string("it has 0 bytes only"));
    expect(VERDICT_FAIL, "is damaged: it has 0 bytes only");
}
END_TEST

static void make_foreign(size_t index)
{
    json_object_set_new(line_of(index), "problem", json_string("it is no lz4 file"));
    json_object_set_new(line_of(index), "foreign", json_true());
    json_object_del(line_of(index), "history");
}

START_TEST(one_object_of_another_kind_is_not_damage)
{
    make_foreign(1);
    json_object_set_new(run_find(run, "archive"), "fetch_error", json_string("wal-g has no key"));
    expect(VERDICT_INCONCLUSIVE, "wal-g has no key");
}
END_TEST

START_TEST(an_unreadable_history_of_another_timeline)
{
    json_array_append_new(lines, json_pack("{s:s, s:s}", "name", "00000003.history", "object",
                                           "00000003.history.lzma"));
    make_foreign(json_array_size(lines) - 1);
    expect(VERDICT_FAIL, "a restore would follow it");
}
END_TEST

static void add_recompressed(json_int_t crc)
{
    json_t *twin = json_deep_copy(line_of(1));

    json_object_set_new(twin, "object", json_sprintf("%s.zst", json_text(twin, "name", "")));
    json_object_set_new(twin, "crc", json_integer(crc));
    json_array_append_new(lines, twin);
}

START_TEST(the_same_segment_in_two_formats)
{
    add_recompressed(1);
    expect(VERDICT_PASS, "all 5 files since");
}
END_TEST

START_TEST(different_segments_in_two_formats)
{
    add_recompressed(2);
    expect(VERDICT_FAIL, "was archived more than once");
}
END_TEST

START_TEST(what_is_encrypted_cannot_be_judged)
{
    for (size_t i = 0; i < json_array_size(lines); i++)
        make_foreign(i);
    expect(VERDICT_INCONCLUSIVE, "no file in the archive is readable: it is no lz4 file");
}
END_TEST

START_TEST(a_segment_that_is_there_twice)
{
    json_array_append(lines, line_of(1));
    expect(VERDICT_FAIL, "was archived more than once");
}
END_TEST

START_TEST(a_segment_of_another_server)
{
    json_object_set_new(line_of(1), "system", json_string("42"));
    expect(VERDICT_FAIL, "another database system, 42");
}
END_TEST

START_TEST(a_segment_that_does_not_go_on)
{
    json_object_set_new(line_of(1), "carried", json_integer(100));
    expect(VERDICT_FAIL, "of 100 bytes, but the previous segment needs 8");
}
END_TEST

/* Whole, and at its place: only the server itself knows better. */
static void with_sum(json_int_t sum)
{
    const char *name = json_text(line_of(1), "name", "");

    json_object_set_new(line_of(1), "crc", json_integer(7));
    json_object_set_new(run_find(run, "archive"), "server", json_pack("{s:I}", name, sum));
}

START_TEST(a_segment_that_the_server_did_not_write)
{
    with_sum(8);
    expect(VERDICT_FAIL, "differs from the primary's copy");
}
END_TEST

START_TEST(a_segment_that_the_server_has_as_well)
{
    with_sum(7);
    expect(VERDICT_PASS, "all 5 files since");
}
END_TEST

START_TEST(a_timeline_that_never_was)
{
    json_t *line = json_deep_copy(line_of(4));

    json_object_set_new(line, "name", json_string("0000000B.history"));
    json_array_append_new(lines, line);
    expect(VERDICT_FAIL, "0000000B.history belongs to a timeline that this cluster never had");
}
END_TEST

static void in_folder(size_t from, size_t to, const char *folder)
{
    for (size_t i = from; i < to; i++)
        json_object_set_new(line_of(i), "object",
                            json_sprintf("%s/%s", folder, json_text(line_of(i), "name", "")));
}

/* The same names, from before an upgrade. */
START_TEST(what_another_cluster_left_beside_it)
{
    json_t *line = json_deep_copy(line_of(4)), *old = json_deep_copy(line_of(4));

    json_object_set_new(line, "name", json_string("0000000B.history"));
    json_array_append_new(lines, line);
    json_array_append_new(lines, old);
    in_folder(0, 5, "15-1");
    in_folder(5, 7, "14-1");
    expect(VERDICT_PASS, "all 5 files since");
}
END_TEST

START_TEST(a_backup_that_failed_proves_nothing)
{
    run_event_in_time(run, 11950, "backup",
                      json_pack("{s:s, s:{s:s}}", "node", "n1", "error", "message", "no room"));
    expect(VERDICT_INCONCLUSIVE, "no room");
}
END_TEST

/* The expected position is only the beginning of the one in the file. */
START_TEST(a_history_with_a_longer_position)
{
    char fork[PG_LSN_TEXT_SIZE];

    pg_lsn_text(fork_lsn, fork);
    json_object_set_new(line_of(4), "history", json_sprintf("1\t%s0\tx\n", fork));
    expect(VERDICT_FAIL, "does not say that timeline 1 ended at");
}
END_TEST

START_TEST(a_damaged_line_proves_nothing)
{
    json_object_del(line_of(1), "carried");
    expect(VERDICT_INCONCLUSIVE, "ledger/archive.jsonl line 2: \"carried\" is missing");
}
END_TEST

START_TEST(a_listing_that_is_cut_off_is_no_gap)
{
    json_object_update_new(run_find(run, "archive"),
                           json_pack("{s:i, s:i}", "segments", 4, "histories", 1));
    json_array_remove(lines, 4);
    expect(VERDICT_INCONCLUSIVE, "it has 4 of 5 lines");
}
END_TEST

START_TEST(an_impossible_segment_size_proves_nothing)
{
    json_object_set_new(run_find(run, "archive"), "segment_bytes", json_integer(0));
    expect(VERDICT_INCONCLUSIVE, "no valid range of WAL segments");
}
END_TEST

TEST_MAIN("check archive", 20, setup, NULL, an_archive_without_a_hole, a_backlog_is_told,
          a_segment_that_is_missing, the_copy_of_the_wrong_timeline, a_history_that_is_missing,
          a_history_from_before_the_archive, a_history_that_says_something_else, damage_is_told,
          what_the_archiver_says_itself, an_older_hole_is_not_refuted,
          the_archiver_sees_nothing_wrong, a_segment_that_is_there_twice,
          a_segment_of_another_server, a_segment_that_does_not_go_on,
          a_segment_that_the_server_did_not_write, a_segment_that_the_server_has_as_well,
          a_timeline_that_never_was, what_another_cluster_left_beside_it,
          a_backup_that_failed_proves_nothing, one_object_of_another_kind_is_not_damage,
          an_unreadable_history_of_another_timeline, the_same_segment_in_two_formats,
          different_segments_in_two_formats, what_is_encrypted_cannot_be_judged,
          a_history_with_a_longer_position, a_damaged_line_proves_nothing,
          a_listing_that_is_cut_off_is_no_gap, an_impossible_segment_size_proves_nothing)
