/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The check archiver, on the samples of a simulated archiver that uploads in batches. */
#include <check.h>
#include <stdcountof.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/data/json.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/suite.h"

enum { END_MS = 70000, SEGMENT = 16 << 20 };

struct archiver {
    int parallel, batch_ms; /* it stores so many segments in that time */
    int backlog;            /* at the start */
    int load_mib;           /* a second */
    bool switched;          /* its segments are nearly empty */
};

static struct run_builder *run;

static void write_sample(const struct archiver *archiver, int at_ms, int64_t written,
                         int64_t archived, int archived_ms)
{
    char text[400];

    snprintf(text, sizeof text,
             "\"took_us\":0,\"views\":{\"server\":{\"recovery\":false,\"lsn\":\"0/%llX\"},"
             "\"standbys\":null,\"wal\":{\"wal_bytes\":%lld},\"archiver\":{\"waiting\":%lld,"
             "\"archived_count\":%lld,\"archived_ms_ago\":%d}}",
             (long long) written, (long long) (archiver->switched ? written / 100 : written),
             (long long) (written / SEGMENT - archived), (long long) archived, at_ms - archived_ms);
    run_sample(run, "n1", "postgres", at_ms, text);
}

static void simulate(struct archiver archiver)
{
    int64_t archived = 0, batch = 0;
    int done_ms = 0, archived_ms = 0;

    run = run_standard(&(struct run_plan){.no_fault = true});
    run_serve(run, &(struct run_service){.until_ms = END_MS + 100, .kept_percent = 1});
    run_views(run, &(struct run_views){.node = "n1"});
    write_sample(&archiver, RUN_END_MS + 500, 0, 0, 0);
    for (int ms = RUN_END_MS + 1000; ms <= END_MS; ms += 50) {
        int64_t written = (int64_t) archiver.backlog * SEGMENT +
                          ((int64_t) archiver.load_mib << 20) * (ms - RUN_END_MS - 1000) / 1000;

        if (batch > 0 && ms >= done_ms) {
            archived += batch;
            archived_ms = ms;
            batch = 0;
        }
        if (batch == 0) {
            batch = MIN(archiver.parallel, written / SEGMENT - archived);
            done_ms = ms + archiver.batch_ms;
        }
        if (ms % 1000 == 0)
            write_sample(&archiver, ms, written, archived, archived_ms);
    }
    json_t *promise =
        json_object_get(json_object_get(run_find(run, "run.start"), "topology"), "promise");
    if (archiver.load_mib > 0)
        json_object_set_new(promise, "load",
                            json_pack("{s:i, s:b, s:[]}", "wal_bytes_per_second",
                                      archiver.load_mib << 20, "running", false, "programs"));
    run_event_in_time(run, 1000, "archiver.setup", json_pack("{s:i}", "segment_bytes", SEGMENT));
    run_event_in_time(
        run, 1000, "load.rate",
        json_pack("{s:f, s:n, s:s}", "wal_bytes_per_second", 1.0, "problem", "text", ""));
    run_event_in_time(run, 9000, "archiver.tried",
                      json_pack("{s:s, s:b}", "node", "n1", "failed", false));
    json_object_set_new(json_object_get(run_scenario(run), "checks"), "archiver", json_object());
}

static void expect(bool required, enum verdict verdict, const char *part)
{
    expect_verdict(run, "archiver", json_pack("{s:b}", "rate", required), verdict, part);
}

START_TEST(an_archiver_that_is_slower_than_the_load_fails)
{
    simulate((struct archiver){.parallel = 1, .batch_ms = 5000, .backlog = 20, .load_mib = 4});
    expect(true, VERDICT_FAIL,
           "stores 3.2 MiB/s (11 segments in 55.0 s), and the stated load writes 4.0");
}
END_TEST

START_TEST(a_small_backlog_that_grows_fails_too)
{
    simulate((struct archiver){.parallel = 1, .batch_ms = 8000, .backlog = 5, .load_mib = 4});
    expect(false, VERDICT_FAIL, "stores 2.0 MiB/s");
}
END_TEST

START_TEST(within_the_uncertainty_nothing_fails)
{
    simulate((struct archiver){.parallel = 1, .batch_ms = 4200, .backlog = 20, .load_mib = 4});
    expect(true, VERDICT_INCONCLUSIVE, "too close to decide");
}
END_TEST

START_TEST(without_a_load_the_rate_is_only_reported)
{
    simulate((struct archiver){.parallel = 1, .batch_ms = 5000, .backlog = 8});
    expect(false, VERDICT_PASS, "stores 3.2 MiB/s");
}
END_TEST

START_TEST(an_incomplete_batch_does_not_lower_the_rate)
{
    simulate((struct archiver){.parallel = 16, .batch_ms = 8000, .backlog = 20});
    expect(false, VERDICT_PASS, "stores 32.0 MiB/s");
}
END_TEST

START_TEST(one_batch_gives_only_a_lower_bound)
{
    simulate((struct archiver){.parallel = 16, .batch_ms = 40000, .backlog = 5, .load_mib = 4});
    expect(false, VERDICT_PASS, "stores at least 2.0 MiB/s");
}
END_TEST

START_TEST(switched_segments_give_no_rate)
{
    simulate((struct archiver){.parallel = 1, .batch_ms = 500, .backlog = 20, .switched = true});
    expect(true, VERDICT_INCONCLUSIVE, "not seen to store a backlog of full segments");
}
END_TEST

START_TEST(no_archiver_that_keeps_up_fails)
{
    static const int parallels[] = {1, 2, 4, 16, 32}, backlogs[] = {4, 9, 20};

    for (size_t p = 0; p < countof(parallels); p++)
        for (size_t b = 0; b < countof(backlogs); b++) {
            int batch_ms = MIN(3900 * parallels[p], 30000);

            simulate((struct archiver){parallels[p], batch_ms, backlogs[b], 4, false});
            expect(false, VERDICT_PASS, "");
        }
}
END_TEST

START_TEST(a_blocked_archiver_is_named_with_its_error)
{
    simulate((struct archiver){.parallel = 1, .batch_ms = 500});
    run_event_in_time(
        run, 9500, "archiver.blocked",
        json_pack("{s:s, s:s, s:s}", "node", "n1", "segment", "0A", "text", "differs"));
    expect(false, VERDICT_FAIL, "is blocked by 0A, and later segments wait: differs");
}
END_TEST

TEST_MAIN("check archiver", 30, NULL, NULL, an_archiver_that_is_slower_than_the_load_fails,
          a_small_backlog_that_grows_fails_too, within_the_uncertainty_nothing_fails,
          without_a_load_the_rate_is_only_reported, an_incomplete_batch_does_not_lower_the_rate,
          one_batch_gives_only_a_lower_bound, switched_segments_give_no_rate,
          no_archiver_that_keeps_up_fails, a_blocked_archiver_is_named_with_its_error)
