/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What a restore from the archive alone must bring back: all that was acknowledged before its end.
 */
#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

enum { SEGMENT = 16 * 1024 * 1024, END_MS = 9000, LATER_MS = 9300 };

static struct run_builder *run;
static bool torn; /* half of one more transaction has come back */

static void setup(void)
{
    run = run_standard(&(struct run_plan){0});
    torn = false;
}

/* The archive ends at the position that the server had then. */
static void restored(int64_t end_ms)
{
    char lsn[PG_LSN_TEXT_SIZE];

    pg_lsn_text(run_lsn(end_ms), lsn);
    run_event_in_time(run, 11900, "restore",
                      json_pack("{s:s, s:s, s:i, s:[{s:i, s:s}], s:i, s:i, s:i, s:s}", "node", "c1",
                                "file", "present-restore.tokens", "timeline", 3, "history",
                                "timeline", 2, "lsn", lsn, "fetch_ms", 300, "recovery_ms", 1700,
                                "segment_bytes", SEGMENT, "archived_lsn", lsn));
}

/* As the final primary's set, with the workload's tokens up to that instant, but for one. */
static void write_set(int64_t until_ms, uint32_t without_client, uint64_t without)
{
    char from[192], to[192], line[256];
    uint64_t tokens = 0;

    snprintf(from, sizeof from, "%s/ledger/present-n2.tokens", run->folder);
    snprintf(to, sizeof to, "%s/ledger/present-restore.tokens", run->folder);
    OWNED_FILE FILE *source = fopen(from, "re"), *target = fopen(to, "we");
    ck_assert(source != NULL && target != NULL);
    ck_assert_ptr_nonnull(fgets(line, sizeof line, source));
    fputs(line, target);
    while (fgets(line, sizeof line, source) != NULL) {
        uint32_t client;
        uint64_t first, last;
        if (sscanf(line, "range %" SCNu32 " %" SCNu64 " %" SCNu64, &client, &first, &last) != 3 ||
            client > RUN_WORKLOAD)
            continue;
        uint64_t end = run_last_before(run, client, LEDGER_ACKED, until_ms);
        last = last < end ? last : end;
        if (first > last)
            continue;
        tokens += last - first + 1;
        if (client == without_client && first <= without && without <= last) {
            fprintf(target, "range %" PRIu32 " %" PRIu64 " %" PRIu64 "\n", client, first,
                    without - 1);
            first = without + 1;
            tokens--;
        }
        fprintf(target, "range %" PRIu32 " %" PRIu64 " %" PRIu64 "\n", client, first, last);
    }
    if (torn)
        fprintf(target, "odd %d 900000 rows=1 of=2 bad=0\n", RUN_WORKLOAD);
    fprintf(target, "end tokens=%" PRIu64 "\n", tokens + torn);
}

static void expect(int64_t until_ms, uint32_t client, uint64_t without, enum verdict verdict,
                   const char *part)
{
    run_write(run);
    write_set(until_ms, client, without);
    expect_verdict(run, "restore", json_object(), verdict, part);
}

START_TEST(all_up_to_the_end_came_back)
{
    restored(END_MS);
    expect(END_MS, 0, 0, VERDICT_PASS, "commits in 2.0 s; the last 1.0 s (");
}
END_TEST

START_TEST(wal_that_was_waited_for_counts_toward_the_rpo)
{
    char lsn[PG_LSN_TEXT_SIZE];

    restored(END_MS);
    pg_lsn_text(run_lsn(END_MS - 1000), lsn);
    json_object_update_new(run_find_where(run, "restore", "node", "c1"),
                           json_pack("{s:s, s:i}", "late_lsn", lsn, "late_ms", 60000));
    expect(END_MS, 0, 0, VERDICT_PASS, "60.0 s for the archiver's backlog; the last 2.0 s (");
}
END_TEST

/* One of the middle: nothing but the archive can have lost it. */
START_TEST(a_commit_that_does_not_come_back)
{
    uint64_t token = run_last_before(run, 2, LEDGER_ACKED, 8000);

    restored(END_MS);
    expect(END_MS, 2, token, VERDICT_FAIL, "lacks 1 acknowledged commit from before the end");
}
END_TEST

/* The recovery went further, and all that came later is missing. */
START_TEST(a_set_that_ends_before_the_archive)
{
    restored(LATER_MS);
    expect(END_MS, 0, 0, VERDICT_FAIL, "archive (first: client");
}
END_TEST

static void archived_until(int64_t at_ms)
{
    char lsn[PG_LSN_TEXT_SIZE];

    pg_lsn_text(run_lsn(at_ms), lsn);
    json_object_set_new(run_find_where(run, "restore", "node", "c1"), "archived_lsn",
                        json_string(lsn));
}

/* The failover is at 5 s. The old timeline's last segment reaches further than that. */
START_TEST(a_restore_that_follows_the_abandoned_timeline)
{
    restored(END_MS);
    archived_until(2000);
    expect(5500, 0, 0, VERDICT_PASS, "were not archived yet");
    /* commits are missing before the fork, or after some of the new timeline */
    for (int64_t until_ms = 4000; until_ms <= 8000; until_ms += 4000) {
        setup();
        restored(END_MS);
        archived_until(2000);
        expect(until_ms, 0, 0, VERDICT_FAIL, "from before the end of the archive");
    }
}
END_TEST

START_TEST(a_new_timeline_that_is_archived_must_be_followed)
{
    restored(END_MS);
    archived_until(8000);
    expect(5500, 0, 0, VERDICT_FAIL, "from before the end of the archive");
}
END_TEST

START_TEST(a_restore_that_compares_no_commit_is_no_pass)
{
    restored(0);
    json_object_set_new(run_find_where(run, "restore", "node", "c1"), "unchecked", json_array());
    expect(0, 0, 0, VERDICT_INCONCLUSIVE, "no commit could be compared");
}
END_TEST

START_TEST(a_switch_for_the_restore_does_not_change_the_rpo)
{
    static const char rpo[] = "; the last 10.0 s (0.0 MiB) were not archived";
    char lsn[PG_LSN_TEXT_SIZE];

    restored(0);
    expect(0, 0, 0, VERDICT_PASS, rpo);
    setup();
    restored(END_MS);
    archived_until(0);
    pg_lsn_text(run_lsn(0), lsn);
    json_object_update_new(run_find_where(run, "restore", "node", "c1"),
                           json_pack("{s:s, s:[]}", "late_lsn", lsn, "unchecked"));
    expect(END_MS, 0, 0, VERDICT_PASS, rpo);
}
END_TEST

START_TEST(no_segment_was_completed_during_the_run)
{
    restored(0);
    expect(0, 0, 0, VERDICT_PASS, "restored 0 of"); /* as recorded up to 1.2 */

    char lsn[PG_LSN_TEXT_SIZE]; /* one was, and it is still waiting */
    pg_lsn_text(run_lsn(0) + SEGMENT, lsn);
    setup();
    restored(0);
    json_object_set_new(run_find_where(run, "restore", "node", "c1"), "server_lsn",
                        json_string(lsn));
    expect(0, 0, 0, VERDICT_INCONCLUSIVE, "ends before the first commit");
}
END_TEST

static void expect_said(const char *words, enum verdict verdict)
{
    restored(LATER_MS);
    json_object_set_new(run_find_where(run, "restore", "node", "c1"), "archiver_error",
                        json_string(words));
    expect(END_MS, 0, 0, verdict, words);
}

START_TEST(the_archiver_is_quoted)
{
    expect_said("ERROR: Archive '000000020000000000000004' does not exist", VERDICT_FAIL);
}
END_TEST

START_TEST(the_restoring_node_is_not_the_cluster)
{
    expect_said("ERROR: rename: invalid cross-device link", VERDICT_INCONCLUSIVE);
}
END_TEST

START_TEST(a_restore_that_failed_is_a_failure)
{
    run_event_in_time(run, 11900, "restore",
                      json_pack("{s:s, s:{s:s, s:s}}", "node", "c1", "error", "code", "failed",
                                "message", "no backup"));
    expect(END_MS, 0, 0, VERDICT_FAIL, "no backup");
}
END_TEST

START_TEST(one_that_could_not_be_tried_shows_nothing)
{
    run_event_in_time(run, 11900, "restore",
                      json_pack("{s:s, s:{s:s, s:s}}", "node", "c1", "error", "code", "unreachable",
                                "message", "c1 does not answer"));
    expect(END_MS, 0, 0, VERDICT_INCONCLUSIVE, "c1 does not answer");
}
END_TEST

static void with_server_at(uint64_t bytes_later)
{
    char lsn[PG_LSN_TEXT_SIZE];

    restored(END_MS);
    pg_lsn_text(run_lsn(END_MS) + bytes_later, lsn);
    json_object_set_new(run_find(run, "restore"), "server_lsn", json_string(lsn));
}

static void with_all_archived(uint64_t bytes_later)
{
    with_server_at(bytes_later);
    json_t *event = run_find(run, "restore");
    json_object_set(event, "archived_lsn", json_object_get(event, "server_lsn"));
}

/* One segment is enough, which would otherwise pass for what is not archived yet. */
START_TEST(a_restore_that_opens_short)
{
    with_all_archived(SEGMENT);
    expect(END_MS, 0, 0, VERDICT_FAIL, "ended early without an error");
}
END_TEST

START_TEST(one_that_opens_before_the_run_began)
{
    with_all_archived(SEGMENT);
    json_object_del(run_find(run, "restore"), "file");
    expect(END_MS, 0, 0, VERDICT_FAIL, "ended early without an error");
}
END_TEST

START_TEST(a_last_record_may_go_on_behind_the_archive)
{
    with_all_archived(40);
    expect(END_MS, 0, 0, VERDICT_PASS, "; timed with fsync off and 32 MB of shared buffers");
}
END_TEST

START_TEST(one_that_ends_within_the_last_segment)
{
    with_all_archived(SEGMENT - 1);
    expect(END_MS, 0, 0, VERDICT_FAIL, "from before the end of the archive (first");
}
END_TEST

START_TEST(nobody_knows_how_far_the_archive_should_go)
{
    restored(END_MS);
    json_object_del(run_find(run, "restore"), "archived_lsn");
    expect(END_MS, 0, 0, VERDICT_INCONCLUSIVE, "did not report how far");
}
END_TEST

START_TEST(a_store_that_was_not_slow)
{
    restored(END_MS);
    json_object_set_new(run_find(run, "restore"), "slowed_bytes", json_integer(0));
    expect(END_MS, 0, 0, VERDICT_INCONCLUSIVE, "rate limit had no effect");
}
END_TEST

START_TEST(a_restore_that_takes_too_long)
{
    restored(END_MS);
    run_write(run);
    write_set(END_MS, 0, 0);
    expect_verdict(run, "restore", json_pack("{s:i}", "max", 1900), VERDICT_FAIL,
                   "took 2.0 s, limit 1.9 s");
}
END_TEST

/* Among the last ones it would pass for one that is not archived yet. */
START_TEST(half_a_transaction_that_comes_back)
{
    restored(END_MS);
    torn = true;
    expect(END_MS, 0, 0, VERDICT_FAIL, "restored 1 transaction with missing");
}
END_TEST

/* The server knows of its backlog. */
START_TEST(a_recovery_that_ends_segments_too_early)
{
    with_server_at(3 * SEGMENT);
    expect(END_MS, 0, 0, VERDICT_INCONCLUSIVE, "the archive is behind");
}
END_TEST

START_TEST(a_recovery_that_lacks_the_segment_under_way)
{
    with_server_at(SEGMENT - 1);
    expect(END_MS, 0, 0, VERDICT_PASS, "acknowledged commits in");
}
END_TEST

static void to_the_point_of(int64_t ms)
{
    char lsn[PG_LSN_TEXT_SIZE];

    pg_lsn_text(run_lsn(ms), lsn);
    json_object_set_new(run_find(run, "restore"), "target",
                        json_pack("{s:s, s:s}", "lsn", lsn, "at", lsn));
}

START_TEST(a_point_that_was_reached)
{
    restored(END_MS);
    to_the_point_of(END_MS - 100);
    expect(END_MS, 0, 0, VERDICT_PASS, "no later ones");
}
END_TEST

START_TEST(a_recovery_that_ends_before_its_point)
{
    restored(END_MS);
    to_the_point_of(LATER_MS);
    expect(END_MS, 0, 0, VERDICT_FAIL, "before the target");
}
END_TEST

/* It says that it ended earlier than it did. */
START_TEST(commits_from_behind_the_end)
{
    restored(END_MS);
    expect(LATER_MS, 0, 0, VERDICT_FAIL, "from after the reported end");
}
END_TEST

static void examined(json_t *list)
{
    restored(END_MS);
    json_object_set_new(run_find(run, "restore"), "examined", list);
}

START_TEST(a_restored_server_that_is_damaged)
{
    examined(json_pack("[{s:s, s:b, s:i, s:[]}, {s:s, s:b, s:i, s:[s]}]", "method", "amcheck", "ok",
                       1, "count", 7, "problems", "method", "checksums", "ok", 0, "count", 900,
                       "problems", "16384 block 3"));
    expect(END_MS, 0, 0, VERDICT_FAIL, "damaged: 16384 block 3");
}
END_TEST

START_TEST(an_examination_that_could_not_be_made_is_told)
{
    examined(json_pack("[{s:s, s:{s:s, s:s}}]", "method", "backup", "error", "code", "refused",
                       "message", "no room"));
    expect(END_MS, 0, 0, VERDICT_PASS, "acknowledged commits in");
}
END_TEST

START_TEST(an_archive_that_ends_before_the_run_shows_nothing)
{
    run_event_in_time(run, 11900, "restore", json_pack("{s:s}", "node", "c1"));
    expect(END_MS, 0, 0, VERDICT_INCONCLUSIVE, "ends before the run began");
}
END_TEST

START_TEST(without_a_restore_nothing_is_known)
{
    expect(END_MS, 0, 0, VERDICT_INCONCLUSIVE, "nothing was restored");
}
END_TEST

START_TEST(a_damaged_ledger_is_no_pass)
{
    restored(END_MS);
    run->ledgers[0].count /= 2;
    expect(END_MS, 0, 0, VERDICT_INCONCLUSIVE, "is cut off");
}
END_TEST

START_TEST(a_set_that_differs_from_its_event_is_no_loss)
{
    restored(LATER_MS);
    json_object_set_new(run_find(run, "restore"), "tokens", json_integer(3));
    expect(END_MS, 0, 0, VERDICT_INCONCLUSIVE, "but the journal says 3");
}
END_TEST

START_TEST(the_primary_was_not_read)
{
    restored(END_MS);
    run_drop(run, "present");
    expect(END_MS, 0, 0, VERDICT_INCONCLUSIVE, "final primary were not read");
}
END_TEST

START_TEST(an_unknown_segment_size_proves_nothing)
{
    restored(END_MS);
    json_object_set_new(run_find(run, "restore"), "segment_bytes", json_integer(0));
    expect(END_MS, 0, 0, VERDICT_INCONCLUSIVE, "segment size is unknown");
}
END_TEST

START_TEST(an_unread_primary_hides_no_damage)
{
    examined(json_pack("[{s:s, s:b, s:i, s:[s]}]", "method", "checksums", "ok", 0, "count", 900,
                       "problems", "16384 block 3"));
    run_drop(run, "present");
    expect(END_MS, 0, 0, VERDICT_FAIL, "16384 block 3");
}
END_TEST

START_TEST(a_missing_ledger_hides_no_failed_restore)
{
    OWNED_ARENA struct arena *arena = arena_new();

    run_event_in_time(run, 11900, "restore",
                      json_pack("{s:s, s:{s:s, s:s}}", "node", "c1", "error", "code", "failed",
                                "message", "no backup"));
    run->ledgers[0].missing = true;
    ck_assert_int_eq(result_check(run_result(arena, run), "restore")->result.verdict, VERDICT_FAIL);
    run_free(run);
}
END_TEST

TEST_MAIN("check restore", 20, setup, NULL, all_up_to_the_end_came_back,
          wal_that_was_waited_for_counts_toward_the_rpo, a_commit_that_does_not_come_back,
          a_restore_that_opens_short, one_that_ends_within_the_last_segment,
          one_that_opens_before_the_run_began, a_last_record_may_go_on_behind_the_archive,
          nobody_knows_how_far_the_archive_should_go, a_restore_that_follows_the_abandoned_timeline,
          a_new_timeline_that_is_archived_must_be_followed,
          a_restore_that_compares_no_commit_is_no_pass,
          a_switch_for_the_restore_does_not_change_the_rpo, no_segment_was_completed_during_the_run,
          the_archiver_is_quoted, the_restoring_node_is_not_the_cluster, a_store_that_was_not_slow,
          a_restore_that_takes_too_long, half_a_transaction_that_comes_back,
          a_set_that_ends_before_the_archive, a_restore_that_failed_is_a_failure,
          one_that_could_not_be_tried_shows_nothing, a_recovery_that_ends_segments_too_early,
          a_recovery_that_lacks_the_segment_under_way, a_point_that_was_reached,
          a_recovery_that_ends_before_its_point, commits_from_behind_the_end,
          a_restored_server_that_is_damaged, an_examination_that_could_not_be_made_is_told,
          an_archive_that_ends_before_the_run_shows_nothing, without_a_restore_nothing_is_known,
          a_damaged_ledger_is_no_pass, a_set_that_differs_from_its_event_is_no_loss,
          the_primary_was_not_read, an_unknown_segment_size_proves_nothing,
          an_unread_primary_hides_no_damage, a_missing_ledger_hides_no_failed_restore)
