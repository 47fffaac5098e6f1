/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The walk over the ledgers: names of servers, clocks, and memory. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/analysis/periods.h"
#include "orchestrator/analysis/walk.h"
#include "tests/support/runs/run_builder.h"
#include "tests/support/suite.h"

enum { N1, N2, UNKNOWN, RESTARTED = 1001, STRANGER = 1002 };

static const struct ledger_record through_endpoint[] = {
    {.kind = LEDGER_SESSION,
     .client = 1,
     .node = UNKNOWN,
     .lsn = RESTARTED,
     .timeline = 7,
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

static struct run_builder *empty_run(void)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});

    for (size_t i = 0; i < 2; i++) {
        run->ledgers[i].count = 0;
        strcpy(run->ledgers[i].header.nodes[UNKNOWN], LEDGER_UNKNOWN_NODE);
    }
    return run;
}

static struct record *load(struct run_builder *run, struct arena *arena)
{
    struct record *record = NULL;

    run_write(run);
    ck_assert_int_eq(record_load(arena, run->folder, &record, NULL), STATUS_OK);
    run_free(run);
    return record;
}

START_TEST(a_later_session_names_the_server)
{
    static const char *const expected[] = {
        "n2", "n2", "n2", LEDGER_UNKNOWN_NODE, LEDGER_UNKNOWN_NODE, LEDGER_UNKNOWN_NODE};
    OWNED_ARENA struct arena *arena = arena_new();
    struct run_builder *run = empty_run();
    struct walk walk;

    for (size_t i = 0; i < 6; i++)
        run_record(run, 0, through_endpoint[i]);
    for (size_t i = 0; i < 3; i++)
        run_record(run, 1, direct[i]);
    struct record *record = load(run, arena);
    walk_begin(&walk, record, arena);
    for (size_t i = 0; i < 6; i++) {
        ck_assert(walk_next(&walk));
        ck_assert_str_eq(walk.nodes[walk.node], expected[i]);
        ck_assert(walk_node_is_known(&walk, walk.node) == (i < 3));
        ck_assert_uint_eq(walk.client->timeline, i < 4 ? 7 : 0);
        ck_assert_int_eq(walk.client->sync_set, i < 4 ? LEDGER_SYNC_EMPTY : LEDGER_SYNC_NAMED);
    }
    record_close(record);
}
END_TEST

/* How much of a ledger's mapping is resident, by /proc/self/smaps. */
static long resident_kib(const struct ledger *ledger)
{
    OWNED_FILE FILE *file = fopen("/proc/self/smaps", "re");
    char line[512];
    bool found = false;

    ck_assert_ptr_nonnull(file);
    while (fgets(line, sizeof line, file) != NULL) {
        found = found || strtoull(line, NULL, 16) == (uintptr_t) ledger->map;
        if (found && strncmp(line, "Rss:", 4) == 0)
            return strtol(line + 4, NULL, 10);
    }
    ck_abort_msg("the ledger is not mapped");
}

/* The ledger is of another client node, and has 27 MiB. */
START_TEST(a_long_ledger_is_shifted_in_little_memory)
{
    enum { COUNT = 12 * LEDGER_BLOCK + 1, MOST_KIB = 12 * 1024 };
    OWNED_ARENA struct arena *arena = arena_new();
    struct run_builder *run = empty_run();
    struct walk walk;
    struct period ran;
    int64_t count = 0;

    strcpy(run->ledgers[1].header.client_node, "n3");
    for (int64_t i = 0; i < COUNT; i++)
        run_record(
            run, 1,
            (struct ledger_record){.kind = LEDGER_BEAT, .done_ns = run_node_ns("n3", 0) + i});
    struct record *record = load(run, arena);
    const struct ledger *ledger = &record->ledgers[1].ledger;
    ck_assert_uint_eq(record->ledger_counts.kinds[LEDGER_BEAT], COUNT);
    ck_assert_int_lt(resident_kib(ledger), MOST_KIB);
    walk_begin(&walk, record, arena);
    while (walk_next(&walk) && walk.at->done_ns == run_client_ns(0) + count &&
           walk.at->sent_ns == 0)
        if (++count % LEDGER_BLOCK == 0)
            ck_assert_int_lt(resident_kib(ledger), MOST_KIB);
    ck_assert_int_eq(count, COUNT);
    ck_assert(!walk_next(&walk));
    ck_assert(period_of_load(record, &ran));
    ck_assert_int_eq(ran.from_ns, run_client_ns(0));
    ck_assert_int_eq(ran.until_ns, run_client_ns(0) + COUNT - 1);
    record_close(record);
}
END_TEST

TEST_MAIN("walk over ledgers", 30, NULL, NULL, a_later_session_names_the_server,
          a_long_ledger_is_shifted_in_little_memory)
