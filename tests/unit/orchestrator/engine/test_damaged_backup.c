/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Base backups in which pgBackRest has found page checksum errors, in simulated runs. */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/pg/backup_mark.h"
#include "tests/support/sim/sim_run.h"

#define PGBACKREST                                                                                 \
    "archive: { tool: pgbackrest, program: /pgbackrest, config: /p.conf, files: /archive }\n"
#define CHECKS(checks) "method: [{ pause: 1s }]\nchecks: { " checks " }\n"
#define FROM(which) CHECKS("restore: { from: " which " }")
#define ERASE_ALL                                                                                  \
    "method: [{ fault: node.erase, target: { role: database, mode: all } }]\n"                     \
    "checks: { recovery: {} }\n"
#define ERRORS_IN(name) "pgbackrest found page checksum errors in base backup " name

/* A letter for each backup, the oldest first: s is sound and d damaged. Capitals are Ordeal's. */
static const char *kinds;

static void list_backups(struct sim_message *message)
{
    json_t *backups = json_array();
    OWNED_JSON json_t *info = json_pack("[{s:o}]", "backup", backups);

    for (int i = 0; i < sim.backups; i++)
        json_array_append_new(
            backups,
            sim_json("{'label':'b%d', 'error':%s, 'timestamp':{'stop':%d}, 'annotation':{%s},"
                     "'archive':{'start':'000000010000000000000003'}}",
                     i + 1, strchr("dD", kinds[i]) != NULL ? "true" : "false", i + 1,
                     strchr("SD", kinds[i]) != NULL ? "'" BACKUP_MARK "':'yes'" : ""));
    OWNED_MEMORY char *text = json_dumps(info, 0);
    json_object_set_new(message->reply, "text", json_string(text));
}

/* The first `existing` of them are there before the run. */
static void prepare(const char *scenario, const char *backups, int existing)
{
    sim_prepare(PGBACKREST, scenario);
    kinds = backups;
    sim.backups = existing;
    SIM_RULE(.method = "archive.ask", .edit = list_backups);
}

START_TEST(an_older_backup_does_not_pass_for_a_damaged_one)
{
    static const char *const cases[][3] = {
        {FROM("earlier"), "sd", ERRORS_IN("b2, which is the newest")},
        {FROM("earlier"), "d", ERRORS_IN("b1, which is the newest")},
        {FROM("earlier"), "sD", ERRORS_IN("b2, which is the newest")},
        {FROM("earlier"), "sdS", ERRORS_IN("b2")}};

    for (size_t i = 0; i < countof(cases); i++) {
        prepare(cases[i][0], cases[i][1], (int) strlen(cases[i][1]));
        ASSERT_RUN(EXIT_FAIL, cases[i][2]);
    }
    prepare(FROM("latest"), "sD", 1);
    ASSERT_RUN(EXIT_FAIL, ERRORS_IN("b2, which is the newest"));
}
END_TEST

START_TEST(a_newer_sound_backup_passes)
{
    prepare(FROM("earlier"), "ds", 2);
    ASSERT_RUN(EXIT_PASS, "base backup b1 does not count: it has page checksum errors");
    prepare(FROM("own"), "dS", 1);
    ASSERT_PASSES();
}
END_TEST

START_TEST(a_backup_of_an_earlier_run_does_not_hide_a_broken_job)
{
    static const char scenario[] = "method: [{ pause: 1s }]\nchecks: { backup: {} }\n";

    prepare(scenario, "SS", 1);
    ASSERT_RUN(EXIT_FAIL, "no base backup existed before the run, except those that Ordeal took");
}
END_TEST

START_TEST(without_a_list_the_restore_is_no_pass)
{
    prepare(FROM("own"), "S", 0);
    SIM_RULE(.method = "archive.ask", .phase = "checks", .status = STATUS_FAILED);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "whether the newest base backup is damaged");
}
END_TEST

START_TEST(a_damaged_backup_is_not_counted)
{
    prepare(CHECKS("backup: { keep: 2 }"), "sd", 2);
    ASSERT_RUN(EXIT_FAIL, "only 1 base backup, 2 required");
    prepare(CHECKS("archive: { earlier: 2 }"), "sdS", 2);
    ASSERT_RUN(EXIT_ABORTED, "need 2 base backups from before the run, but 1 were found");
}
END_TEST

START_TEST(a_damaged_backup_of_the_run_stops_it)
{
    prepare(FROM("own"), "sD", 1);
    ASSERT_RUN(EXIT_ABORTED, "no fault was injected: " ERRORS_IN("b2"));
}
END_TEST

START_TEST(nothing_is_erased_after_a_damaged_backup)
{
    prepare(ERASE_ALL, "sD", 1);
    ASSERT_RUN(EXIT_ABORTED, "no fault was injected: " ERRORS_IN("b2"));
    ASSERT_SENT(0, "fault.inject", NULL);
    prepare(ERASE_ALL, "dS", 1);
    ASSERT_PASSES();
}
END_TEST

START_TEST(a_damaged_backup_is_not_left_to_the_next_run)
{
    prepare(CHECKS("archive: {}"), "D", 1);
    sim_run.options.backed_up = true;
    ASSERT_RUN(EXIT_ABORTED, "the base backup of an earlier run is gone or unusable");
}
END_TEST

TEST_MAIN("damaged backup", 60, NULL, sim_remove, an_older_backup_does_not_pass_for_a_damaged_one,
          a_newer_sound_backup_passes, a_backup_of_an_earlier_run_does_not_hide_a_broken_job,
          without_a_list_the_restore_is_no_pass, a_damaged_backup_is_not_counted,
          a_damaged_backup_of_the_run_stops_it, nothing_is_erased_after_a_damaged_backup,
          a_damaged_backup_is_not_left_to_the_next_run)
