/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What faults measured, as the reports show it from their descriptors. */
#include <check.h>
#include <string.h>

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

/* The last fault of the run becomes another one, with these parameters and numbers. */
static void measured(json_t *event, const char *fault, const char *params, const char *numbers)
{
    json_object_set_new(event, "fault", json_string(fault));
    json_object_set_new(event, "params", json_loads(params, 0, NULL));
    json_object_set_new(json_object_get(event, "effect"), "numbers", json_loads(numbers, 0, NULL));
}

static const char *report(const struct report_format *format)
{
    return run_report(run_result(arena, run), format);
}

/* "label (unit) cells" */
static const char *row(const struct fault_metric *metrics, const char *key, const char *cells)
{
    while (metrics->key != NULL && strcmp(metrics->key, key) != 0)
        metrics++;
    ck_assert_ptr_nonnull(metrics->key);
    if (metrics->unit[0] == '\0')
        return arena_printf(arena, " %s %s ", metrics->label, cells);
    return arena_printf(arena, " %s (%s) %s ", metrics->label, metrics->unit, cells);
}

START_TEST(a_ramp_has_a_column_for_each_stage)
{
    const struct fault_metrics *metrics = fault_find("postgres.connections")->metrics;

    measured(run_find(run, "fault.injected"), "postgres.connections", "{}",
             "{\"crashed\": true, \"errors\": {\"57P02\": 60}, \"mib_per_connection\":"
             " {\"available\": 2.4666, \"group\": -1.0}, \"steps\": [{\"phase\": \"before\","
             " \"available_bytes\": 2147483648, \"page_table_bytes\": -1, \"p50_us\": 0},"
             " {\"phase\": \"step\", \"available_bytes\": 1992294400,"
             " \"page_table_bytes\": 31457280, \"p50_us\": 310}]}");
    const char *text = report(&report_full);

    expect_words(text, "phase before step");
    expect_words(text, row(metrics->columns, "available_bytes", "2048 1900"));
    expect_words(text, row(metrics->columns, "page_table_bytes", "- 30.0"));
    expect_words(text, row(metrics->columns, "p50_us", "- 0.31"));
    expect_words(text, row(metrics->totals, "mib_per_connection.available", "2.47"));
    expect_words(text, row(metrics->totals, "crashed", "1"));
    ck_assert(!has_words(text, row(metrics->totals, "mib_per_connection.group", "")));
    expect_words(text, "step kill: 57P02, 60 times");
}
END_TEST

START_TEST(two_steps_are_compared)
{
    const struct fault_metrics *metrics = fault_find("postgres.connect-storm")->metrics;

    run_free(run);
    run = run_standard(&(struct run_plan){.outage_ms = 900, .second_ms = 8000});
    measured(run_find_where(run, "fault.injected", "step", "kill"), "postgres.connect-storm",
             "{\"kind\": \"reconnect\", \"clients\": 60}", "{\"connections_per_second\": 200}");
    measured(run_find_where(run, "fault.injected", "step", "again"), "postgres.connect-storm",
             "{\"kind\": \"reconnect\", \"clients\": 30}", "{\"connections_per_second\": 300}");
    expect_words(report(&report_full), "postgres.connect-storm kill again 2nd/1st");
    expect_words(report(&report_full), "clients 60 30");
    expect_words(report(&report_full),
                 row(metrics->totals, "connections_per_second", "200.0 300.0 1.50"));
    expect_words(report(&report_summary), "Step again: Served 300 logins/s.");
}
END_TEST

TEST_MAIN("metric tables", 60, setup, teardown, a_ramp_has_a_column_for_each_stage,
          two_steps_are_compared)
