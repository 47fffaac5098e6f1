/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The preflight on an archive that another cluster may use, in simulated runs. */
#include <stdcountof.h>

#include "tests/support/sim/sim_run.h"

#define LISTED(name) "{'files':[{'name':'" name "', 'written_s':1}]}"

START_TEST(a_run_without_archive_checks_is_refused_too)
{
    sim_prepare(WITH_ARCHIVE, SHORT_FAULT);
    SIM_RULE(.method = "archive.list", .reply = LISTED("000000010000000000000090"));
    ASSERT_RUN(EXIT_REFUSED, "000000010000000000000090 lies beyond the primary's position");
    ASSERT_SENT(0, "load.prepare", NULL);
}
END_TEST

START_TEST(the_topology_accepts_a_doubt)
{
    sim_prepare(WITH_ARCHIVE, SHORT_FAULT);
    SIM_RULE(.method = "archive.list", .reply = LISTED("00000002.history"));
    ASSERT_RUN(EXIT_REFUSED, "accept-until: 1970-01-01T00:00:01Z");
    sim_prepare("archive: { tool: wal-g, program: /wal-g, accept-until: 1970-01-01T00:00:01Z }\n",
                SHORT_FAULT);
    SIM_RULE(.method = "archive.list", .reply = LISTED("00000002.history"));
    ASSERT_PASSES();
}
END_TEST

START_TEST(without_a_listing_the_current_segment_decides)
{
    sim_prepare(WITH_ARCHIVE, SHORT_FAULT);
    SIM_RULE(.method = "archive.list", .status = STATUS_REFUSED);
    ASSERT_RUN(EXIT_REFUSED, "lies beyond the primary's position");
    sim_prepare(WITH_ARCHIVE, SHORT_FAULT);
    SIM_RULE(.method = "archive.list", .status = STATUS_REFUSED);
    SIM_RULE(.method = "archive.scan", .status = STATUS_NOT_FOUND);
    ASSERT_RUN(EXIT_PASS, "the archive's WAL, except the primary's current segment");
}
END_TEST

START_TEST(an_unreadable_archive_only_warns)
{
    sim_prepare(WITH_ARCHIVE, SHORT_FAULT);
    SIM_RULE(.method = "archive.ask", .status = STATUS_FAILED);
    SIM_RULE(.method = "archive.list", .status = STATUS_FAILED);
    SIM_RULE(.method = "archive.scan", .status = STATUS_FAILED);
    ASSERT_RUN(EXIT_PASS, "could not check which cluster wrote the archive's base backups");
}
END_TEST

START_TEST(no_backup_is_taken_while_archive_mode_is_off)
{
    sim_prepare(WITH_ARCHIVE, SHORT_FAULT "checks: { restore: {} }\n");
    SIM_RULE(.method = "postgres.state", .reply = "{'settings':{'archive_mode':'off'}}");
    ASSERT_RUN(EXIT_REFUSED, "archive_mode is off on n1");
    ASSERT_SENT(0, "archive.backup", NULL);
    sim_prepare(WITH_ARCHIVE, SHORT_FAULT);
    SIM_RULE(.method = "postgres.state", .reply = "{'settings':{'archive_mode':'off'}}");
    ASSERT_PASSES();
}
END_TEST

START_TEST(an_archive_that_is_only_listed_is_checked_but_not_tested)
{
    static const char section[] = "archive: { tool: wal-g, program: /wal-g, list-only: yes }\n";

    sim_prepare(section, SHORT_FAULT);
    SIM_RULE(.method = "archive.list", .node = "n1", .reply = LISTED("000000010000000000000090"));
    ASSERT_RUN(EXIT_REFUSED, "lies beyond the primary's position");
    sim_prepare(section, SHORT_FAULT);
    ASSERT_PASSES();
    sim_prepare(section, SHORT_FAULT "checks: { restore: {} }\n");
    ASSERT_RUN(EXIT_REFUSED, "has list-only");
    ck_assert(sim_run.result.unsupported);
}
END_TEST

START_TEST(a_policy_that_does_not_let_the_primary_list_only_warns)
{
    sim_prepare("archive: { tool: pgbackrest, program: /pgbackrest }\n", SHORT_FAULT);
    SIM_RULE(.method = "archive.ask", .node = "n1", .status = STATUS_REFUSED);
    ASSERT_RUN(EXIT_PASS, "to the members' policies");
    ASSERT_SENT(1, "archive.list", NULL);
}
END_TEST

/* ---- an archive that cannot be examined ---- */

#define ARCHIVES "{'settings':{'archive_mode':'on', 'archive_command':'push %p'}}"
#define FAILOVER "method: [" KILL_PRIMARY "]\n"
#define UNEXAMINED "an archive that Ordeal cannot examine: "

static void prepare_archiving(const char *topology, const char *scenario, const char *server)
{
    sim_prepare(topology, scenario);
    SIM_RULE(.method = "postgres.preflight", .reply = server);
}

START_TEST(without_a_section_a_failover_needs_the_users_word)
{
    prepare_archiving("", FAILOVER, ARCHIVES);
    ASSERT_RUN(EXIT_REFUSED, UNEXAMINED "the topology has no archive section");
    ASSERT_SENT(0, "load.prepare", NULL);
    prepare_archiving("own-archive: yes\n", FAILOVER, ARCHIVES);
    ASSERT_PASSES();
    prepare_archiving("", FAILOVER, "{'settings':{'archive_mode':'off'}}");
    ASSERT_PASSES();
    prepare_archiving("", FAILOVER, "{'settings':{'archive_mode':'on', 'archive_command':':'}}");
    ASSERT_PASSES();
}
END_TEST

START_TEST(the_gate_goes_by_the_target_and_not_by_the_expectation)
{
    static const char *const refused[] = {
        ("method: [{ fault: process.freeze, target: n1, with: { process: postmaster }, for: 1s,"
         " expect: { failover: no } }]\n"),
        "method: [{ fault: process.kill, target: { role: any, process: postmaster } }]\n",
        "method: [{ fault: network.partition, target: { link: primary -> standby }, for: 1s }]\n",
        "method: [{ switchover: yes }]\n", MOVE};

    for (size_t i = 0; i < countof(refused); i++) {
        prepare_archiving(WITH_ACTION, refused[i], ARCHIVES);
        ASSERT_RUN(EXIT_REFUSED, UNEXAMINED);
    }
    prepare_archiving("", SHORT_FAULT, ARCHIVES);
    ASSERT_RUN(EXIT_PASS, "the topology has no archive section");
}
END_TEST

START_TEST(an_archive_that_cannot_be_listed_needs_it_too)
{
    for (int own = 0; own < 2; own++) {
        prepare_archiving(own ? WITH_ARCHIVE "own-archive: yes\n" : WITH_ARCHIVE, FAILOVER,
                          ARCHIVES);
        SIM_RULE(.method = "archive.list", .status = STATUS_FAILED);
        SIM_RULE(.method = "archive.scan", .status = STATUS_NOT_FOUND);
        ASSERT_RUN(own ? EXIT_PASS : EXIT_REFUSED,
                   own ? "passed" : UNEXAMINED "could not list its WAL");
    }
    prepare_archiving(WITH_ARCHIVE, FAILOVER, ARCHIVES);
    ASSERT_PASSES();
}
END_TEST

START_TEST(so_does_a_section_that_describes_another_place)
{
    for (int there = 0; there < 2; there++) {
        prepare_archiving(WITH_ARCHIVE, FAILOVER,
                          "{'settings':{'archive_mode':'on', 'archive_command':'push %p'},"
                          " 'archiver':{'waiting':0, 'waiting_s':0, 'timeout_s':60, 'failing':null,"
                          " 'last':'000000010000000000000001'}}");
        SIM_RULE(.method = "archive.list",
                 .reply = there ? LISTED("000000010000000000000001") : "{'files':[]}");
        ASSERT_RUN(there ? EXIT_PASS : EXIT_REFUSED, there ? "passed" : "but not to the place");
    }
}
END_TEST

START_TEST(the_users_word_does_not_override_evidence)
{
    prepare_archiving(WITH_ARCHIVE "own-archive: yes\n", FAILOVER, ARCHIVES);
    SIM_RULE(.method = "archive.list", .reply = LISTED("000000010000000000000090"));
    ASSERT_RUN(EXIT_REFUSED, "another cluster has written to the archive");
}
END_TEST

TEST_MAIN("origin", 60, NULL, sim_remove, without_a_section_a_failover_needs_the_users_word,
          the_gate_goes_by_the_target_and_not_by_the_expectation,
          an_archive_that_cannot_be_listed_needs_it_too,
          so_does_a_section_that_describes_another_place, the_users_word_does_not_override_evidence,
          a_policy_that_does_not_let_the_primary_list_only_warns,
          an_archive_that_is_only_listed_is_checked_but_not_tested,
          a_run_without_archive_checks_is_refused_too, the_topology_accepts_a_doubt,
          without_a_listing_the_current_segment_decides, an_unreadable_archive_only_warns,
          no_backup_is_taken_while_archive_mode_is_off)
