/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The index of a file of samples, cursors over it, and what the reports show of it. */
#include <check.h>
#include <math.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/schema/schema_text.h"
#include "orchestrator/analysis/samples/node_series.h"
#include "orchestrator/analysis/samples/samples.h"
#include "orchestrator/analysis/samples/sync_set.h"
#include "tests/support/runs/run_builder.h"
#include "tests/support/suite.h"

static struct arena *arena;
static struct run_builder *run;
static struct record *record;
static struct analysis *analysis;
static struct record_stream *stream; /* the kernel samples of n2 */
static char path[128];
static FILE *file;

/* Closes the previous file. */
static void open_file(const char *node, const char *name)
{
    if (file != NULL)
        fclose(file);
    snprintf(path, sizeof path, "%s/samples/%s-%s.ndjson", run->folder, node, name);
    file = fopen(path, "we");
    ck_assert_ptr_nonnull(file);
}

static void setup(void)
{
    struct error err = {0};
    char folder[96];

    arena = arena_new();
    run = run_standard(&(struct run_plan){0});
    run_write(run);
    ck_assert_msg(record_load(arena, run->folder, &record, &err) == STATUS_OK, "%s", err.message);
    snprintf(folder, sizeof folder, "%s/samples", run->folder);
    ck_assert_int_eq(mkdir(folder, 0755), 0);
    open_file("n2", "kernel");
}

static void teardown(void)
{
    record_close(record);
    arena_free(arena);
    run_free(run);
}

/* --- writing a file; instants are ms since the run began, on the clock of n2 -------------------
 */

static long long at(int64_t ms)
{
    return (long long) run_node_ns("n2", ms);
}

static void put_start(int64_t ms)
{
    fprintf(file,
            "{\"t\":%lld,\"samples\":1,\"stream\":\"kernel\",\"node\":\"n2\",\"period_ms\":100}\n",
            at(ms));
}

static void put_samples(int64_t from_ms, int64_t to_ms)
{
    for (int64_t ms = from_ms; ms <= to_ms; ms += 100)
        fprintf(file, "{\"t\":%lld,\"mem\":{\"available\":%lld}}\n", at(ms), (long long) ms);
}

static void put_gap(int64_t from_ms, int64_t to_ms, const char *why)
{
    fprintf(file, "{\"t\":%lld,\"gap\":{\"from\":%lld,\"to\":%lld,\"why\":\"%s\"}}\n", at(to_ms),
            at(from_ms), at(to_ms), why);
}

static void put_line(int64_t ms, const char *members)
{
    fprintf(file, "{\"t\":%lld,%s}\n", at(ms), members);
}

static void begin_views(void)
{
    open_file("n2", "postgres");
    put_line(0, "\"samples\":1,\"stream\":\"postgres\",\"node\":\"n2\",\"period_ms\":1000");
}

static void load(void)
{
    fclose(file);
    file = NULL;
    analysis = analysis_new(record, arena);
    stream = samples_stream(analysis, "n2", "kernel");
}

static struct sample_cursor everything(void)
{
    return samples_in(stream, (struct sample_range){.from_ns = INT64_MIN, .to_ns = INT64_MAX});
}

/* --- the index -------------------------------------------------------------------------------- */

START_TEST(no_gap)
{
    put_start(0);
    put_samples(0, 10000);
    put_line(10050, "\"end\":1");
    load();
    ck_assert_uint_eq(stream->count, 101);
    ck_assert_str_eq(samples_summary(analysis), "1 file, 0 gaps");
}
END_TEST

START_TEST(a_marked_gap)
{
    put_start(0);
    put_samples(0, 6000);
    put_gap(6000, 6900, "late");
    put_samples(6900, 10000);
    load();
    ck_assert_str_eq(samples_summary(analysis),
                     "1 file, 1 gap, the longest 0.900 s on n2 (kernel: late)");
}
END_TEST

/* A sampler that forgot its mark, or lines that were removed. */
START_TEST(an_unmarked_gap)
{
    put_start(0);
    put_samples(0, 4000);
    put_samples(4300, 4900); /* two periods late is no gap */
    put_samples(7000, 8000);
    put_samples(9000, 10000);
    load();
    ck_assert_str_eq(samples_summary(analysis),
                     "1 file, 2 gaps, the longest 2.100 s on n2 (kernel: unmarked)");
}
END_TEST

START_TEST(a_restart)
{
    put_start(0);
    put_samples(0, 5000);
    put_start(6500);
    put_gap(5000, 6500, "restart");
    put_samples(6500, 10000);
    fputs("{\"t\":12", file); /* cut off */
    load();
    ck_assert_str_eq(samples_summary(analysis),
                     "1 file, 1 gap, the longest 1.500 s on n2 (kernel: restart)");
}
END_TEST

/* Within ten seconds a tenth of one was taken by us, and half as much by PostgreSQL for us. */
START_TEST(what_sampling_cost)
{
    put_start(0);
    put_samples(0, 10000);
    fprintf(file,
            "{\"t\":%lld,\"end\":1,\"since\":%lld,\"cpu_us\":100000,\"server_cpu_us\":50000}\n",
            at(10000), at(0));
    load();
    ck_assert_str_eq(samples_summary(analysis),
                     "1 file, 0 gaps; sampling took 1.5 % of a core on n2");
}
END_TEST

/* --- cursors ---------------------------------------------------------------------------------- */

/* The times of the samples, in ms. */
static const char *selected(int64_t from_ms, int64_t to_ms, size_t most)
{
    struct sample_cursor cursor = samples_in(
        stream, (struct sample_range){run_client_ns(from_ms), run_client_ns(to_ms), most});
    const char *text = "";

    while (samples_next(&cursor)) {
        int64_t ms = cursor.kernel->mem->available.value;
        ck_assert_int_eq(cursor.ns, run_client_ns(ms));
        text = arena_printf(arena, "%s%lld ", text, (long long) ms);
    }
    ck_assert_ptr_null(cursor.problem);
    return text;
}

START_TEST(ranges)
{
    put_start(0);
    put_samples(0, 6000);
    put_gap(6000, 6900, "late");
    put_samples(6900, 10000);
    load();
    ck_assert_str_eq(selected(5900, 7000, 0), "5900 6000 6900 7000 ");
    ck_assert_uint_eq(stream->kept, 4); /* nothing else was parsed */
    ck_assert_str_eq(selected(5900, 7000, 4), "5900 6000 6900 7000 ");
    ck_assert_uint_eq(stream->kept, 4); /* and nothing twice */
    ck_assert_str_eq(selected(100, 3000, 4), "100 800 1600 2400 3000 ");
    ck_assert_str_eq(selected(6100, 6800, 0), "");
}
END_TEST

START_TEST(more_samples_than_are_kept)
{
    int64_t ms = 0;

    put_start(0);
    put_samples(0, 2000000);
    load();
    for (struct sample_cursor cursor = everything(); samples_next(&cursor); ms += 100)
        if (cursor.kernel->mem->available.value != ms)
            break;
    ck_assert_int_eq(ms, 2000100);
    ck_assert_uint_lt(stream->kept, stream->count);
}
END_TEST

START_TEST(other_members_are_skipped_and_absent_ones_are_unknown)
{
    put_start(0);
    put_line(0, "\"new\":[[1,\"a]\\\"}\"],{\"mem\":[]}], \"mem\" : {\"avail\":1, \"swap_free\": 7},"
                "\"psi\":{\"cpu\":[1],\"io\":[5,4,3,2,1,0,1,2,3,4,5,6]},\"vm\":null");
    load();
    struct sample_cursor cursor = everything();
    ck_assert(samples_next(&cursor));
    ck_assert_int_eq(cursor.kernel->mem->swap_free.value, 7);
    ck_assert_int_eq(cursor.kernel->psi->io->some_us, 5);
    ck_assert(!cursor.kernel->mem->available.known && !sample_node_swap(cursor.kernel).known);
    ck_assert(cursor.kernel->psi->memory == NULL && cursor.kernel->vm == NULL);
}
END_TEST

static void expect_problem(const char *problem, bool damaged)
{
    load();
    struct sample_cursor cursor = everything();
    while (samples_next(&cursor))
        continue;
    ck_assert_pstr_eq(cursor.problem, problem);
    ck_assert_int_eq(cursor.damaged, damaged);
}

START_TEST(a_damaged_line_is_named)
{
    static const char *const rows[][2] = {
        {"rubbish", "not a sample"},
        {"", "not a sample"},
        {"{\"t\":5,\"mem\":{\"avai", "not a sample"},
        {"{\"t\":\"5\",\"mem\":{}}", "invalid timestamp"},
        {"{\"t\":5,\"mem\":{}", "invalid JSON"},
        {"{\"t\":5,\"p\":\"a}", "invalid JSON"},
        {"{\"t\":5,\"p\":1}{\"t\":6}", "invalid JSON"},
        {"{\"t\":5,\"mem\":{\"available\":1x}}", "invalid JSON"},
        {"{\"t\":5,\"mem\":{\"available\":}}", "invalid JSON"},
        {"{\"t\":5,\"mem\":{\"available\":01}}", "invalid JSON"},
        {"{\"t\":5,\"mem\":{\"available\":9223372036854775808}}", "invalid JSON"},
        {"{\"t\":5,\"mem\":{\"available\":1,\"available\":2}}", "invalid JSON"},
        {"{\"t\":5,\"mem\":{\"available\":\"1\"}}", "\"mem.available\" is not an integer"},
        {"{\"t\":5,\"mem\":{\"total\":281474976710656}}", "\"mem.total\" is out of range"},
        {"{\"t\":5,\"mem\":{\"free\"1,\"total\":2}}", "invalid JSON"},
        {"{\"t\":5,\"startup\":\"\xff\"}", "invalid JSON"},
        {"{\"t\":5,\"mem\":[1]}", "\"mem\" is not an object"},
        {"{\"t\":5,\"psi\":{\"io\":[]}}", "\"psi.io.0\" is missing"},
        {"{\"t\":5,\"gap\":{\"from\":1,\"why\":\"late\"}}", "\"gap.to\" is missing"},
        {"{\"t\":5,\"samples\":2}", "unsupported version 2"},
        {"{\"t\":5,\"samples\":1,\"stream\":\"kernel\",\"node\":\"n3\",\"period_ms\":1}",
         "the header does not match the file name"}};

    for (size_t i = 0; i < countof(rows); i++) {
        open_file("n2", "kernel");
        put_start(0);
        put_samples(0, 0);
        fprintf(file, "%s\n", rows[i][0]);
        put_samples(100, 200);
        expect_problem(arena_printf(arena, "samples/n2-kernel.ndjson line 3: %s", rows[i][1]),
                       true);
    }
}
END_TEST

START_TEST(a_damaged_item_of_a_list_is_named)
{
    static const char *const rows[][2] = {
        {"{\"a\":[1,2],\"b\":[3]}", "\"volumes[1].1\" is missing"},
        {"{\"a\":[1,2],\"b\":null}", "\"volumes[1]\" is not an object"},
        {"{\"a\":[1,\"2\"]}", "\"volumes[0].1\" is not an integer"},
        {"{\"\\x\":[1,2]}", "invalid JSON"},
        {"{\"a\":[1,2] \"b\":[3,4]}", "invalid JSON"},
        {"5", "\"volumes\" is not an array"},
        {"{\"a,}\\\"]\":[1,2]}", NULL},
        {"{}", NULL}};

    for (size_t i = 0; i < countof(rows); i++) {
        const char *text = arena_printf(arena, "{\"volumes\":%s}", rows[i][0]);
        struct volumes_sample sample = {0};

        ck_assert_pstr_eq(schema_read_text(volumes_sample_schema(), text, arena, &sample),
                          rows[i][1]);
    }
}
END_TEST

/* Across the scanner's blocks, and beyond its buffer on the stack. */
START_TEST(members_of_any_length_are_skipped)
{
    for (int length = 1; length < 10000; length += length < 70 ? 1 : 3000) {
        const char *text =
            arena_printf(arena, "{\"%0*d\":1,\"x\":1%0*d, \"y\":\"%*s\\\",\",\"t\":7}", length, 0,
                         length, 0, length, "");
        struct kernel_sample sample = {0};

        ck_assert_pstr_eq(schema_read_text(kernel_sample_schema(), text, arena, &sample), NULL);
        ck_assert_int_eq(sample.t, 7);
    }
}
END_TEST

START_TEST(samples_without_a_head_are_no_evidence)
{
    put_samples(0, 1000);
    expect_problem("samples/n2-kernel.ndjson line 1: the file has no header", true);
    ck_assert_str_eq(samples_summary(analysis), "1 file (1 unreadable), 0 gaps");
}
END_TEST

START_TEST(an_empty_file_is_no_evidence)
{
    expect_problem("samples/n2-kernel.ndjson is empty", false);
}
END_TEST

START_TEST(no_file_is_no_evidence)
{
    unlink(path);
    expect_problem("no samples were recorded", false);
    ck_assert_ptr_null(samples_summary(analysis));
}
END_TEST

#define NO_STANDBY_NAMES                                                                           \
    "\"took_us\":1,\"views\":{\"server\":{\"recovery\":false,\"sync_set\":\"\"},\"standbys\":"     \
    "null}"

START_TEST(an_empty_setting_does_not_last_beyond_a_damaged_line)
{
    for (int damaged = 0; damaged < 2; damaged++) {
        begin_views();
        put_line(1000, NO_STANDBY_NAMES);
        put_line(2000, damaged ? "\"views\":1" : NO_STANDBY_NAMES);
        put_line(2100, "\"end\":1");
        load();
        ck_assert_int_eq(sync_set_was_sampled(sync_set_of(analysis), "n2"), !damaged);
        ck_assert_int_eq(sync_set_was_empty(sync_set_of(analysis), "n2", run_client_ns(5000)),
                         !damaged);
    }
}
END_TEST

START_TEST(only_a_named_check_reads_every_sample)
{
    size_t counts[2] = {0};

    begin_views();
    for (int64_t ms = 0; ms <= 2000000; ms += 1000)
        put_line(ms, NO_STANDBY_NAMES);
    json_object_set_new(json_object_get(run_scenario(run), "checks"), "slru", json_object());
    run_write(run);
    record_close(record);
    ck_assert_int_eq(record_load(arena, run->folder, &record, NULL), STATUS_OK);
    load();
    for (size_t i = 0; i < 2; i++) {
        struct sample_cursor cursor =
            samples_of_views(analysis, i == 0 ? "vacuum" : "slru", "n2", INT64_MIN, INT64_MAX);
        while (samples_next(&cursor))
            counts[i]++;
    }
    ck_assert_uint_eq(counts[0], 501);
    ck_assert_uint_eq(counts[1], 2001);
}
END_TEST

/* --- charts ----------------------------------------------------------------------------------- */

/* Each series of the first two seconds in a line: intervals of 250 ms. */
static const char *charts(void)
{
    struct time_grid grid = time_grid_over(arena, run_client_ns(0), run_client_ns(2000));
    const char *text = "";

    load();
    node_series(analysis, &grid);
    for (const struct time_series *series = grid.first; series != NULL; series = series->next) {
        text = arena_printf(arena, "%s%s %s %s:", text, series->node, series->name, series->unit);
        for (size_t i = 0; i < grid.count; i++)
            text = isnan(series->values[i]) ? arena_printf(arena, "%s -", text)
                                            : arena_printf(arena, "%s %g", text, series->values[i]);
        text = arena_printf(arena, "%s\n", text);
    }
    return text;
}

/* No samples from 0.7 to 1.5 s; the I/O counter starts again at 1.8 s. */
START_TEST(charts_of_the_kernel)
{
    put_start(0);
    for (int ms = 0; ms < 2000; ms += ms == 700 ? 800 : 100)
        put_line(ms,
                 arena_printf(arena,
                              "\"mem\":{\"available\":%d,\"swap_total\":4096,\"swap_free\":1024},"
                              "\"psi\":{\"memory\":[%d,0],\"io\":[%d,0]},"
                              "\"cgroup\":{\"current\":2097152},\"pg\":{%s\"backend\":[7,0,0]}",
                              ms * 1024, ms * 120, ms % 1800 * 500,
                              ms < 1000 ? "\"postmaster\":[1,0,0]," : ""));
    ck_assert_str_eq(charts(), "n2 memory_available MiB: 200 400 700 - - - 1700 1900\n"
                               "n2 swap_used MiB: 3 3 3 - - - 3 3\n"
                               "n2 postgres_memory MiB: 2 2 2 - - - 2 2\n"
                               "n2 memory_pressure %: - 12 12 - - - - 12\n"
                               "n2 io_pressure %: - 50 50 - - - - -\n"
                               "n2 connections connections: 7 7 7 - - - - -\n");
}
END_TEST

START_TEST(charts_read_the_kernel_once)
{
    put_start(0);
    put_samples(0, 1900);
    ck_assert_ptr_nonnull(strstr(charts(), "memory_available"));
    ck_assert_uint_eq(stream->passing, 20);
    ck_assert_uint_eq(stream->kept, 0); /* no cursor has read a line */
}
END_TEST

START_TEST(a_damaged_sample_ends_the_charts_and_a_damaged_file_has_none)
{
    for (int whole_file = 0; whole_file < 2; whole_file++) {
        open_file("n2", "kernel");
        put_start(0);
        put_samples(0, 0);
        put_line(100, whole_file ? "\"gap\":1" : "\"mem\":1");
        put_samples(200, 1900);
        ck_assert_str_eq(charts(), whole_file ? "" : "n2 memory_available MiB: 0 - - - - - - -\n");
    }
}
END_TEST

/* A sample lasts until the next one is overdue. */
START_TEST(charts_of_the_views)
{
    begin_views();
    put_line(0,
             "\"took_us\":1,\"views\":{\"server\":{\"recovery\":false,\"lsn\":\"0/500000\"},"
             "\"standbys\":[{\"name\":\"n3\",\"replay_lsn\":\"0/100000\"},"
             "{\"name\":\"n1\",\"replay_lsn\":null},{\"name\":\"backup\",\"replay_lsn\":\"0/1\"}],"
             "\"archiver\":{\"waiting\":3},"
             "\"horizon\":{\"next\":5,\"autovacuum\":\"on\",\"multixacts\":9,\"holders\":null}}");
    ck_assert_str_eq(charts(), "n2 multixact_age MultiXacts: 9 9 9 9 9 9 - -\n"
                               "n2 archive_backlog segments: 3 3 3 3 3 3 - -\n"
                               "n3 replication_lag MiB: 4 4 4 4 4 4 - -\n");
}
END_TEST

START_TEST(charts_of_the_drives)
{
    open_file("n2", "nvme");
    put_line(0, "\"samples\":1,\"stream\":\"nvme\",\"node\":\"n2\",\"period_ms\":1000");
    put_line(0, "\"drives\":[{\"name\":\"nvme0n1\",\"temperature_k\":310,\"available_spare\":90,"
                "\"media_errors\":2},{\"name\":\"nvme1n1\",\"errno\":5},{\"name\":\"nvme2n1\","
                "\"temperature_k\":343,\"available_spare\":100,\"media_errors\":5}]");
    put_line(1500, "\"drives\":[{\"name\":\"nvme0n1\",\"available_spare\":89,\"media_errors\":8,"
                   "\"percentage_used\":105}]");
    ck_assert_str_eq(charts(), "n2 nvme_temperature °C: 70 70 70 70 70 70 - -\n"
                               "n2 nvme_media_errors errors: 7 7 7 7 7 7 8 8\n"
                               "n2 nvme_spare %: 90 90 90 90 90 90 89 89\n"
                               "n2 nvme_wear %: - - - - - - 105 105\n");
}
END_TEST

START_TEST(a_file_that_ends_early_is_cut_off)
{
    put_start(0);
    put_samples(0, 1000);
    put_start(10050); /* a full file still had room for these two lines */
    put_line(10050, "\"end\":1");
    load();
    ck_assert_str_eq(samples_summary(analysis), "1 file (1 cut off), 0 gaps");
}
END_TEST

START_TEST(a_thinned_file_is_named_and_read_evenly)
{
    put_start(0);
    put_samples(0, 1000);
    put_gap(1000, 5000, "thinned");
    put_samples(5000, 5000);
    put_gap(5000, 9000, "thinned");
    put_samples(9000, 10000);
    load();
    ck_assert_ptr_nonnull(strstr(samples_summary(analysis), "(1 thinned)"));
    ck_assert_ptr_nonnull(strstr(selected(0, 10000, 4), " 5000 "));
}
END_TEST

TEST_MAIN("samples of a run", 20, setup, teardown, a_file_that_ends_early_is_cut_off,
          a_thinned_file_is_named_and_read_evenly, no_gap, a_marked_gap, an_unmarked_gap, a_restart,
          what_sampling_cost, ranges, more_samples_than_are_kept,
          other_members_are_skipped_and_absent_ones_are_unknown, a_damaged_line_is_named,
          a_damaged_item_of_a_list_is_named, samples_without_a_head_are_no_evidence,
          an_empty_file_is_no_evidence, no_file_is_no_evidence,
          an_empty_setting_does_not_last_beyond_a_damaged_line,
          only_a_named_check_reads_every_sample, charts_of_the_kernel, charts_of_the_views,
          charts_of_the_drives, charts_read_the_kernel_once, members_of_any_length_are_skipped,
          a_damaged_sample_ends_the_charts_and_a_damaged_file_has_none)
