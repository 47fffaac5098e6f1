/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Which runs test the storage parts of a certificate, and what it says about them. */
#include <check.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/certificate/entry.h"
#include "orchestrator/certificate/flushes.h"
#include "tests/support/runs/run_endpoint.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

static struct arena *arena;
static struct run_builder *run;

static void setup(void)
{
    arena = arena_new();
}

static void teardown(void)
{
    if (run != NULL)
        run_free(run);
    run = NULL;
    arena_free(arena);
}

static void set_in_step(const char *key, json_t *value)
{
    json_object_set_new(json_array_get(json_object_get(run_scenario(run), "method"), 0), key,
                        value);
}

/* On the primary from 5 s on. Writes return at 6.8 s. */
static void plant(const char *fault, bool failover, int64_t undone_ms)
{
    if (run != NULL)
        run_free(run);
    run = run_standard(&(struct run_plan){.no_failover = !failover});
    run_expect(run, "failover", "any");
    run_param(run, "failover-time", "max", 5000);
    json_object_set_new(run_find(run, "fault.injected"), "fault", json_string(fault));
    json_object_set_new(run_find(run, "fault.undone"), "undone_ns",
                        json_integer(run_node_ns("n1", undone_ms)));
}

static struct entry expect_entry(enum entry_state state, uint64_t tested)
{
    struct entry entry = {.name = "run"};

    entry_take(arena, &entry, run_result(arena, run));
    ck_assert_msg(entry.state == state, "%s", entry.reason);
    ck_assert_uint_eq(entry.tested & TESTS_DRIVE, tested);
    return entry;
}

START_TEST(only_the_primarys_drive_counts)
{
    plant("disk.shutdown", false, 6700);
    expect_entry(ENTRY_PASSED, 0); /* only by its undo */
    plant("disk.shutdown", true, 7000);
    expect_entry(ENTRY_PASSED, CAUSES_DRIVE_FAILURE);
    json_object_set_new(run_find(run, "fault.injected"), "node", json_string("n3"));
    ck_assert_uint_eq(parts_tested_by(run_result(arena, run)), 0);
}
END_TEST

START_TEST(the_wal_volume_does_not_stand_for_the_data_volume)
{
    plant("disk.shutdown", true, 7000);
    json_object_set_new(run_find(run, "fault.injected"), "params",
                        json_pack("{s:s}", "volume", "wal"));
    ck_assert_uint_eq(expect_entry(ENTRY_PASSED, 0).tested, TESTS_WAL_DRIVE);
}
END_TEST

START_TEST(new_connections_may_return_after_the_undo)
{
    plant("disk.shutdown", true, 7000);
    run_fail(run, &(struct run_failure){6700, 7900, .only_new = true});
    expect_entry(ENTRY_PASSED, CAUSES_DRIVE_FAILURE);
    plant("disk.shutdown", true, 6700); /* no write came through the endpoint before it */
    expect_entry(ENTRY_PASSED, 0);
}
END_TEST

START_TEST(a_stall_is_long_and_says_whether_reads_stalled)
{
    plant("disk.freeze", false, 6700);
    expect_entry(ENTRY_PASSED, 0);
    json_object_set_new(run_find(run, "fault.injected"), "hold_ms", json_integer(30000));
    expect_words(expect_entry(ENTRY_PASSED, TESTS_DRIVE_STALL).note, "but reads did not");
    json_object_set_new(json_object_get(run_find(run, "fault.injected"), "effect"), "numbers",
                        json_pack("{s:i}", "read_hung_ms", 200));
    expect_words(expect_entry(ENTRY_PASSED, TESTS_DRIVE_STALL).note, "reads and writes stalled");
    ck_assert(parts_imposed_outage(run_result(arena, run), TESTS_DRIVE_STALL));
    plant("disk.freeze", true, 7000);
    ck_assert(!parts_imposed_outage(run_result(arena, run), TESTS_DRIVE_STALL));
}
END_TEST

START_TEST(the_undo_does_not_pass_a_hung_drive)
{
    plant("disk.freeze", true, 7000);
    set_in_step("until-failover", json_true());
    expect_entry(ENTRY_PASSED, TESTS_HUNG_DRIVE);
    plant("disk.freeze", false, 6700);
    set_in_step("until-failover", json_true());
    expect_words(expect_entry(ENTRY_INCONCLUSIVE, 0).reason, "before the outage could reach");
    run_param(run, "failover-time", "max", 1000);
    expect_words(expect_entry(ENTRY_FAILED, TESTS_HUNG_DRIVE).reason, "only Ordeal's undo");
}
END_TEST

/* Writes stop from 5 to 6.8 s, and again from 7.2 to 8.7 s. */
START_TEST(the_outages_of_a_full_volume_count_together)
{
    plant("disk.fill", false, 9000);
    set_in_step("until-failover", json_true());
    run_fail(run, &(struct run_failure){.from_ms = 7200, .until_ms = 8700});
    expect_entry(ENTRY_PASSED, 0);
    run_param(run, "failover-time", "max", 2500);
    expect_words(expect_entry(ENTRY_FAILED, 0).reason, "2 outages add up to more than 3 s");
}
END_TEST

/* The hang ends with the reset, which Ordeal learns only from its undo at 9 s. */
static void plant_reset(const char *fault, bool failover)
{
    plant(fault, failover, 9000);
    set_in_step("until-failover", json_true());
    run_event_in_time(run, 9000, "ha.fence",
                      json_pack("{s:s, s:s, s:b, s:s}", "node", "n1", "path", "watchdog", "fenced",
                                true, "text", "the watchdog has reset the host"));
}

START_TEST(a_reset_without_a_failover_passes_no_lost_drive)
{
    plant_reset("disk.freeze", true);
    expect_entry(ENTRY_PASSED, TESTS_HUNG_DRIVE);
    plant_reset("disk.shutdown", false);
    expect_entry(ENTRY_PASSED, 0);
    plant_reset("disk.freeze", false);
    expect_entry(ENTRY_PASSED, 0);
    run_param(run, "failover-time", "max", 1000);
    expect_entry(ENTRY_FAILED, TESTS_HUNG_DRIVE);
}
END_TEST

/* ---- flushes ---- */

static void add_cut(const char *step, const char *node, int64_t at_ms)
{
    json_t *event = json_deep_copy(run_find(run, "fault.injected"));

    json_object_del(event, "seq");
    json_object_update_new(event,
                           json_pack("{s:s+, s:s, s:s, s:I, s:I}", "uid", step, node, "step", step,
                                     "node", node, "f0_ns", (json_int_t) run_node_ns("n1", at_ms),
                                     "f1_ns", (json_int_t) run_node_ns("n1", at_ms + 1)));
    run_event_in_time(run, at_ms, "fault.injected", event);
}

/* Two drives: their counters at 1 s and at 9 s. */
static void write_counters(const char *node, const int counters[4])
{
    mkdir(arena_printf(arena, "%s/samples", run->folder), 0755);
    OWNED_FILE FILE *file =
        fopen(arena_printf(arena, "%s/samples/%s-nvme.ndjson", run->folder, node), "we");

    ck_assert_ptr_nonnull(file);
    fprintf(file,
            "{\"t\":%lld,\"samples\":1,\"stream\":\"nvme\",\"node\":\"%s\",\"period_ms\":5000}\n",
            (long long) run_node_ns(node, 0), node);
    for (size_t i = 0; i < 4; i += 2)
        fprintf(file,
                "{\"t\":%lld,\"drives\":[{\"name\":\"nvme0n1\",\"unsafe_shutdowns\":%d},"
                "{\"name\":\"nvme1n1\",\"unsafe_shutdowns\":%d}]}\n",
                (long long) run_node_ns(node, i == 0 ? 1000 : 9000), counters[i], counters[i + 1]);
}

static const char *note(void)
{
    return flushes_note(arena, run_result(arena, run));
}

START_TEST(the_counters_confirm_only_a_cut_that_every_drive_has_seen)
{
    plant("node.power-loss", false, 6700);
    set_in_step("only-if", json_string("data-kept"));
    const char *step = json_text(run_find(run, "fault.injected"), "step", "");
    add_cut(step, "n2", RUN_FAULT_MS);
    ck_assert_ptr_null(note());
    add_cut(step, "n3", RUN_FAULT_MS);
    write_counters("n1", (int[]){3, 9, 10, 4}); /* they have swapped their names */
    write_counters("n2", (int[]){3, 9, 4, 9});
    ck_assert_str_eq(
        note(),
        "all nodes lost power within 0.0 s; the cluster kept its commits, which does not show that "
        "each drive honors flushes; "
        "the counters of unsafe shutdowns on n1 confirm a real cut; the counters of unsafe "
        "shutdowns on n2 do NOT confirm a real cut; "
        "the counters of unsafe shutdowns on n3 are unknown, so a real cut is not confirmed");
    add_cut("trial", "n1", 2000);
    run_absent(run, NULL, 1, 100);
    const char *text = note();
    expect_words(text, "on n1, n2 do NOT confirm");
    ck_assert_ptr_null(strstr(text, "kept its commits"));
}
END_TEST

TEST_MAIN("storage parts", 120, setup, teardown, only_the_primarys_drive_counts,
          the_wal_volume_does_not_stand_for_the_data_volume,
          new_connections_may_return_after_the_undo, a_stall_is_long_and_says_whether_reads_stalled,
          the_undo_does_not_pass_a_hung_drive, the_outages_of_a_full_volume_count_together,
          a_reset_without_a_failover_passes_no_lost_drive,
          the_counters_confirm_only_a_cut_that_every_drive_has_seen)
