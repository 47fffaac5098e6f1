/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Journals whole, torn and damaged; ledgers that cannot be read; clocks. */
#include <check.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/record/record.h"
#include "tests/support/commands.h"
#include "tests/support/runs/run_builder.h"
#include "tests/support/runs/run_parts.h"
#include "tests/support/suite.h"

static struct arena *arena;
static struct run_builder *run;
static struct record *record;

static void setup(void)
{
    arena = arena_new();
    run = run_standard(&(struct run_plan){0});
    record = NULL;
}

static void teardown(void)
{
    record_close(record);
    arena_free(arena);
    run_free(run);
}

static void load(void)
{
    struct error err = {0};

    run_write(run);
    ck_assert_msg(record_load(arena, run->folder, &record, &err) == STATUS_OK, "%s", err.message);
}

static void overwrite(const char *name, const char *text)
{
    char path[128];

    snprintf(path, sizeof path, "%s/%s", run->folder, name);
    OWNED_FILE FILE *file = fopen(path, "we");
    ck_assert_ptr_nonnull(file);
    fputs(text, file);
}

static void expect_refused(const char *journal, const char *part)
{
    struct error err = {0};

    run_write(run);
    overwrite("journal.ndjson", journal);
    ck_assert_int_eq(record_load(arena, run->folder, &record, &err), STATUS_INVALID);
    ck_assert_msg(strstr(err.message, part) != NULL, "%s", err.message);
}

START_TEST(whole)
{
    load();
    ck_assert(record->complete);
    ck_assert(!record->torn);
    ck_assert_str_eq(record->client, "c1");
    ck_assert_int_eq(record->ledger_count, 2);
    ck_assert_str_eq(record->ledgers[1].path, "ledger/c1-worker-1.ledger");
    ck_assert_ptr_null(record->ledgers[1].problem);
    ck_assert(record->ledgers[1].ledger.ended);
}
END_TEST

START_TEST(events_in_order)
{
    const char *nodes = "";

    load();
    RECORD_EACH (record, present, present)
        nodes = arena_printf(arena, "%s%s ", nodes, present->node);
    ck_assert_str_eq(nodes, "n1 n2 n3 ");
    ck_assert_str_eq(RECORD_LAST(record, present)->node, "n3");
    ck_assert_ptr_null(RECORD_LAST(record, restore));
    ck_assert_uint_eq(record->defect_count, 0);
}
END_TEST

START_TEST(torn_journal)
{
    run_drop(run, "run.end");
    run->journal_torn = true;
    load();
    ck_assert(record->torn);
    ck_assert_uint_eq(record->defect_count, 0);
}
END_TEST

START_TEST(orchestrator_died)
{
    run_drop(run, "run.end");
    load();
    ck_assert(!record->complete);
}
END_TEST

START_TEST(damaged_in_the_middle)
{
    struct error err = {0};

    run_write(run);
    must_shell("sed -i '3s/^{/garbage/' %s/journal.ndjson", run->folder);
    ck_assert_int_eq(record_load(arena, run->folder, &record, NULL), STATUS_OK);
    ck_assert_uint_eq(record->defect_count, 1);
    ck_assert(record->complete);
    ck_assert_int_eq(record_require_intact(record, &err), STATUS_REFUSED);
    ck_assert_ptr_nonnull(strstr(err.message, "journal.ndjson line 3 is not a JSON object"));
}
END_TEST

/* Earlier versions journaled heartbeats while they closed the connections. */
START_TEST(only_a_clock_or_a_note_may_follow_the_end)
{
    run_event(run, 12000, "clock", json_pack("{s:s}", "node", "n1"));
    load();
    ck_assert(record->complete && record->defect_count == 0);
    record_close(record);
    run_event(run, 12000, "recovered", NULL);
    load();
    ck_assert(!record->complete && record->defect_count == 1);
}
END_TEST

static size_t defects_with(const json_t *start, json_t *event)
{
    OWNED_MEMORY char *first = json_dumps(start, JSON_COMPACT);
    OWNED_MEMORY char *second = json_dumps(event, JSON_COMPACT);

    overwrite("journal.ndjson", arena_printf(arena, "%s\n%s\n", first, second));
    ck_assert_int_eq(record_load(arena, run->folder, &record, NULL), STATUS_OK);
    return record->defect_count;
}

/* Also those events that no recorded run of test_damage.c has. */
START_TEST(every_required_key_of_every_event_is_missed)
{
    OWNED_JSON json_t *start =
        json_pack("{s:s, s:i, s:i, s:i}", "event", "run.start", "seq", 1, "t", 1, "version", 1);

    run_complete(start);
    for (enum event_kind kind = EVENT_run_end + 1; kind < EVENT_KINDS; kind++) {
        OWNED_JSON json_t *event =
            json_pack("{s:s, s:i, s:i}", "event", event_types[kind].name, "seq", 2, "t", 2);

        run_complete(event);
        size_t before = defects_with(start, event); /* some name a file that is not there */
        ck_assert(!record->events_lost);
        for (const char *key = NULL;
             (key = values_next_key((struct values){event}, key)) != NULL;) {
            OWNED_JSON json_t *less = json_copy(event);

            json_object_del(less, key);
            ck_assert_msg(defects_with(start, less) > before || record->events_lost,
                          "%s without %s", event_types[kind].name, key);
        }
    }
}
END_TEST

static void expect_range(const char *name, const char *key, int64_t most)
{
    OWNED_JSON json_t *start =
        json_pack("{s:s, s:i, s:i, s:i}", "event", "run.start", "seq", 1, "t", 1, "version", 1);
    OWNED_JSON json_t *event = json_pack("{s:s, s:i, s:i}", "event", name, "seq", 2, "t", 2);
    const int64_t values[] = {most, -most - 1, most + 1, -most - 2, INT64_MAX, INT64_MIN};

    run_complete(start);
    run_complete(event);
    for (size_t i = 0; i < countof(values); i++) {
        json_object_set_new(event, key, json_integer(values[i]));
        ck_assert_uint_eq(defects_with(start, event), i >= 2);
        if (i >= 2)
            ck_assert_str_eq(record->defects[0],
                             arena_printf(arena,
                                          "journal.ndjson line 2, %s: \"%s\" is out of range", name,
                                          key));
    }
}

START_TEST(integers_have_the_range_of_their_type)
{
    expect_range("clock", "t", (INT64_C(1) << 59) - 1);
    expect_range("clock", "offset_ns", (INT64_C(1) << 59) - 1);
    expect_range("recovered", "ms", (INT64_C(1) << 39) - 1);
    expect_range("ha.wait", "resolution_ms", (INT64_C(1) << 39) - 1);
    expect_range("baseline", "acked", (INT64_C(1) << 48) - 1);
}
END_TEST

START_TEST(a_seed_may_be_any_integer)
{
    json_object_set_new(run_find(run, "run.start"), "seed", json_integer(INT64_MAX));
    load();
    ck_assert_uint_eq(record->defect_count, 0);
    ck_assert_int_eq(record->start->seed, INT64_MAX);
}
END_TEST

START_TEST(no_run)
{
    expect_refused("{\"event\":\"note\"}\n", "does not begin with run.start");
}
END_TEST

START_TEST(empty)
{
    expect_refused("", "does not begin with run.start");
}
END_TEST

START_TEST(unknown_version)
{
    expect_refused("{\"event\":\"run.start\",\"version\":2}\n", "has version 2");
}
END_TEST

START_TEST(no_journal)
{
    struct error err = {0};

    ck_assert_int_eq(record_load(arena, run->folder, &record, &err), STATUS_SYSTEM);
    ck_assert_ptr_nonnull(strstr(err.message, "journal.ndjson"));
}
END_TEST

START_TEST(ledger_that_is_none)
{
    run_write(run);
    overwrite("ledger/c1-worker-0.ledger", "not a ledger");
    struct error err = {0};
    ck_assert_int_eq(record_load(arena, run->folder, &record, &err), STATUS_OK);
    ck_assert_ptr_nonnull(record->ledgers[0].problem);
    ck_assert_int_eq(record->ledgers[0].ledger.count, 0);
    ck_assert_ptr_null(record->ledgers[1].problem);
}
END_TEST

START_TEST(clocks)
{
    struct error err = {0};
    int64_t ns;
    int64_t error_ns;

    load();
    ck_assert_int_eq(record_client_ns(record, "n2", run_node_ns("n2", 5000), &ns, &error_ns, &err),
                     STATUS_OK);
    ck_assert_int_eq(ns, run_client_ns(5000));
    ck_assert_int_eq(error_ns, 400000); /* of both estimates */
    ck_assert_int_eq(record_client_ns(record, "c1", 77, &ns, &error_ns, &err), STATUS_OK);
    ck_assert_int_eq(ns, 77);
    ck_assert_int_eq(error_ns, 0);
    const struct event *detect = record->last[EVENT_ha_detect];
    ck_assert_int_eq(record_client_ns(record, NULL, detect->t, &ns, &error_ns, &err), STATUS_OK);
    ck_assert_int_eq(ns, run_client_ns(6000));
    ck_assert_int_eq(error_ns, 200000);
    ck_assert_int_eq(record_client_ns(record, "n9", 1, &ns, &error_ns, &err), STATUS_NOT_FOUND);
}
END_TEST

/* A node's clock starts anew with its boot: the estimate of that time counts. */
START_TEST(clock_of_a_rebooted_node)
{
    struct error err = {0};
    int64_t ns;
    int64_t error_ns;

    run_event(run, 7000, "clock",
              json_pack("{s:s, s:I, s:I}", "node", "n1", "offset_ns",
                        (json_int_t) -100 * NS_PER_SECOND, "error_ns", (json_int_t) 1000));
    load();
    ck_assert_int_eq(record_client_ns(record, "n1", run_node_ns("n1", 5000), &ns, &error_ns, &err),
                     STATUS_OK);
    ck_assert_int_eq(ns, run_client_ns(5000));
    int64_t rebooted_ns = run_node_ns("n1", 8000) - 2100 * NS_PER_SECOND;
    ck_assert_int_eq(record_client_ns(record, "n1", rebooted_ns, &ns, &error_ns, &err), STATUS_OK);
    ck_assert_int_eq(ns, run_client_ns(8000));
}
END_TEST

TEST_MAIN("record", 30, setup, teardown, whole, events_in_order, torn_journal, orchestrator_died,
          damaged_in_the_middle, only_a_clock_or_a_note_may_follow_the_end,
          every_required_key_of_every_event_is_missed, integers_have_the_range_of_their_type,
          a_seed_may_be_any_integer, no_run, empty, unknown_version, no_journal,
          ledger_that_is_none, clocks, clock_of_a_rebooted_node)
