/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Which data `recover` calls the last copy, and what --start-from may replace without consent. */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "tests/support/suite.h"
#include "topologies/ha/manual/runbook.h"
#include "topologies/ha/manual/runbook_restore.h"

enum { REFUSED = -1 };

/*
 * A letter for each member. K: kept in place. C: stopped, with a copy. P: primary. Q: primary with
 * a copy. S: streaming. D: stopped, with data of its own. F: a stopped standby of that primary. U:
 * an unconfirmed restore. E: erased.
 */
static struct ha_state state_of(struct arena *arena, const char *letters)
{
    static const struct topology_node nodes[] = {{.name = "n1"}, {.name = "n2"}, {.name = "n3"}};
    static const struct server_copy copy = {.path = "/data.ordeal-kept"};
    struct ha_state state = {.arena = arena, .count = strlen(letters)};

    state.members = arena_array(arena, state.count, sizeof *state.members);
    for (size_t i = 0; i < state.count; i++) {
        char is = letters[i];

        state.members[i] =
            (struct ha_member){.node = &nodes[i],
                               .reachable = true,
                               .running = strchr("PQS", is) != NULL,
                               .primary = strchr("PQ", is) != NULL,
                               .erased = is == 'E',
                               .timeline = 2,
                               .server = {.kept_timeline = KNOWN(is == 'K'),
                                          .unconfirmed = is == 'U',
                                          .in_recovery = strchr("SF", is) != NULL,
                                          .kept_copy = strchr("CQ", is) != NULL ? &copy : NULL}};
    }
    ha_find_primary(&state);
    return state;
}

static int start_from_first(const char *letters, bool risk_all_data)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct ha_state state = state_of(arena, letters);
    enum kept_start from = START_DONE;
    struct error err = {0};

    return runbook_may_start_from(&state, state.members[0].node, true, risk_all_data, &from,
                                  &err) == STATUS_OK
               ? (int) from
               : REFUSED;
}

START_TEST(only_consent_replaces_data_that_may_be_newer)
{
    static const struct {
        const char *members;
        int plain, with_consent;
    } cases[] = {{"KEE", START_IN_PLACE, START_IN_PLACE},
                 {"KUE", START_IN_PLACE, START_IN_PLACE},
                 {"KDE", REFUSED, START_IN_PLACE},
                 {"KPE", REFUSED, START_IN_PLACE},
                 {"KDD", REFUSED, START_IN_PLACE},
                 {"CEE", REFUSED, START_FROM_COPY},
                 {"QSS", REFUSED, START_FROM_COPY},
                 {"QSU", START_DONE, START_FROM_COPY},
                 {"PUE", START_DONE, START_DONE},
                 {"PSF", START_DONE, START_DONE},
                 {"PDE", REFUSED, REFUSED},
                 {"DEE", REFUSED, REFUSED}};

    for (size_t i = 0; i < countof(cases); i++)
        ck_assert_msg(start_from_first(cases[i].members, false) == cases[i].plain &&
                          start_from_first(cases[i].members, true) == cases[i].with_consent,
                      "%s", cases[i].members);
}
END_TEST

START_TEST(a_cluster_that_was_repaired_without_the_member_has_no_last_copy)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct ha_state failed = state_of(arena, "KUE"), down = state_of(arena, "KDD");

    ck_assert_ptr_eq(ha_kept_member(&failed), &failed.members[0]);
    ck_assert_ptr_null(ha_kept_member(&down));
}
END_TEST

TEST_MAIN("start from", 10, NULL, NULL, only_consent_replaces_data_that_may_be_newer,
          a_cluster_that_was_repaired_without_the_member_has_no_last_copy)
