/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Base backups, the reading of the archive, and restores in simulated runs. */
#include <stdcountof.h>

#include "tests/support/sim/sim_run.h"

#define RESTORE(params) SHORT_FAULT "checks: { restore: { " params " } }\n"
#define ARCHIVE(params) SHORT_FAULT "checks: { archive: { " params " } }\n"
#define IN_S3 "archive: { tool: wal-g, program: /wal-g, config: /w.yaml }\n"
#define WAITING "{'oldest':'000000010000000000000004'}"

/* ---- restores ---- */

START_TEST(a_restore_that_omits_what_was_asked_is_an_error)
{
    static const char *const cases[][2] = {{"{'file':null}", "\"file\" is missing"},
                                           {"{'tokens':null}", "\"tokens\" is missing"},
                                           {"{'examined':[{}, {}, {}]}", "\"examined\" is missing"},
                                           {"{}", "\"slowed_bytes\" is missing"}};

    for (size_t i = 0; i < countof(cases); i++) {
        sim_prepare(IN_S3, RESTORE("rate: 1MB/s"));
        SIM_RULE(.method = "archive.restore", .reply = cases[i][0]);
        ASSERT_RUN(EXIT_INCONCLUSIVE, cases[i][1]);
        ASSERT_SENT(1, "archive.clean", NULL);
    }
}
END_TEST

START_TEST(what_was_not_asked_may_be_absent)
{
    sim_prepare(IN_S3, RESTORE("rate: 1MB/s"));
    SIM_RULE(.method = "archive.restore", .reply = "{'slowed_bytes':1}");
    ASSERT_PASSES();
    sim_prepare(IN_S3, RESTORE("examine: no"));
    SIM_RULE(.method = "archive.restore", .reply = "{'file':null, 'tokens':null, 'examined':null}");
    ASSERT_RUN(EXIT_INCONCLUSIVE, "the archive ends before the run began");
}
END_TEST

START_TEST(a_load_within_one_segment_is_archived_for_the_restore)
{
    sim_prepare(WITH_ARCHIVE, RESTORE(""));
    ASSERT_RUN(EXIT_PASS, "were not archived yet");
    ASSERT_SENT(1, "archive.switch", NULL);
}
END_TEST

START_TEST(what_a_restore_did_not_check_is_a_warning)
{
    sim_prepare(WITH_ARCHIVE, RESTORE(""));
    SIM_RULE(.method = "archive.restore", .reply = "{'unchecked':['it has no list of files']}");
    ASSERT_RUN(EXIT_PASS, "it has no list of files");
}
END_TEST

START_TEST(a_restore_to_a_point_follows_the_failover)
{
    sim_prepare(WITH_ARCHIVE, "method: [" KILL_PRIMARY ", { pause: 3s }]\n"
                              "checks: { archive: {}, restore: { at: time } }\n");
    ASSERT_PASSES();
    ck_assert(values_has((struct values){sim_sent("archive.restore", NULL)}, "params.target.time"));
    ck_assert(values_lists((struct values){sim_sent("archive.scan", NULL)}, "params.names",
                           "00000002.history"));
    ck_assert_int_gt(ms_between("archive", "restore"), 0);
}
END_TEST

START_TEST(a_restore_that_overtakes_the_archiver_is_repeated)
{
    sim_prepare(WITH_ARCHIVE, RESTORE(""));
    SIM_RULE(.method = "archive.restore", .times = 1, .status = STATUS_FAILED,
             .error = "archive file has wrong size");
    ASSERT_RUN(EXIT_PASS, "the restore met an incomplete WAL file");
    ASSERT_EVENTS(1, "restore", NULL);
}
END_TEST

/* ---- base backups ---- */

START_TEST(no_fault_is_injected_without_a_base_backup)
{
    sim_prepare(WITH_ARCHIVE, RESTORE(""));
    SIM_RULE(.method = "archive.ask", .reply = "{'text':'[]'}");
    ASSERT_RUN(EXIT_ABORTED, "no fault was injected: wal-g reported a successful base backup, but");
    sim_prepare(WITH_ARCHIVE, ARCHIVE("earlier: 2"));
    sim.backups = 1;
    ASSERT_RUN(EXIT_ABORTED, "need 2 base backups from before the run, but 1 were found");
}
END_TEST

START_TEST(a_backup_that_expires_during_the_run_is_no_gap)
{
    sim_prepare(WITH_ARCHIVE, ARCHIVE("earlier: 1"));
    sim.backups = 1;
    SIM_RULE(.method = "archive.ask", .phase = "checks", .reply = "{'text':'[]'}");
    ASSERT_RUN(EXIT_INCONCLUSIVE, "base backup base_1 was removed during the run");
    ASSERT_EVENTS(1, "backup", "{'first':'000000010000000000000003'}");
}
END_TEST

static void prepare_later_run(const char *scenario, int backups)
{
    sim_prepare(WITH_ARCHIVE, scenario);
    sim_run.options.backed_up = true;
    sim.backups = backups;
}

START_TEST(a_later_run_takes_no_second_backup)
{
    static const char *const scenarios[] = {
        ARCHIVE(""), RESTORE(""), RESTORE("max: 1m"),
        ("method: [{ fault: archive.command, target: primary, with: { kind: fail }, for: 1s }]\n"
         "checks: { archive: {} }\n")};

    for (size_t i = 0; i < countof(scenarios); i++) {
        prepare_later_run(scenarios[i], 2);
        ASSERT_RUN(EXIT_PASS, "using base backup base_2");
        ASSERT_SENT(0, "archive.backup", NULL);
    }
    prepare_later_run(ARCHIVE(""), 0);
    ASSERT_RUN(EXIT_ABORTED, "no fault was injected: the base backup of an earlier run is gone");
    ASSERT_SENT(0, "archive.backup", NULL);
    prepare_later_run("method: [{ fault: node.erase, target: { role: database, mode: all } }]\n"
                      "checks: { recovery: {} }\n",
                      1);
    ASSERT_PASSES();
    ASSERT_SENT(1, "archive.backup", "{'params':{'full':true}}");
}
END_TEST

START_TEST(a_restore_that_replays_earlier_runs_cannot_fail_by_its_time)
{
    prepare_later_run(RESTORE("max: 1s"), 1);
    SIM_RULE(.method = "archive.restore", .reply = "{'recovery_ms':2000}");
    ASSERT_RUN(EXIT_INCONCLUSIVE, "but it also replayed earlier runs");
    sim_prepare(WITH_ARCHIVE, RESTORE("max: 1s"));
    SIM_RULE(.method = "archive.restore", .reply = "{'recovery_ms':2000}");
    ASSERT_RUN(EXIT_FAIL, "limit 1.0 s");
}
END_TEST

/* ---- the archiver ---- */

START_TEST(an_encrypted_archive_is_read_through_the_archiver)
{
    sim_prepare(WITH_ARCHIVE, ARCHIVE(""));
    SIM_RULE(.method = "archive.scan", .times = 1, .reply = "{'intact':0, 'foreign':1}");
    ASSERT_RUN(EXIT_PASS, "(read through the archiver)");
}
END_TEST

START_TEST(an_archiver_that_stands_still_is_waited_for_once)
{
    sim_prepare(WITH_ARCHIVE, SHORT_FAULT "checks: { archive: {}, restore: {} }\n");
    SIM_RULE(.method = "archive.backlog", .delay_ms = 200, .reply = WAITING);
    sim_execute();
    ASSERT_SAYS("the archiver of n1 stands still; segments left: 1");
    ASSERT_ABOUT(ms_between("present", "restore"), 30000);
    ASSERT_ABOUT(ms_between("restore", "archive"), 0);
}
END_TEST

static void prepare_store_outage(void)
{
    sim_prepare(IN_S3 OBSERVED "power:\n" SIM_NODES(
                    "  - { name: s3, address: 10.0.0.7, zone: a, roles: [archive] }\n"),
                "method: [{ fault: node.isolate, target: { role: archive }, for: 5s }]\n");
}

START_TEST(a_fault_on_the_store_must_hold_up_a_segment)
{
    prepare_store_outage();
    ASSERT_RUN(EXIT_INCONCLUSIVE, "no WAL segment was seen to wait for this store");
    prepare_store_outage();
    SIM_RULE(.method = "archive.backlog", .skip = 1, .reply = WAITING);
    ASSERT_PASSES();
    ASSERT_SENT(1, "archive.switch", NULL);
}
END_TEST

START_TEST(with_containers_the_primary_proves_the_origin_and_fetches_nothing)
{
    sim_prepare(IN_S3 OBSERVED, ARCHIVE(""));
    sim_run.topology->database.container_data = "/inside";
    SIM_RULE(.method = "archive.scan", .times = 1, .status = STATUS_FAILED);
    ASSERT_PASSES();
    ck_assert(
        values_lists((struct values){sim_sent("archive.backup", NULL)}, "params.argv", "/inside"));
    ASSERT_SENT(1, "archive.list", "{'node':'n1'}");
    ASSERT_SENT(2, "archive.scan", "{'node':'c1'}");
    ASSERT_SENT(0, "archive.scan", "{'node':'n1'}");
}
END_TEST

TEST_MAIN("archive", 60, NULL, sim_remove,
          with_containers_the_primary_proves_the_origin_and_fetches_nothing,
          a_restore_that_omits_what_was_asked_is_an_error, what_was_not_asked_may_be_absent,
          a_load_within_one_segment_is_archived_for_the_restore,
          what_a_restore_did_not_check_is_a_warning, a_restore_to_a_point_follows_the_failover,
          a_restore_that_overtakes_the_archiver_is_repeated,
          no_fault_is_injected_without_a_base_backup,
          a_backup_that_expires_during_the_run_is_no_gap, a_later_run_takes_no_second_backup,
          a_restore_that_replays_earlier_runs_cannot_fail_by_its_time,
          an_encrypted_archive_is_read_through_the_archiver,
          an_archiver_that_stands_still_is_waited_for_once,
          a_fault_on_the_store_must_hold_up_a_segment)
