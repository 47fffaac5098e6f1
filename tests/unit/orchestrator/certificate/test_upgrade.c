/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Which finished runs of an earlier release a resumed certification keeps. */
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/certificate/upgrade.h"
#include "tests/support/suite.h"

static json_t *scenario_with(const char *name, int value)
{
    return json_pack("{s:[{s:s, s:{s:i}}]}", "method", "fault", "postgres.multixact", "with", name,
                     value);
}

START_TEST(a_new_parameter_with_its_default_is_no_change)
{
    OWNED_JSON json_t *recorded = scenario_with("parents", 2);
    OWNED_JSON json_t *by_default = scenario_with("interval", 0);
    OWNED_JSON json_t *changed = scenario_with("interval", 10);

    ck_assert(upgrade_same_scenario(recorded, by_default));
    ck_assert(!upgrade_same_scenario(recorded, changed));
}
END_TEST

TEST_MAIN("upgrade", 10, NULL, NULL, a_new_parameter_with_its_default_is_no_change)
