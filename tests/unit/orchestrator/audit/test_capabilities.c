/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Rules apply by what an HA manager can do; an API port or a DCS does not make it Patroni. */
#include "lib/base/owned.h"
#include "orchestrator/audit/audit.h"
#include "tests/support/suite.h"

static bool applies(const struct ha_driver *driver, const char *id)
{
    static const struct topology_node nodes[] = {{.name = "n1", .roles = ROLE_DATABASE},
                                                 {.name = "n2", .roles = ROLE_DATABASE}};
    const struct topology topology = {.node_count = 2, .nodes = nodes};
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha ha = {.driver = driver, .topology = &topology};

    return audit_rule_find(id)->applies(facts_new(arena, &ha));
}

START_TEST(another_manager_with_a_dcs_gets_only_the_rules_about_a_dcs)
{
    const struct ha_driver other = {
        .name = "other", .process = "other", .api_port = 8008, .uses_dcs = true};

    ck_assert(applies(ha_find("patroni"), "rewind-login") && !applies(&other, "rewind-login"));
    ck_assert(applies(ha_find("patroni"), "no-watchdog") && !applies(&other, "no-watchdog"));
    ck_assert(applies(&other, "dcs-members"));
}
END_TEST

TEST_MAIN("audit by capability", 10, NULL, NULL,
          another_manager_with_a_dcs_gets_only_the_rules_about_a_dcs)
