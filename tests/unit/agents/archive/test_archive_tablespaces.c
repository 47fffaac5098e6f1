/* SPDX-License-Identifier: MIT */
/* tier: full */
/*
 * Backups and restores of a server with tablespaces, through WAL-G, its stand-in and pgBackRest.
 * The server runs on the restoring host, so a restore that strays meets its files.
 */
#include <check.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agents/postgres/copy/data_layout.h"
#include "agents/postgres/copy/replace.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/agents/archive_site.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"
#include "topologies/archive/archiver.h"

#define LISTING "find " HOME "/volume %s/pg_tblspc -printf '%%p %%C@\\n' 2>&1 | sort"

/* Whatever its result, it changes nothing at the original paths, and leaves nothing. */
static enum status restore(json_t **ret_result)
{
    must_shell(LISTING " >" HOME "/before", site.server.data);
    enum status status = site_restore(true, ret_result);
    must_shell(LISTING " | diff " HOME "/before - >&2", site.server.data);
    must_shell("! ls -d " COPY "* >&2");
    return status;
}

/* amcheck reads every table and index, and the new backup every file. */
static void restores(void)
{
    json_t *result = NULL;

    SUCCEEDS(restore(&result));
    for (size_t i = 0; i < 3; i++) {
        const json_t *one = json_array_get(json_object_get(result, "examined"), i);
        ck_assert_msg(json_flag(one, "ok", false), "%s", json_dumps(one, 0));
    }
}

START_TEST(beside_the_original)
{
    site_add_tablespace("extra", EXTRA);
    site_add_tablespace("spaced", HOME "/volume/a b=c");
    site_back_up();
    site_sql("INSERT INTO extra VALUES (0)");
    site_archive_and_stop();
    restores();
}
END_TEST

START_TEST(on_a_node_without_these_paths)
{
    site_add_tablespace("extra", EXTRA);
    site_back_up();
    site_archive_and_stop();
    must_shell("rm -r " HOME "/volume/* %s", site.server.data);
    restores();
}
END_TEST

START_TEST(inside_the_data_directory_and_in_place)
{
    must_shell("install -d -o postgres %s/more", site.server.data);
    site_add_tablespace("inside", TEXT("%s/more/inside", site.server.data));
    site_add_tablespace("in_place", "");
    if (site_is("pgbackrest")) {
        ck_assert_int_eq(site_try_backup(), STATUS_FAILED);
        ck_assert_msg(strstr(site.problem.message, "pg_tblspc") != NULL, "%s",
                      site.problem.message);
        return;
    }
    site_back_up();
    site_add_tablespace("later", "");
    site_archive_and_stop();
    restores();
}
END_TEST

START_TEST(dropped_after_the_backup)
{
    site_add_tablespace("extra", EXTRA);
    site_back_up();
    site_sql("DROP TABLE extra");
    site_sql("DROP TABLESPACE extra");
    site_archive_and_stop();
    restores();
}
END_TEST

START_TEST(created_after_the_backup)
{
    site_back_up();
    site_add_tablespace("extra", EXTRA);
    site_archive_and_stop();
    ck_assert_int_eq(restore(NULL), STATUS_UNSUPPORTED);
    ck_assert_msg(strstr(site.problem.message, EXTRA) != NULL, "%s", site.problem.message);
    ck_assert_ptr_nonnull(strstr(site.problem.hint, "later base backup"));
}
END_TEST

START_TEST(a_delta_of_a_backup_with_other_tablespaces)
{
    if (!site_is("wal-g"))
        return;
    site_configure("WALG_DELTA_MAX_STEPS: 3\n");
    site_add_tablespace("extra", EXTRA);
    site_add_tablespace("old", HOME "/volume/old");
    site_back_up();
    site_sql("DROP TABLE old");
    site_sql("DROP TABLESPACE old");
    must_shell("rmdir " HOME "/volume/old");
    site_add_tablespace("young", HOME "/volume/young");
    site_sql("INSERT INTO extra VALUES (0)");
    site_back_up();
    ck_assert_ptr_nonnull(strstr(site.use.backup, "_D_"));
    site_archive_and_stop();
    restores();
    site_configure("WALG_USE_REVERSE_UNPACK: true\n");
    restores();
}
END_TEST

START_TEST(a_backup_in_a_failover_storage)
{
    if (!site_is("wal-g"))
        return;
    site_add_tablespace("extra", EXTRA);
    site_back_up();
    site_archive_and_stop();
    must_shell("cd " HOME "; install -d -o postgres second; mv archive/basebackups_005 second");
    site_configure("WALG_FAILOVER_STORAGES: { second: { WALG_FILE_PREFIX: " HOME "/second } }\n");
    restores();
}
END_TEST

START_TEST(the_latest_backup_without_its_name)
{
    site_add_tablespace("extra", EXTRA);
    site_back_up();
    site_archive_and_stop();
    site.use.backup = site.use.archiver->latest;
    restores();
}
END_TEST

START_TEST(a_damaged_description_of_a_backup_is_a_failure)
{
    if (site.use.archiver->find_places == NULL)
        return;
    site_back_up();
    must_shell("truncate -s 5 " HOME "/archive/basebackups_005/*.json");
    ck_assert_int_eq(archiver_fetch_aside(&site.use, &(struct archiver_asker){site_ask, NULL},
                                          json_own(site.arena, json_object()), &site.problem),
                     STATUS_FAILED);
    ck_assert_msg(strstr(site.problem.message, "is not JSON") != NULL, "%s", site.problem.message);
}
END_TEST

START_TEST(mappings_in_the_configuration_are_not_followed)
{
    if (!site_is("pgbackrest"))
        return;
    site_add_tablespace("extra", EXTRA);
    must_shell("cd " HOME "/volume; install -d -o postgres etc; mv %s/postgresql.conf etc; ln -s "
               "$PWD/etc/postgresql.conf %s",
               site.server.data, site.server.data);
    site_back_up();
    site_archive_and_stop();
    site_configure("tablespace-map=extra=" EXTRA "\nlink-all=y\ndelta=y\n");
    restores();
}
END_TEST

START_TEST(a_link_to_the_original_is_refused)
{
    json_t *params =
        json_pack("{s:i, s:s, s:s, s:[s, s, s, s]}", "within_ms", 180000, "restore_command",
                  "false", "data", COPY, "argv", "cp", "-aT", site.server.data, COPY);

    site_add_tablespace("extra", EXTRA);
    site_archive_and_stop();
    ck_assert_int_eq(site_call("archive.restore", params, NULL), STATUS_UNSUPPORTED);
    ck_assert_msg(strstr(site.problem.message, EXTRA ", outside") != NULL, "%s",
                  site.problem.message);
}
END_TEST

/* ---- in place, as after a disaster and for `rebuild: archive` ---- */

static void record_layout(struct data_layout *layout)
{
    SUCCEEDS(data_layout_read(site.arena, &site.session, layout, &site.problem));
    SUCCEEDS(data_layout_record(layout, &site.problem));
}

static void comes_back(const char *location, const char *data)
{
    struct data_layout layout;

    setenv("WALG_DOWNLOAD_CONCURRENCY", "1", 1); /* a prefetch would outlive the server */
    site_add_tablespace("extra", location);
    site_back_up();
    site_sql("INSERT INTO extra VALUES (0)");
    site_archive_and_stop();
    must_shell("[ %s = %s ] || mv %s %s", site.server.data, data, site.server.data, data);
    snprintf(site.server.data, sizeof site.server.data, "%s", data);
    record_layout(&layout);
    must_shell("rm -r %s", site.server.data);
    SUCCEEDS(site_restore_member("postgres.restore", NULL));
    throwaway_restart(&site.server);
    while (strcmp(site_sql("SELECT pg_is_in_recovery()"), "t") == 0)
        usleep(20000);
    ck_assert_str_eq(site_sql("SELECT count(*) FROM extra"), "1001");
    ck_assert_str_eq(site_sql("SELECT max(pg_tablespace_location(oid)) FROM pg_tablespace"),
                     location);
}

START_TEST(a_member_gets_its_tablespace_back)
{
    comes_back(EXTRA, TEXT("%s", site.server.data));
}
END_TEST

START_TEST(so_does_one_with_another_data_directory)
{
    if (site.use.archiver->stages_tablespaces)
        comes_back(EXTRA, TEXT("%s/other", site.server.folder));
}
END_TEST

START_TEST(a_member_gets_back_a_tablespace_in_its_data_directory)
{
    if (!site_is("pgbackrest"))
        comes_back(TEXT("%s/extra", site.server.data), TEXT("%s", site.server.data));
}
END_TEST

static enum status copy_nothing(void *, struct error *err)
{
    return error_set(err, STATUS_FAILED, "the copy was begun");
}

START_TEST(nothing_is_deleted_if_the_tablespace_cannot_be_staged)
{
    struct data_layout layout;

    if (!site.use.archiver->stages_tablespaces)
        return;
    ck_assert_int_eq(mount("tmpfs", HOME "/volume", "tmpfs", 0, "size=8t,mode=755"), 0);
    site_add_tablespace("extra", EXTRA);
    const char *oid = site_sql("SELECT max(oid) FROM pg_tablespace");
    json_t *source = json_pack("{s:{s:{s:s, s:I}}}", "tablespaces", oid, "location", EXTRA, "bytes",
                               (json_int_t) 1 << 42);
    site_archive_and_stop();
    record_layout(&layout);
    enum status status = replace_data(&(struct replacement){.layout = &layout,
                                                            .source = json_own(site.arena, source),
                                                            .from_archive = true,
                                                            .copy = copy_nothing},
                                      &site.problem);
    ck_assert_int_eq(umount(HOME "/volume"), 0);
    ck_assert_msg(status == STATUS_REFUSED, "%s", site.problem.message);
    must_shell("test -f %s/PG_VERSION", site.server.data);
}
END_TEST

/* ---- the sessions of a backup ---- */

static void set_limits(void)
{
    site_sql("ALTER ROLE postgres SET default_transaction_isolation = serializable;"
             "ALTER ROLE postgres SET default_transaction_read_only = on;"
             "ALTER ROLE postgres SET lock_timeout = 1;"
             "ALTER ROLE postgres SET statement_timeout = 1");
}

START_TEST(a_backup_overrides_the_limits_of_its_role)
{
    if (test_postgres_version() >= 14)
        site_sql("ALTER ROLE postgres SET idle_session_timeout = 100");
    set_limits();
    site_back_up();
    must_shell("! ls %s/*.pg_service.conf", site.server.folder);
}
END_TEST

START_TEST(a_service_of_its_own_is_kept_and_the_error_quoted)
{
    if (!site_is("wal-g"))
        return;
    must_shell("printf '[own]\\noptions=-c statement_timeout=1\\n' >" HOME "/services");
    site_configure("PGSERVICE: own\nPGSERVICEFILE: " HOME "/services\n");
    ck_assert_int_eq(site_try_backup(), STATUS_FAILED);
    ck_assert_msg(strstr(site.problem.message, "due to statement timeout") != NULL, "%s",
                  site.problem.message);
}
END_TEST

static int run_with(const char *name, const char *path)
{
    const TTest *const tests[] = {beside_the_original,
                                  on_a_node_without_these_paths,
                                  inside_the_data_directory_and_in_place,
                                  dropped_after_the_backup,
                                  created_after_the_backup,
                                  the_latest_backup_without_its_name,
                                  a_delta_of_a_backup_with_other_tablespaces,
                                  a_backup_in_a_failover_storage,
                                  a_damaged_description_of_a_backup_is_a_failure,
                                  mappings_in_the_configuration_are_not_followed,
                                  a_link_to_the_original_is_refused,
                                  a_member_gets_its_tablespace_back,
                                  so_does_one_with_another_data_directory,
                                  a_member_gets_back_a_tablespace_in_its_data_directory,
                                  nothing_is_deleted_if_the_tablespace_cannot_be_staged,
                                  a_backup_overrides_the_limits_of_its_role,
                                  a_service_of_its_own_is_kept_and_the_error_quoted};

    return site_run(name, path, 200, tests, countof(tests));
}

int main(void)
{
    const char *why = throwaway_isolate();
    OWNED_MEMORY char *stand_in = realpath("tests/doubles/wal-g", NULL);

    if (why != NULL)
        return run_suite_unless(why, "tablespaces", 1, NULL, NULL, NULL, 0);
    return run_with("stand-in", stand_in) | run_with("wal-g", "wal-g") |
           run_with("pgbackrest", "pgbackrest");
}
