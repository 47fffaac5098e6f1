/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* A server that was unknown when a ledger was written gets its name from any other session. */
#include <check.h>
#include <stdlib.h>

#include "lib/base/owned.h"
#include "orchestrator/analysis/walk.h"

enum { N1, N2, UNKNOWN, RESTARTED = 1001, STRANGER = 1002 };

static const struct ledger_header header = {.node_count = 3,
                                            .nodes = {"n1", "n2", LEDGER_UNKNOWN_NODE}};

static const struct ledger_record through_endpoint[] = {
    {.kind = LEDGER_SESSION,
     .client = 1,
     .node = UNKNOWN,
     .lsn = RESTARTED,
     .seq = LEDGER_SYNC_EMPTY},
    {.kind = LEDGER_OUTCOME, .client = 1, .node = UNKNOWN},
    {.kind = LEDGER_SESSION_END, .client = 1, .node = UNKNOWN},
    {.kind = LEDGER_OUTCOME, .client = 1, .node = UNKNOWN, .class = LEDGER_UNSENT},
    {.kind = LEDGER_SESSION,
     .client = 1,
     .node = UNKNOWN,
     .lsn = STRANGER,
     .seq = LEDGER_SYNC_NAMED},
    {.kind = LEDGER_OUTCOME, .client = 1, .node = UNKNOWN}};

static const struct ledger_record direct[] = {
    {.kind = LEDGER_SESSION, .client = 2, .node = N1, .lsn = 1},
    {.kind = LEDGER_SESSION, .client = 3, .node = N2, .lsn = 2},
    {.kind = LEDGER_SESSION, .client = 3, .node = N2, .lsn = RESTARTED}};

START_TEST(a_later_session_names_the_server)
{
    static const char *const expected[] = {
        "n2", "n2", "n2", LEDGER_UNKNOWN_NODE, LEDGER_UNKNOWN_NODE, LEDGER_UNKNOWN_NODE};
    OWNED_ARENA struct arena *arena = arena_new();
    struct record_ledger ledgers[] = {
        {.ledger = {.header = header, .count = 6, .records = through_endpoint}},
        {.ledger = {.header = header, .count = 3, .records = direct}}};
    struct record record = {.ledger_count = 2, .ledgers = ledgers};
    struct walk walk;

    walk_begin(&walk, &record, arena);
    for (size_t i = 0; i < 6; i++) {
        ck_assert(walk_next(&walk));
        ck_assert_str_eq(walk.nodes[walk.node], expected[i]);
        ck_assert(walk_node_is_known(&walk, walk.node) == (i < 3));
        ck_assert_int_eq(walk.client->sync_set, i < 4 ? LEDGER_SYNC_EMPTY : LEDGER_SYNC_NAMED);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("walk over ledgers");
    TCase *cases = tcase_create("unknown nodes");

    tcase_add_test(cases, a_later_session_names_the_server);
    suite_add_tcase(suite, cases);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
