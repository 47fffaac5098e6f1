/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Which layouts and sizes keep a member from being rebuilt, and which only cause a warning. */
#include <string.h>

#include "orchestrator/audit/rebuild.h"
#include "tests/support/suite.h"
#include "tests/unit/orchestrator/audit/healthy_cluster.h"

static void setup(void)
{
    arena = arena_new();
    make_healthy();
}

static void teardown(void)
{
    arena_free(arena);
}

static struct rebuild_obstacle obstacle_of(const char *fault, int64_t recovery_ms)
{
    struct step step = {.name = "it",
                        .kind = STEP_FAULT,
                        .fault = fault_find(fault),
                        .end = &end_conditions[END_AT_TIME]};
    const struct scenario scenario = {.step_count = 1, .steps = &step, .recovery_ms = recovery_ms};

    ck_assert_ptr_nonnull(step.fault);
    return rebuild_obstacle(facts, &scenario);
}

START_TEST(a_copy_must_fit_into_the_recovery)
{
    answer(PRIMARY, FACT_SERVER, "{'data_bytes': 377487360000}");
    ck_assert_ptr_null(obstacle_of("process.freeze", 60000).text);
    ck_assert_str_eq(obstacle_of("node.erase", 60000).id, "rebuild-time");
    use_driver("manual");
    ck_assert_ptr_nonnull(strstr(obstacle_of("process.freeze", 3599999).text, "takes 1h"));
    ck_assert_ptr_null(obstacle_of("process.freeze", 3600000).text);
    topology.ha.rebuild_ms = 600000;
    ck_assert_int_eq(limits_of(&topology, NULL).recovery_ms, 660000);
    ck_assert_ptr_null(obstacle_of("process.freeze", 660000).text);
    ck_assert_str_eq(obstacle_of("process.freeze", 120000).id, "rebuild-time");
}
END_TEST

START_TEST(a_manager_cannot_rebuild_into_a_tablespace_that_is_left)
{
    ck_assert_ptr_null(obstacle_of("node.erase", 60000).text);
    answer(STANDBY, FACT_SERVER, "{'layout': {'outside': ['the tablespace in /fast']}}");
    ck_assert_str_eq(obstacle_of("node.erase", 60000).node, "n2");
    ck_assert_ptr_nonnull(strstr(obstacle_of("node.erase", 60000).text, "tablespace in /fast"));
    ck_assert_ptr_null(obstacle_of("process.freeze", 60000).text);
    use_driver("manual");
    ck_assert_ptr_null(obstacle_of("node.erase", 60000).text);
    use_driver("patroni");
    answer(STANDBY, FACT_SERVER, "{'layout': {'outside': [], 'obstacles': ['/a is a link']}}");
    ck_assert_str_eq(obstacle_of("node.erase", 60000).id, "not-copyable");
}
END_TEST

START_TEST(a_disk_fault_needs_a_layout_that_the_manager_can_rebuild)
{
    struct step step = {.name = "it",
                        .kind = STEP_FAULT,
                        .fault = fault_find("disk.shutdown"),
                        .end = &end_conditions[END_AT_TIME]};
    const struct scenario scenario = {.step_count = 1, .steps = &step, .recovery_ms = 60000};

    ck_assert_uint_eq(rebuild_warnings(facts, &scenario).count, 0);
    answer(PRIMARY, FACT_SERVER,
           "{'data_bytes': 377487360000, 'layout': {'links': ['/d/pg_wal']}}");
    ck_assert_ptr_null(rebuild_obstacle(facts, &scenario).text);
    const struct rebuild_warnings warnings = rebuild_warnings(facts, &scenario);
    ck_assert_uint_eq(warnings.count, 2);
    ck_assert_str_eq(warnings.items[0].id, "rebuild-time");
    ck_assert_ptr_nonnull(strstr(warnings.items[1].text, "/d/pg_wal is a symbolic link"));
    answer(STANDBY, FACT_SERVER, "{'layout': {'obstacles': ['/a is a link']}}");
    ck_assert_str_eq(rebuild_obstacle(facts, &scenario).id, "not-copyable");
    step.fault = fault_find("node.power-loss");
    ck_assert_ptr_null(rebuild_obstacle(facts, &scenario).text);
    ck_assert_uint_eq(rebuild_warnings(facts, &scenario).count, 0);
}
END_TEST

TEST_MAIN("rebuild", 20, setup, teardown, a_copy_must_fit_into_the_recovery,
          a_manager_cannot_rebuild_into_a_tablespace_that_is_left,
          a_disk_fault_needs_a_layout_that_the_manager_can_rebuild)
