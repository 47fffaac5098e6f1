/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The RTO and the RPO of each kind of failure. In a built run, writes stop from 5 to 6.8 s. */
#include <check.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/certificate/entry.h"
#include "orchestrator/certificate/failures.h"
#include "orchestrator/certificate/verdict.h"
#include "orchestrator/profile/part.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

static struct arena *arena;
static struct run_builder *run;
static struct certificate certificate;

static void setup(void)
{
    arena = arena_new();
    certificate = (struct certificate){0};
}

static void teardown(void)
{
    if (run != NULL)
        run_free(run);
    run = NULL;
    arena_free(arena);
}

static void plant(const char *fault, struct run_plan plan)
{
    if (run != NULL)
        run_free(run);
    run = run_standard(&plan);
    run_expect(run, "failover", "any");
    run_param(run, "failover-time", "max", 5000);
    json_object_set_new(run_find(run, "fault.injected"), "fault", json_string(fault));
}

static void hold_until_failover(int64_t undone_ms)
{
    json_object_set_new(json_array_get(json_object_get(run_scenario(run), "method"), 0),
                        "until-failover", json_true());
    json_object_set_new(run_find(run, "fault.undone"), "undone_ns",
                        json_integer(run_node_ns("n1", undone_ms)));
}

static void allow(int node_ms, int crash_ms)
{
    run_event_in_time(run, 100, "ha.settings",
                      json_pack("{s:i, s:i}", "failover_ms", node_ms, "crash_ms", crash_ms));
}

/* Through the JSON, as a certificate gets it. */
static const struct certified_scenario *certify(const char *name)
{
    struct entry entry = {.name = name, .title = ""};
    struct certified_scenario *scenario = LIST_ADD(arena, certificate.scenarios);
    struct error err = {0};

    entry_take(arena, &entry, run_result(arena, run));
    ck_assert_msg(schema_load(arena, certified_scenario_schema(),
                              json_own(arena, entry_json(&entry)), name, false, scenario,
                              &err) == STATUS_OK,
                  "%s", err.message);
    return scenario;
}

static struct failure_cells cells_of(enum failure_kind kind)
{
    struct certified_failure *row = arena_alloc(arena, sizeof *row);

    *row = failure_row(arena, &certificate, kind);
    return failure_cells(arena, row);
}

START_TEST(a_run_counts_for_the_failure_that_happened)
{
    plant("process.kill", (struct run_plan){.no_failover = true});
    json_object_set_new(run_find(run, "fault.injected"), "params",
                        json_pack("{s:s}", "process", "everything"));
    ck_assert_int_eq(certify("crash")->failure, KIND_CRASH);
    plant("node.crash", (struct run_plan){0});
    ck_assert_int_eq(certify("node")->failure, KIND_NODE);
    json_object_set_new(run_find(run, "fault.injected"), "node", json_string("n3"));
    ck_assert_int_eq(certify("standby")->failure, failure_kind_is_absent);
    plant("node.crash", (struct run_plan){.no_failover = true});
    ck_assert_int_eq(certify("reboot")->failure, failure_kind_is_absent);
    plant("disk.shutdown", (struct run_plan){0});
    hold_until_failover(7000);
    ck_assert_int_eq(certify("drive")->failure, KIND_DRIVE);
    ck_assert_str_eq(cells_of(KIND_ZONE).rto, "not tested");
    ck_assert_str_eq(cells_of(KIND_ZONE).rpo, "not tested");
}
END_TEST

START_TEST(a_row_has_the_worst_outage_and_all_lost_commits)
{
    plant("node.crash", (struct run_plan){.outage_ms = 2500});
    allow(3000, 9000);
    certify("slow");
    ck_assert_str_eq(cells_of(KIND_NODE).rpo, "0 commits");
    for (int i = 0; i < 2; i++) {
        plant("node.crash", (struct run_plan){0});
        allow(3000, 9000);
        run_absent(run, NULL, 1, run_last_before(run, 1, LEDGER_ACKED, RUN_FAULT_MS));
        certify("lossy");
    }
    const struct failure_cells cells = cells_of(KIND_NODE);

    ck_assert_str_eq(cells.outages, "3");
    ck_assert_str_eq(cells.row->scenario, "slow");
    expect_words(cells.rto, "2.50");
    expect_words(cells.rto, " s \u00b1 0.0");
    ck_assert_str_eq(cells.allowed, "3 s");
    expect_words(cells.rpo, "2 commits");
    ck_assert_ptr_null(cells.remark);
}
END_TEST

START_TEST(an_outage_above_the_settings_names_its_phase)
{
    plant("node.crash", (struct run_plan){.outage_ms = 3600});
    allow(3000, 9000);
    certify("slow");
    expect_words(cells_of(KIND_NODE).remark,
                 "Longer than the settings allow, in slow; largest phase: waiting for the manager");
}
END_TEST

START_TEST(an_outage_until_the_undo_has_no_length)
{
    static const char words[] = "more than 3 s, did not recover by itself";
    struct part part = {0};

    plant("disk.freeze", (struct run_plan){.no_failover = true, .outage_ms = 3200});
    hold_until_failover(8100);
    run_param(run, "failover-time", "max", 3000);
    const struct result *result = run_result(arena, run);
    for (const struct report_format *const *format = report_formats(); *format != NULL; format++) {
        expect_words(run_report(result, *format), words);
        ck_assert_msg(!has_words(run_report(result, *format), "3.207 s \u00b1"), "%s",
                      (*format)->file);
    }
    part_take(arena, &part, result);
    ck_assert_str_eq(part_outage(arena, &part), "> 3 s");
    expect_words(part.outcomes.items[0], words);
    certify("hung");
    ck_assert_str_eq(cells_of(KIND_HUNG_DRIVE).rto, "more than 3 s");
    expect_words(cells_of(KIND_HUNG_DRIVE).remark, "did not recover by itself in hung");

    plant("disk.freeze", (struct run_plan){.outage_ms = 3200});
    hold_until_failover(8300);
    ck_assert(!has_words(run_report(run_result(arena, run), &report_full), "by itself"));
}
END_TEST

START_TEST(the_loss_of_all_nodes_has_a_limit_beside_what_was_seen)
{
    struct certified_restore quick = {.verdict = TEST_PASS,
                                      .took_ms = 4000,
                                      .unarchived = &(struct certified_loss){900, 1, 38200},
                                      .archive_timeout_ms = KNOWN(60000),
                                      .archiver_delay_ms = KNOWN(300)};
    struct certified_restore slow = {.verdict = TEST_PASS,
                                     .took_ms = 12000,
                                     .unarchived = &(struct certified_loss){200, 1, 10700},
                                     .archive_timeout_ms = KNOWN(60000),
                                     .archiver_delay_ms = KNOWN(1500)};

    ck_assert_str_eq(cells_of(KIND_ALL_NODES).rpo, "not tested");
    LIST_ADD(arena, certificate.scenarios, .name = "quick", .restore = &quick);
    LIST_ADD(arena, certificate.scenarios, .name = "slow", .restore = &slow);
    ck_assert_str_eq(cells_of(KIND_ALL_NODES).rto, "12 s to restore");
    ck_assert_str_eq(cells_of(KIND_ALL_NODES).rpo, "up to 61.5 s; 38.2 s seen");

    quick.archive_timeout_ms.value = slow.archive_timeout_ms.value = 5000;
    ck_assert_str_eq(cells_of(KIND_ALL_NODES).rpo, "38.2 s seen");
    expect_words(cells_of(KIND_ALL_NODES).remark, "was above archive_timeout (5 s)");
    LIST_ADD(arena, certificate.parts, .name = "archive", .verdict = TEST_FAIL);
    expect_words(cells_of(KIND_ALL_NODES).remark, "no limit, since the part archive has failed");
    certificate.parts.count = 0;
    quick.archive_timeout_ms.value = 0;
    expect_words(cells_of(KIND_ALL_NODES).remark, "no limit, since archive_timeout is off");

    slow.verdict = TEST_INCONCLUSIVE;
    ck_assert_str_eq(cells_of(KIND_ALL_NODES).rto, "4 s to restore");
    quick.verdict = TEST_FAIL;
    slow.verdict = TEST_PASS;
    ck_assert_str_eq(cells_of(KIND_ALL_NODES).rto, "the restore failed");
    ck_assert_str_eq(cells_of(KIND_ALL_NODES).rpo, "not measured");
}
END_TEST

START_TEST(every_part_that_a_profile_lacks_is_listed)
{
    struct entry entry = {.name = "kill", .state = ENTRY_PASSED, .tested = UINT16_MAX};
    const json_t *json =
        json_own(arena, verdict_json(arena, &(struct entries){.count = 1, .items = &entry}));
    const json_t *gaps = json_object_get(json, "not_tested");
    const char *outside = "";

    for (size_t i = 0; i < json_array_size(gaps); i++)
        if (strcmp(json_text(json_array_get(gaps, i), "cause", ""), "outside-profile") == 0)
            outside = arena_printf(arena, "%s %s", outside,
                                   json_text(json_array_get(gaps, i), "name", ""));
    expect_words(outside, "zone lost-drive flapping proxy");
}
END_TEST

TEST_MAIN("failures", 120, setup, teardown, a_run_counts_for_the_failure_that_happened,
          a_row_has_the_worst_outage_and_all_lost_commits,
          an_outage_above_the_settings_names_its_phase, an_outage_until_the_undo_has_no_length,
          the_loss_of_all_nodes_has_a_limit_beside_what_was_seen,
          every_part_that_a_profile_lacks_is_listed)
