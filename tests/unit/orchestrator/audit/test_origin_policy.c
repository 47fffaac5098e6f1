/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include "faults/allow_list.h"
#include "lib/base/owned.h"
#include "tests/support/suite.h"
#include "tests/unit/orchestrator/audit/healthy_cluster.h"
#include "topologies/file/topology_policy.h"

START_TEST(a_policy_need_not_allow_the_listing_of_wal)
{
    arena = arena_new();
    make_healthy();
    topology.archive.tool = "wal-g";
    topology.archive.program = "/wal-g";
    topology.database.data = "/data";
    OWNED_JSON json_t *list =
        json_deep_copy(topology_unlisted(arena, &topology, &nodes[CLIENT], NULL));

    ck_assert_ptr_nonnull(strstr(allow_list_lines(arena, list), "\"ls\""));
    json_array_remove(list, json_array_size(list) - 1);
    ck_assert_ptr_null(strstr(allow_list_lines(arena, list), "\"ls\""));
    ck_assert_uint_eq(json_array_size(topology_unlisted(arena, &topology, &nodes[CLIENT], list)),
                      0);
    arena_free(arena);
}
END_TEST

TEST_MAIN("origin_policy", 10, NULL, NULL, a_policy_need_not_allow_the_listing_of_wal)
