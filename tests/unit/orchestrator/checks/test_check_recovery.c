/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <check.h>
#include <stdcountof.h>

#include "lib/data/json.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/suite.h"

static void expect(struct run_builder *run, int max_ms, enum verdict verdict, const char *part)
{
    expect_verdict(run, "recovery", json_pack("{s:i}", "max", max_ms), verdict, part);
}

static struct run_builder *standard(void)
{
    return run_standard(&(struct run_plan){0});
}

/* It takes 3.2 s in a built run. */
START_TEST(in_time)
{
    expect(standard(), 3200, VERDICT_PASS, "3.200 s");
}
END_TEST

START_TEST(too_late)
{
    struct run_builder *polled_before = standard(), *polled_after = standard();

    json_object_set_new(run_find(polled_before, "recovered"), "resolution_ms", json_integer(200));
    expect(polled_before, 3000, VERDICT_INCONCLUSIVE, "between 3.000 s and 3.200 s");
    json_object_set_new(run_find(polled_after, "recovered"), "resolution_ms", json_integer(200));
    expect(polled_after, 2999, VERDICT_FAIL, "over the limit");
}
END_TEST

#define SERVER "\"pg\":{\"postmaster\":[1]},"
#define PRIMARY "\"pg\":{\"postmaster\":[1],\"walwriter\":[1]},\"startup\":\"other\""

static const struct {
    const char *first, *then, *text;
} slow_members[] = {{SERVER "\"startup\":\"syncing\"", SERVER "\"startup\":\"redo\"",
                     "n3 needed 2 s of crash recovery, 0 s of rewind or copy and 1 s of replay"},
                    {"\"startup\":\"redo\"", "\"startup\":\"down\"",
                     "n3 needed 2 s of crash recovery, 1 s of rewind or copy and 0 s of replay"},
                    {SERVER "\"startup\":\"restoring\"", SERVER "\"startup\":\"waiting\"",
                     "and 2 s of replay, governed by restore_command"}};

START_TEST(the_time_of_the_slowest_member_is_split)
{
    for (size_t i = 0; i < countof(slow_members); i++) {
        struct run_builder *run = standard();

        run_memory(run, &(struct run_memory){.node = "n2", .end_ms = 4900});
        run_memory(run, &(struct run_memory){.node = "n3", .end_ms = 4900});
        for (int ms = 0; ms < 3200; ms += 100) {
            run_sample(run, "n2", "kernel", 7800 + ms, PRIMARY);
            run_sample(run, "n3", "kernel", 7800 + ms,
                       ms < 2000 ? slow_members[i].first : slow_members[i].then);
        }
        expect(run, 1000, VERDICT_FAIL, slow_members[i].text);
    }
}
END_TEST

START_TEST(a_member_does_not_come_back)
{
    struct run_builder *run = standard();

    run_event(run, 11850, "recovery.timeout",
              json_pack("{s:[{s:s}, {s:s, s:s}]}", "missing", "node", "n1", "node", "n3", "text",
                        "does not stream"));
    expect(run, 60000, VERDICT_FAIL, "n1, n3 (does not stream)");
}
END_TEST

START_TEST(whose_work_it_was)
{
    struct run_builder *run = standard();

    run_event(run, 11850, "recovery.timeout",
              json_pack("{s:[{s:s}], s:s}", "missing", "node", "n1", "whose",
                        "what manages this cluster"));
    expect(run, 60000, VERDICT_FAIL, "n1; responsible for the repair: what manages this cluster");
}
END_TEST

START_TEST(a_unit_that_ordeal_had_to_start)
{
    struct run_builder *run = standard();

    run_event(run, 11850, "unit.started",
              json_pack("{s:s, s:s, s:s}", "node", "n1", "unit", "patroni.service", "text",
                        "set Restart=on-failure"));
    expect(run, 60000, VERDICT_FAIL, "set Restart=on-failure");
}
END_TEST

START_TEST(not_recorded)
{
    struct run_builder *run = standard();

    run_drop(run, "recovered");
    expect(run, 60000, VERDICT_INCONCLUSIVE, "was not recorded");
}
END_TEST

START_TEST(time_not_recorded)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "recovered"), "ms", json_integer(-1));
    expect(run, 60000, VERDICT_INCONCLUSIVE, "is negative");
}
END_TEST

TEST_MAIN("check recovery", 30, NULL, NULL, in_time, too_late, a_member_does_not_come_back,
          whose_work_it_was, a_unit_that_ordeal_had_to_start, not_recorded, time_not_recorded,
          the_time_of_the_slowest_member_is_split)
