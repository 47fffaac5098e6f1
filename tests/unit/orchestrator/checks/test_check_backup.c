/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Which base backups there must have been when a run began; and how each archiver lists them. */
#include <check.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/suite.h"
#include "topologies/archive/archiver.h"

enum { NOW_S = 1800000000, HOUR_S = 3600 };

static struct run_builder *run;

static void setup(void)
{
    run = run_standard(&(struct run_plan){0});
}

static void listed(int oldest_h, int newest_h)
{
    run_event_in_time(run, 50, "backups",
                      json_pack("{s:s, s:i, s:[{s:s, s:i}, {s:s, s:i}]}", "node", "c1", "now_s",
                                NOW_S, "backups", "name", "a", "ended_s", NOW_S - newest_h * HOUR_S,
                                "name", "b", "ended_s", NOW_S - oldest_h * HOUR_S));
}

static json_t *complete(const char *name, int value)
{
    json_t *params = json_object();
    struct error err = {0};

    if (name != NULL)
        json_object_set_new(params, name, json_integer(value));
    ck_assert_msg(param_complete(check_find("backup")->params, params, &err) == STATUS_OK, "%s",
                  err.message);
    return params;
}

START_TEST(a_young_backup)
{
    listed(30, 3);
    expect_verdict(run, "backup", complete(NULL, 0), VERDICT_PASS,
                   "2 base backups, the newest 3h old");
}
END_TEST

START_TEST(a_backup_that_is_too_old)
{
    listed(60, 25);
    expect_verdict(run, "backup", complete(NULL, 0), VERDICT_FAIL, "old, limit");
}
END_TEST

START_TEST(a_young_backup_of_ordeal_does_not_count)
{
    run_event_in_time(run, 50, "backups",
                      json_pack("{s:s, s:i, s:[{s:s, s:i, s:b}, {s:s, s:i}]}", "node", "c1",
                                "now_s", NOW_S, "backups", "name", "a", "ended_s", NOW_S - HOUR_S,
                                "marked", true, "name", "b", "ended_s", NOW_S - 25 * HOUR_S));
    expect_verdict(run, "backup", complete(NULL, 0), VERDICT_FAIL, "old, limit");
}
END_TEST

START_TEST(fewer_than_are_kept)
{
    listed(30, 3);
    expect_verdict(run, "backup", complete("keep", 3), VERDICT_FAIL,
                   "only 2 base backups, 3 required");
}
END_TEST

START_TEST(none_at_all)
{
    run_event_in_time(run, 50, "backups",
                      json_pack("{s:s, s:i, s:[]}", "node", "c1", "now_s", NOW_S, "backups"));
    expect_verdict(run, "backup", complete(NULL, 0), VERDICT_FAIL, "no base backup existed");
}
END_TEST

START_TEST(a_list_that_nobody_got)
{
    run_event_in_time(run, 50, "backups",
                      json_pack("{s:s, s:{s:s}}", "node", "c1", "error", "message", "no store"));
    expect_verdict(run, "backup", complete(NULL, 0), VERDICT_INCONCLUSIVE, "no store");
}
END_TEST

static void expect_one(const char *tool, const char *text, const char *name)
{
    OWNED_JSON json_t *answer = json_loads(text, 0, NULL), *backups = json_array();

    ck_assert_ptr_nonnull(answer);
    archiver_find(tool)->read_list(answer, backups);
    ck_assert_uint_eq(json_array_size(backups), 1);
    ck_assert_str_eq(json_text(json_array_get(backups, 0), "name", ""), name);
    ck_assert_int_eq(json_number(json_array_get(backups, 0), "ended_s", 0), 1798000573);
}

/* As WAL-G 3.0.7 and pgBackRest 2.45 print them. */
START_TEST(lists_are_read)
{
    expect_one("wal-g",
               "[{\"backup_name\":\"base_000000010000000000000003\","
               "\"time\":\"2026-12-23T04:36:13.055306018Z\","
               "\"wal_file_name\":\"000000010000000000000003\",\"storage_name\":\"default\"}]",
               "base_000000010000000000000003");
    expect_one("wal-g", "[{\"backup_name\":\"b\",\"time\":\"2026-12-23T06:06:13.05+01:30\"}]", "b");
    expect_one("wal-g", "[{\"backup_name\":\"b\",\"time\":\"2026-12-22T23:36:13-05:00\"}]", "b");
    expect_one("pgbackrest",
               "[{\"name\":\"x\",\"backup\":[{\"label\":\"20261223-043610F\",\"error\":false,"
               "\"timestamp\":{\"start\":1798000570,\"stop\":1798000573}}]}]",
               "20261223-043610F");
}
END_TEST

START_TEST(backups_by_their_age)
{
    OWNED_JSON json_t *backups =
        json_pack("[{s:i}, {s:i}, {s:i}]", "ended_s", 7, "ended_s", 3, "ended_s", 7);

    ck_assert_ptr_eq(archiver_newest(backups, 1), json_array_get(backups, 2));
    ck_assert_ptr_eq(archiver_newest(backups, 2), json_array_get(backups, 0));
    ck_assert_ptr_eq(archiver_newest(backups, 3), json_array_get(backups, 1));
    ck_assert_ptr_null(archiver_newest(backups, 4));
}
END_TEST

TEST_MAIN("check backup", 20, setup, NULL, backups_by_their_age, a_young_backup,
          a_backup_that_is_too_old, a_young_backup_of_ordeal_does_not_count, fewer_than_are_kept,
          none_at_all, a_list_that_nobody_got, lists_are_read)
