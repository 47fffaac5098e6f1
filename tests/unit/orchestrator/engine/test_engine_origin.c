/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The preflight on an archive that another cluster may use, in simulated runs. */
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

TEST_MAIN("origin", 60, NULL, sim_remove, a_policy_that_does_not_let_the_primary_list_only_warns,
          an_archive_that_is_only_listed_is_checked_but_not_tested,
          a_run_without_archive_checks_is_refused_too, the_topology_accepts_a_doubt,
          without_a_listing_the_current_segment_decides, an_unreadable_archive_only_warns,
          no_backup_is_taken_while_archive_mode_is_off)
