/* SPDX-License-Identifier: MIT */
#include "tests/support/runs/calibration.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"

static const struct calibration *the_rows; /* Check hands a test nothing but an index */

static int64_t column_of(const struct result *result, const char *name)
{
    return json_number(
        json_object_get(result_check(result, "durability")->result.details, "ledger"), name, -1);
}

/* "fail durability, lost 20" */
static const char *finding(char text[96], const char *verdict, const struct calibration *row,
                           int64_t count)
{
    int used = snprintf(text, 96, "%s, %s", row->check == NULL ? "run" : row->check, verdict);

    if (row->column != NULL)
        snprintf(text + used, 96 - (size_t) used, ", %s %lld", row->column, (long long) count);
    return text;
}

static void print_row(const struct calibration *row, const char *verdict, int64_t count)
{
    const char *expected =
        row->check == NULL ? run_verdict_name(row->verdict) : verdict_name(row->finding);
    char texts[2][96];

    fprintf(stderr, "table: %-56s %-44s %s\n", row->planted,
            finding(texts[0], expected, row, row->count), finding(texts[1], verdict, row, count));
}

static void judge_row(const struct calibration *row, const struct result *result)
{
    const struct result_check *check = row->check == NULL ? NULL : result_check(result, row->check);
    const char *text = check == NULL ? reasons_text(&result->reasons) : check->result.text;
    const char *verdict =
        check == NULL ? run_verdict_name(result->verdict) : verdict_name(check->result.verdict);
    int64_t count = row->column == NULL ? 0 : column_of(result, row->column);

    print_row(row, verdict, count);
    ck_assert_msg(result->verdict == row->verdict, "%s: the run is %s (%s): %s", row->planted,
                  run_verdict_name(result->verdict), reasons_text(&result->reasons), text);
    if (check != NULL)
        ck_assert_msg(check->result.verdict == row->finding, "%s: %s", row->planted, text);
    ck_assert_msg(strstr(text, row->words) != NULL, "%s: no \"%s\" in: %s", row->planted,
                  row->words, text);
    if (check != NULL && row->certain_ms != 0)
        ck_assert_double_eq_tol((double) check->result.failed_ns,
                                (double) run_client_ns(row->certain_ms), 2e8);
    ck_assert_msg(count == row->count, "%s: %s is %lld: %s", row->planted, row->column,
                  (long long) count, text);
}

START_TEST(planted)
{
    const struct calibration *row = &the_rows[_i];
    struct run_builder *run = run_standard(&row->plan);
    OWNED_ARENA struct arena *arena = arena_new();

    if (row->plant != NULL)
        row->plant(run);
    judge_row(row, run_result(arena, run));
    run_free(run);
}
END_TEST

int calibrate(const char *name, const struct calibration *rows, size_t count)
{
    Suite *suite = suite_create(name);
    TCase *cases = tcase_create("planted");

    the_rows = rows;
    fprintf(stderr, "table: %-56s %-44s %s\n", "PLANTED", "EXPECTED", "FOUND AS");
    tcase_set_timeout(cases, 60);
    tcase_add_loop_test(cases, planted, 0, (int) count);
    suite_add_tcase(suite, cases);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
