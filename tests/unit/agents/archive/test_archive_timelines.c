/* SPDX-License-Identifier: MIT */
/* tier: full */
/* takes: 40 s */
/* With real archivers, no promotion takes a timeline that an unreadable archive has. */
#include <stdcountof.h>
#include <string.h>

#include "lib/data/json.h"
#include "tests/support/agents/archive_site.h"
#include "tests/support/commands.h"
#include "tests/support/suite.h"

#define WAL_DIRECTORY "$(find archive -maxdepth 3 -name wal_005 -o -name '[0-9][0-9]-1')"

static const char *command_of(const char *text)
{
    return archiver_command(site.arena, text, &site.use);
}

static void set_own_command(const char *command)
{
    site_sql(TEXT("ALTER SYSTEM SET restore_command = $$%s$$", command));
}

/* As a restore that was given up has left it. It forks after all WAL of the server. */
static void archive_second_timeline(void)
{
    const char *push = command_of(site.use.archiver->archive_command);

    site_shell(TEXT("printf '1\\t0/F0000000\\tno recovery target specified\\n' >00000002.history;"
                    "%.*s $PWD/00000002.history",
                    (int) (strlen(push) - strlen("\"%p\"")), push));
}

static const char *checksum_of_data(void)
{
    return site_shell(TEXT("find %s -type f | sort | xargs cksum | cksum", site.server.data));
}

static void archive_and_fence(void)
{
    site_archive_and_stop();
    site.session.is_database = true;
    site.session.address = "127.0.0.1"; /* the fence waits until that port is closed */
    SUCCEEDS(site_call("postgres.fence", json_object(), NULL));
}

static void stop_and_keep(const char *method)
{
    site_sql("CREATE TABLE kept AS SELECT generate_series(1, 1000) AS n");
    archive_and_fence();
    SUCCEEDS(site_call(method, json_pack("{s:i}", "timeline", 1), NULL));
}

static enum status promote_kept(bool from_copy, int used)
{
    json_t *params = json_pack("{s:i, s:b, s:s}", "timeline", 1, "from_copy", from_copy,
                               "restore_command", command_of(site.use.archiver->restore_command));

    json_object_set_new(params, "used", json_integer(used));
    json_object_set_new(params, "missing", json_integer(site.use.archiver->missing));
    return site_call("postgres.promote-kept", params, NULL);
}

static void changes_nothing(bool from_copy)
{
    const char *before = checksum_of_data();

    ck_assert_int_eq(promote_kept(from_copy, 1), STATUS_FAILED);
    ck_assert_msg(strstr(site.problem.message, "whether it has timeline") != NULL, "%s",
                  site.problem.message);
    ck_assert_ptr_nonnull(strstr(site.problem.hint, "repeat the command"));
    ck_assert_str_eq(checksum_of_data(), before);
}

static void starts_on_timeline(const char *digits)
{
    throwaway_restart(&site.server);
    site_shell("until [ $(psql -XAtc 'SELECT pg_is_in_recovery()') = f ]; do sleep 0.05; done");
    ck_assert_str_eq(site_sql("SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)"), digits);
    ck_assert_str_eq(site_sql("SELECT sum(n) FROM kept"), "500500");
}

START_TEST(the_kept_member_waits_for_a_readable_archive)
{
    /* This wrapper has one exit code for all failures. */
    set_own_command(TEXT("%s || exit 1", command_of(site.use.archiver->restore_command)));
    stop_and_keep("postgres.keep");
    archive_second_timeline();

    site_shell("chmod 0 " WAL_DIRECTORY);
    changes_nothing(false);
    site_shell("chmod 700 " WAL_DIRECTORY "; chmod 0 $(find archive -name '00000002.history*')");
    changes_nothing(false);
    must_shell("chmod 600 $(find " HOME " -name '00000002.history*'); cd " HOME
               "; mv archive away");
    changes_nothing(false);
    site_shell("mv away archive");

    SUCCEEDS(promote_kept(false, 1));
    starts_on_timeline("00000003");
    site_archive_and_stop();
}
END_TEST

START_TEST(a_member_keeps_its_data_until_the_copy_can_be_promoted)
{
    stop_and_keep("postgres.set-aside");
    SUCCEEDS(promote_kept(true, 1));
    starts_on_timeline("00000002");
    archive_and_fence();

    site_shell("chmod 0 " WAL_DIRECTORY);
    changes_nothing(true);
    site_shell("chmod 700 " WAL_DIRECTORY);
    SUCCEEDS(promote_kept(true, 1));
    starts_on_timeline("00000003");
}
END_TEST

/* WAL-G cannot tell a volume that is not mounted from an empty archive. */
START_TEST(an_empty_archive_replaces_a_lost_one)
{
    stop_and_keep("postgres.keep");
    site_shell("rm -r archive/*");
    if (site_is("pgbackrest")) {
        changes_nothing(false);
        site_shell(
            "./archiver --config=$PWD/pgbackrest.conf --stanza=main --no-online stanza-create");
    }
    SUCCEEDS(promote_kept(false, 4));
    starts_on_timeline("00000005");
}
END_TEST

START_TEST(a_restored_server_knows_the_timelines_although_its_command_fails)
{
    set_own_command(
        TEXT("[ %%f != 00000002.history ] && %s", command_of(site.use.archiver->restore_command)));
    site_back_up();
    site_sql("CREATE TABLE kept AS SELECT generate_series(1, 1000) AS n");
    site_archive_and_stop();
    archive_second_timeline();
    must_shell("rm -r %s", site.server.data);

    site_shell("chmod 0 $(find archive -name '00000002.history*')");
    ck_assert_int_eq(site_restore_member("postgres.restore", NULL), STATUS_FAILED);
    ck_assert_ptr_nonnull(strstr(site.problem.message, "whether it has timeline 2"));
    site_shell("chmod 600 $(find archive -name '00000002.history*')");
    SUCCEEDS(site_restore_member("postgres.restore", NULL));
    starts_on_timeline("00000003");
}
END_TEST

START_TEST(the_trial_fails_where_the_restore_would)
{
    site_back_up();
    SUCCEEDS(site_restore_member("archive.trial", NULL));

    site_shell(TEXT("cp %s/postgresql.conf sound; echo 'work_mem = (' >>%s/postgresql.conf",
                    site.server.data, site.server.data));
    ck_assert_int_eq(site_restore_member("archive.trial", NULL), STATUS_FAILED);
    ck_assert_ptr_nonnull(strstr(site.problem.message, "could not read the setting"));
    site_shell(TEXT("cp sound %s/postgresql.conf", site.server.data));

    archive_second_timeline();
    site_shell("chmod 0 $(find archive -name '00000002.history*')");
    ck_assert_int_eq(site_restore_member("archive.trial", NULL), STATUS_FAILED);
    ck_assert_ptr_nonnull(strstr(site.problem.message, "whether it has timeline 2"));
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    const TTest *const tests[] = {the_kept_member_waits_for_a_readable_archive,
                                  a_member_keeps_its_data_until_the_copy_can_be_promoted,
                                  an_empty_archive_replaces_a_lost_one,
                                  a_restored_server_knows_the_timelines_although_its_command_fails,
                                  the_trial_fails_where_the_restore_would};
    enum { COUNT = countof(tests) };

    if (why != NULL)
        return run_suite_unless(why, "timelines", 1, NULL, NULL, NULL, 0);
    return site_run("wal-g", "wal-g", 60, tests, COUNT) |
           site_run("pgbackrest", "pgbackrest", 60, tests, COUNT);
}
