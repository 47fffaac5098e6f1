/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* What counts although no check of the scenario says so, and what makes a pass weaker. */
#include <check.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/reports/report.h"
#include "tests/support/runs/run_builder.h"
#include "tests/support/suite.h"

/* In the summary and in result.json; NULL: neither has any. */
static void expect(struct run_builder *run, enum run_verdict verdict, const char *weakness)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer text = BUFFER(65536);
    struct report *report = NULL;
    struct error err = {0};

    run_write(run);
    ck_assert_msg(report_new(arena, run->folder, &report, &err) == STATUS_OK, "%s", err.message);
    ck_assert_int_eq(report->verdict, verdict);
    OWNED_JSON json_t *result = report_json(report);
    const json_t *list = json_object_get(result, "weaknesses");
    report_text(report, false, &text);
    const char *shown = strstr(buffer_text(&text), "\nweaker, since\n");
    ck_assert_uint_eq(json_array_size(list), weakness == NULL ? 0 : 1);
    ck_assert_int_eq(shown != NULL, weakness != NULL);
    if (weakness != NULL) {
        ck_assert_str_eq(json_string_value(json_array_get(list, 0)), weakness);
        ck_assert_ptr_nonnull(strstr(shown, weakness));
    }
    report_free(report);
    run_free(run);
}

static struct run_builder *standard(void)
{
    return run_standard(&(struct run_plan){0});
}

START_TEST(none)
{
    expect(standard(), RUN_PASS, NULL);
}
END_TEST

START_TEST(a_warning_of_the_preflight)
{
    struct run_builder *run = standard();

    for (int i = 0; i < 2; i++) /* told once, however often it was found */
        run_event_in_time(run, 100, "preflight",
                          json_pack("{s:s, s:s, s:s, s:s}", "level", "warn", "finding", "setting",
                                    "node", "n2", "text", "full_page_writes is off"));
    expect(run, RUN_PASS, "n2: full_page_writes is off");
}
END_TEST

START_TEST(a_primary_that_nobody_fenced)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "ha.fence"), "fenced", json_false());
    json_object_set_new(run_find(run, "ha.fence"), "text", json_string("fence: none"));
    expect(run, RUN_PASS, "n1 was not fenced when it was deposed: fence: none");
}
END_TEST

START_TEST(fenced_at_the_second_try)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "ha.fence"), "fenced", json_false());
    run_event_in_time(run, 7000, "ha.fence", json_pack("{s:s, s:b}", "node", "n1", "fenced", 1));
    expect(run, RUN_PASS, NULL);
}
END_TEST

START_TEST(a_promotion_that_might_lose_commits)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "ha.promote"), "allow_loss", json_true());
    expect(run, RUN_PASS,
           "n2 was promoted although acknowledged commits might be lost (promote: allow-loss)");
}
END_TEST

/* What the scenario calls healthy is asked for by that, whatever else it names. */
START_TEST(a_declared_steady_state_counts)
{
    struct run_builder *run =
        run_standard(&(struct run_plan){.checks = json_pack("{s:{}}", "durability")});

    json_object_set_new(run_scenario(run), "steady-state", json_pack("[{s:s}]", "probe", "x"));
    json_object_set_new(run_find_where(run, "steady-state", "when", "after"), "ok", json_false());
    expect(run, RUN_FAIL, NULL);
}
END_TEST

TEST_MAIN("weaknesses", 30, NULL, NULL, none, a_warning_of_the_preflight,
          a_primary_that_nobody_fenced, fenced_at_the_second_try,
          a_promotion_that_might_lose_commits, a_declared_steady_state_counts)
