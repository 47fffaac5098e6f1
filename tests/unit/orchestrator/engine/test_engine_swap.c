/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Which parameters a ramp of memory gets, by the swap of the host. */
#include "tests/support/sim/sim_run.h"

static void prepare(void)
{
    sim_prepare(
        "", "method:\n"
            "  - { fault: memory.pressure, target: { role: primary }, for: 30s,\n"
            "      with: { swapped: 25%, ramp: 8s }, without-swap: { until: oom, ramp: 8s } }\n");
}

static void expect_set_point(const char *name)
{
    ASSERT_PASSES();
    const json_t *request = json_object_get(sim_sent("fault.inject", "{}"), "params");
    const json_t *params = json_object_get(request, "params");

    ck_assert_ptr_nonnull(json_object_get(params, name));
    ck_assert_uint_eq(json_object_size(params), 2);
}

START_TEST(a_host_with_swap_gets_swapped)
{
    prepare();
    expect_set_point("swapped");
}
END_TEST

START_TEST(a_host_without_swap_gets_the_other_parameters)
{
    prepare();
    SIM_RULE(.method = "fault.forecast", .reply = "{'lacks_swap':true}");
    expect_set_point("until");
}
END_TEST

START_TEST(systemd_oomd_is_a_warning_before_the_fault)
{
    prepare();
    SIM_RULE(.method = "fault.forecast", .node = "n2", .reply = "{'risks_oomd':true}");
    ASSERT_RUN(EXIT_PASS, "on n2, systemd-oomd may kill");
}
END_TEST

TEST_MAIN("swap", 60, NULL, sim_remove, a_host_with_swap_gets_swapped,
          a_host_without_swap_gets_the_other_parameters, systemd_oomd_is_a_warning_before_the_fault)
