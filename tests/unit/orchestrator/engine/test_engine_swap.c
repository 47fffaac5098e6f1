/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Which parameters a ramp of memory gets, by the age of the agents and the swap of the host. */
#include "tests/support/sim/sim_run.h"

static void prepare(void)
{
    sim_prepare(
        "", "method:\n"
            "  - { fault: memory.pressure, target: { role: primary }, for: 30s,\n"
            "      with: { swapped: 25%, ramp: 8s }, without-swap: { until: oom, ramp: 8s } }\n");
}

static void make_an_agent_old(void)
{
    SIM_RULE(.method = "fault.supported", .node = "n2", .status = STATUS_INVALID,
             .error = "unknown parameter swapped");
}

static void expect_set_point(const char *name)
{
    ASSERT_PASSES();
    const json_t *request = json_object_get(sim_sent("fault.inject", "{}"), "params");
    const json_t *params = json_object_get(request, "params");

    ck_assert_ptr_nonnull(json_object_get(params, name));
    ck_assert_uint_eq(json_object_size(params), 2);
}

START_TEST(current_agents_get_swapped)
{
    prepare();
    expect_set_point("swapped");
    ck_assert(!sim_says("ordeal deploy"));
}
END_TEST

START_TEST(an_old_agent_means_swap_in)
{
    prepare();
    make_an_agent_old();
    expect_set_point("swap-in");
    ASSERT_SAYS("ordeal deploy");
}
END_TEST

START_TEST(without_swap_applies_to_agents_of_any_age)
{
    for (int old = 0; old < 2; old++) {
        prepare();
        if (old)
            make_an_agent_old();
        SIM_RULE(.method = "fault.forecast", .reply = "{'lacks_swap':true}");
        expect_set_point("until");
        ck_assert(!sim_says("ordeal deploy"));
    }
}
END_TEST

START_TEST(an_old_agent_ramps_connections_to_a_crash)
{
    sim_prepare("", "method: [{ fault: postgres.connections, target: client, for: 60s,\n"
                    "  with: { connections: 9, fill: 200%, reach: exhaustion } }]\n");
    SIM_RULE(.method = "fault.supported", .params = "{'params':{'reach':'exhaustion'}}",
             .status = STATUS_INVALID);
    ASSERT_RUN(EXIT_PASS, "uses `reach: crash`, because an agent is too old");
    ASSERT_EVENTS(1, "fault.inject", "{'params':{'reach':'crash'}}");
}
END_TEST

TEST_MAIN("swap", 60, NULL, sim_remove, current_agents_get_swapped, an_old_agent_means_swap_in,
          without_swap_applies_to_agents_of_any_age, an_old_agent_ramps_connections_to_a_crash)
