/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What report.html says without its scripts, and the data that it gives them. */
#include <check.h>
#include <math.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/ledger/loss.h"
#include "orchestrator/analysis/outage/traffic.h"
#include "orchestrator/analysis/samples/node_series.h"
#include "orchestrator/analysis/samples/samples.h"
#include "orchestrator/reports/html/page.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

static struct arena *arena;
static struct run_builder *run;

static void setup(void)
{
    arena = arena_new();
    run = run_standard(&(struct run_plan){.outage_ms = 600});
}

static void teardown(void)
{
    arena_free(arena);
    run_free(run);
}

static const char *page_of(const struct result *result)
{
    return strstr(run_report(result, &report_html), "<body>");
}

static const json_t *data_of(const char *page)
{
    const char *start = strchr(strstr(page, "id=\"timeline-data\""), '{');

    return json_own(arena, json_loads(start, JSON_DISABLE_EOF_CHECK, NULL));
}

static const json_t *item_with(const json_t *list, const char *key, const char *value)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(json_text(json_array_get(list, i), key, ""), value) == 0)
            return json_array_get(list, i);
    ck_abort_msg("no item with %s %s", key, value);
}

/* The lowest (-1) or highest (1) value that a line draws. */
static double extreme(const json_t *data, const char *chart, const char *label, double sign)
{
    const json_t *charts = json_object_get(json_object_get(data, "charts"), "list");
    const json_t *line =
        item_with(json_object_get(item_with(charts, "title", chart), "lines"), "label", label);
    const json_t *list = json_object_get(line, sign > 0 ? "highs" : "lows");
    double most = -HUGE_VAL;

    list = list != NULL ? list : json_object_get(line, "values");
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_is_number(json_array_get(list, i)))
            most = fmax(most, sign * json_number_value(json_array_get(list, i)));
    return sign * most;
}

START_TEST(the_verdict_comes_first_and_checks_have_their_evidence)
{
    const char *page = page_of(run_result(arena, run));

    ck_assert_ptr_eq(
        strstr(page, "<body>\n<main>\n<header class=\"verdict pass\">\n<h1><strong>PASS"), page);
    expect_words(page, "<dt>Limit</dt><dd>0 transactions</dd>");
    expect_words(page, "Method: The ledgers of all clients are compared");
    expect_words(page, "<a href=\"./ledger/present-n2.tokens\">");
    expect_words(page, "<h2 id=\"failover\">");
    ck_assert(!has_words(page, "id=\"check-latency\"") && !has_words(page, "id=\"lost\""));
    for (const struct check *const *check = check_list(); *check != NULL; check++)
        ck_assert_msg((*check)->method != NULL, "%s has no method", (*check)->name);
}
END_TEST

static const json_t *chart_of(const json_t *data, const char *title)
{
    return item_with(json_object_get(json_object_get(data, "charts"), "list"), "title", title);
}

/* From 6 s on, the samples have another database, with a high count of logins. */
static void sample_stress(void)
{
    run_sample(run, "n2", "postgres", 0,
               "\"samples\":1,\"stream\":\"postgres\",\"node\":\"n2\",\"period_ms\":1000");
    run_sample(run, "n2", "kernel", 0,
               "\"samples\":1,\"stream\":\"kernel\",\"node\":\"n2\",\"period_ms\":1000");
    for (int s = 0; s < 10; s++) {
        run_sample(run, "n2", "kernel", 1000L * s,
                   arena_printf(arena, "\"cpu_busy\":97,\"psi\":{\"cpu\":[%d]}", 900000 * s));
        run_sample(run, "n2", "postgres", 1000L * s,
                   arena_printf(arena,
                                "\"took_us\":1,\"views\":{\"standbys\":null,\"server\":{"
                                "\"recovery\":false},\"databases\":{\"d%d\":{\"xact_commit\":1,"
                                "\"sessions\":%d}},\"activity\":["
                                "[\"client backend\",\"active\",\"LWLock\",9,\"MultiXactGen\"],"
                                "[\"client backend\",\"idle\",null,50,null],"
                                "[\"client backend\",\"active\",null,3,null],"
                                "[\"client backend\",\"active\",\"IO\",1,\"Event%d\"]]}",
                                s / 6, s / 6 * 5000 + 62 * s, s));
    }
}

START_TEST(a_stress_shows_logins_cpu_and_waits)
{
    sample_stress();
    const struct result *result = run_result(arena, run);
    const json_t *data = data_of(page_of(result));

    ck_assert_double_eq(extreme(data, "Logins", "n2", 1), 62);
    ck_assert_double_eq(extreme(data, "CPU busy", "n2", 1), 97);
    ck_assert_double_eq(extreme(data, "CPU pressure", "n2", 1), 90);
    ck_assert_double_eq(extreme(data, "Wait events", "LWLock:MultiXactGen", -1), 9);
    ck_assert_double_eq(extreme(data, "Wait events", "CPU", 1), 3);
    ck_assert_double_eq(extreme(data, "Wait events", "other", 1), 1);
    ck_assert(json_is_false(json_object_get(chart_of(data, "Logins"), "notable")));
    result->faults.items[0].fault = "postgres.connect-storm";
    result->faults.items[0].holds = true;
    data = data_of(page_of(result));
    ck_assert(json_is_true(json_object_get(chart_of(data, "Logins"), "notable")));
}
END_TEST

/* A client's last start was at 2 s, and at 5 s it drops those until 4 s. Probes do not count. */
START_TEST(dropped_starts_are_charted_when_they_were_due)
{
    struct ledger_record missed = {
        .kind = LEDGER_MISSED, .client = RUN_OLD_PROBE, .seq = 200, .done_ns = run_client_ns(5000)};

    run_record(run, 0, missed);
    /* nor does a start that was just due at the end */
    run_record(
        run, 0,
        (struct ledger_record){
            .kind = LEDGER_MISSED, .client = 2, .seq = 1, .done_ns = run_client_ns(RUN_END_MS)});
    ck_assert(!has_words(page_of(run_result(arena, run)), "late were dropped"));
    run_attempt(run, 1, LEDGER_ABORTED, 0, 1, 2000);
    missed.client = 1;
    run_record(run, 0, missed);
    const json_t *data = data_of(page_of(run_result(arena, run)));
    ck_assert_double_eq_tol(extreme(data, "Throughput", "dropped starts", 1), 100, 1);
    expect_words(json_text(chart_of(data, "Commit latency"), "note", ""), "1 s late were dropped");
}
END_TEST

START_TEST(a_refusal_has_no_checks_and_no_script)
{
    run_end_with(run, "refused", "no standby");
    const char *page = page_of(run_result(arena, run));

    expect_words(page, "<strong>REFUSED</strong>");
    expect_words(page, "no standby; nothing was changed");
    ck_assert(!has_words(page, "id=\"checks\"") && !has_words(page, "<script"));
}
END_TEST

START_TEST(the_oldest_lost_commits_are_listed)
{
    size_t lost = 0;

    for (uint32_t client = RUN_WORKLOAD; client >= 1; client--)
        for (uint64_t seq = 1; seq <= run_last(run, client, LEDGER_ACKED); seq++)
            if (run_outcome(run, client, seq)->class == LEDGER_ACKED && ++lost > 0)
                run_absent(run, NULL, client, seq);
    const struct result *result = run_result(arena, run);
    const struct loss *loss = result->figures.commits.loss;

    ck_assert_uint_gt(lost, 2 * (size_t) LOST_COMMITS_KEPT);
    ck_assert_int_eq(loss->oldest.items[0].acked_ns, loss->oldest_ack_ns);
    ck_assert_uint_eq(loss->oldest.items[LOST_COMMITS_KEPT - 1].seq,
                      LOST_COMMITS_KEPT / RUN_WORKLOAD);
    expect_words(page_of(result), " s<td>n1<td>1<td>3<td>1<td>0/");
    expect_words(page_of(result),
                 arena_printf(arena, "Only the oldest 1000 of %zu lost commits", lost));
}
END_TEST

/* One interval of 4 s holds the outage of 0.6 s, and one sample in forty is the spike. */
START_TEST(long_intervals_keep_a_spike_and_an_outage)
{
    run_hold(run, (struct run_held){.node = "n2", .to_ms = 2100, .connections = 5});
    run_hold(run,
             (struct run_held){.node = "n2", .from_ms = 2100, .to_ms = 2200, .connections = 900});
    run_hold(run,
             (struct run_held){.node = "n2", .from_ms = 2200, .to_ms = 8000, .connections = 5});
    struct result *result = run_result(arena, run);

    result->series = (struct time_grid){arena, run_client_ns(0), 4 * NS_PER_SECOND, 2, NULL};
    samples_load(result->analysis, result->series);
    traffic_series(result->analysis, &result->series);
    node_series(result->analysis, &result->series);
    const json_t *data = data_of(page_of(result));
    ck_assert_double_gt(time_grid_find(&result->series, "commits", NULL)->values[1], 300);
    ck_assert_double_eq(time_grid_find(&result->series, "connections", "n2")->values[0], 5);
    ck_assert_double_eq(extreme(data, "Connections", "n2", 1), 900);
    ck_assert_double_eq(extreme(data, "Throughput", "commits", -1), 0);
    ck_assert_double_eq_tol(json_number_value(json_object_get(
                                item_with(json_object_get(data, "spans"), "lane", "outage"), "to")),
                            5.6, 0.02);
}
END_TEST

/* One write between them makes two outages, and the figure at the top is that of the longer. */
START_TEST(only_outages_that_overlap_share_a_bar)
{
    struct result *result = run_result(arena, run);
    struct outage_span outages[] = {
        {.begin_ns = run_client_ns(1000), .end_ns = run_client_ns(2000)},
        {.begin_ns = run_client_ns(1500), .end_ns = run_client_ns(3000)},
        {.begin_ns = run_client_ns(3000), .end_ns = run_client_ns(3400)}};

    result->figures.availability.outages.items = outages;
    result->figures.availability.outages.count = 3;
    const json_t *bar =
        item_with(json_object_get(data_of(page_of(result)), "spans"), "lane", "outage");
    ck_assert_double_eq_tol(json_number_value(json_object_get(bar, "to")) -
                                json_number_value(json_object_get(bar, "from")),
                            2, 0.001);
}
END_TEST

START_TEST(many_series_are_merged_and_keep_their_extremes)
{
    struct result *result = run_result(arena, run);

    result->series = time_grid_over(arena, run_client_ns(0), run_client_ns(500000));
    for (int line = 0; line < 300; line++) {
        double *values =
            time_grid_add(&result->series, arena_printf(arena, "load.%d", line), "c1", "1/s");

        for (size_t i = 0; i < result->series.count; i++)
            values[i] = i == 777 ? 99999 : i == 1999 ? 1 : 20000 + (double) (i % 97);
    }
    const char *page = page_of(result);
    const json_t *data = data_of(page);
    ck_assert_double_gt(json_number_value(json_object_get(json_object_get(data, "charts"), "step")),
                        0.25);
    ck_assert_double_eq(extreme(data, "User loads", "7", 1), 99999);
    ck_assert_double_eq(extreme(data, "User loads", "7", -1), 1);
    ck_assert_uint_lt(strlen(page), 2000000);
}
END_TEST

START_TEST(a_descriptor_gives_the_plots)
{
    json_t *event = run_find(run, "fault.injected");

    json_object_set_new(event, "fault", json_string("postgres.connections"));
    json_object_set_new(json_object_get(event, "effect"), "numbers",
                        json_pack("{s:[{s:i, s:i}, {s:i, s:i}]}", "steps", "connections", 0,
                                  "group_bytes", 1 << 20, "connections", 50, "group_bytes",
                                  101 << 20));
    const struct result *result = run_result(arena, run);

    ck_assert_uint_eq(result->plots.count, 1);
    ck_assert_double_eq(result->plots.items[0].items[0].points.items[1].x, 50);
    ck_assert_double_eq(result->plots.items[0].items[0].points.items[1].y, 101);
    expect_words(page_of(result), "<b>Memory against connections</b>");
}
END_TEST

START_TEST(text_stays_text)
{
    OWNED_BUFFER struct buffer out = BUFFER(1024);
    OWNED_JSON json_t *json = json_pack("[s]", "</script><!--");

    page_printf(&out, "<i>%s %d%% %.1f</i>", "<b a='\"'>&\xFF\x01\u00fc", 5, 0.75);
    page_json(&out, "data", json);
    page_link(&out, "javascript:a#\"", "<");
    ck_assert_str_eq(
        buffer_text(&out),
        "<i>&lt;b a=&#39;&quot;&#39;&gt;&amp;??\u00fc 5% 0.8</i>"
        "<script type=\"application/json\" id=\"data\">[\"\\u003c/script>\\u003c!--\"]</script>\n"
        "<a href=\"./javascript%3Aa%23%22\">&lt;</a>");
}
END_TEST

TEST_MAIN("report.html", 60, setup, teardown,
          the_verdict_comes_first_and_checks_have_their_evidence,
          a_refusal_has_no_checks_and_no_script, only_outages_that_overlap_share_a_bar,
          the_oldest_lost_commits_are_listed, long_intervals_keep_a_spike_and_an_outage,
          many_series_are_merged_and_keep_their_extremes, a_descriptor_gives_the_plots,
          text_stays_text, a_stress_shows_logins_cpu_and_waits,
          dropped_starts_are_charted_when_they_were_due)
