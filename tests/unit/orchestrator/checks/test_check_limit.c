/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* A level that the engine saw hold agrees with the outages in the ledgers. */
#include <check.h>

#include "lib/base/owned.h"
#include "orchestrator/checks/limit.h"
#include "tests/support/runs/run_endpoint.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

/* The levels 100 and 200 begin at 5 s and 8 s. New connections fail in the given period. */
static const struct server_limit *limit_with(struct arena *arena, int64_t from_ms, int64_t until_ms)
{
    struct run_builder *run =
        run_standard(&(struct run_plan){.outage_ms = 1, .second_ms = 8000, .second_outage_ms = 1});

    json_object_set_new(json_array_get(json_object_get(run_scenario(run), "method"), 0), "ramp",
                        json_pack("{s:s, s:s, s:f, s:f, s:i, s:s, s:s}", "of", "clients", "to",
                                  "200", "last", 200.0, "by", 100.0, "p99", 250, "label",
                                  "sessions", "unit", ""));
    json_object_set_new(run_find(run, "fault.inject"), "step", json_string("kill"));
    json_object_set_new(run_find(run, "fault.injected"), "step", json_string("kill"));
    for (int i = 1; i <= 2; i++)
        run_event_in_time(run, 6000 + 1900 * i, "step.level",
                          json_pack("{s:s, s:f, s:s, s:s?, s:i, s:s}", "step", "kill", "level",
                                    100.0 * i, "outcome", "held", "cause",
                                    i == 2 ? "max_connections" : NULL, "recovery_ms", 0, "text",
                                    ""));
    run_fail(run,
             &(struct run_failure){.from_ms = from_ms, .until_ms = until_ms, .only_new = true});
    const struct server_limit *limit = run_result(arena, run)->figures.limit;
    run_free(run);
    return limit;
}

START_TEST(a_level_with_an_outage_of_new_connections_has_not_held)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct server_limit *first = limit_with(arena, 5500, 7500);

    ck_assert_str_eq(limit_held_text(arena, limit_with(arena, 0, 0)), "at least 200");
    ck_assert_str_eq(limit_held_text(arena, limit_with(arena, 8000, 9500)), "100");
    ck_assert_str_eq(limit_held_text(arena, first), "none");
    ck_assert_str_eq(first->cause, "an outage of 2.0 s");
    ck_assert(first->recovery_ms.known);
    ck_assert_int_gt(first->recovery_ms.value, 0);
    ck_assert(!limit_with(arena, 8000, RUN_END_MS + 1)->recovery_ms.known);
}
END_TEST

START_TEST(a_stall_of_under_a_second_sets_no_limit)
{
    OWNED_ARENA struct arena *arena = arena_new();

    ck_assert_str_eq(limit_held_text(arena, limit_with(arena, 5500, 6300)), "at least 200");
}
END_TEST

TEST_MAIN("check limit", 60, NULL, NULL, a_stall_of_under_a_second_sets_no_limit,
          a_level_with_an_outage_of_new_connections_has_not_held)
