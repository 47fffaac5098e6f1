/* SPDX-License-Identifier: MIT */
/* tier: full */
/* Rewinds, rebuilds and restores of members whose data are not simply one directory. */
#include <sched.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/postgres_fixture.h"
#include "tests/support/suite.h"
#include "topologies/archive/archiver.h"

enum { N1, N2 };

static struct postgres_fixture *fixture;

#define TEXT(...) arena_printf(fixture->arena, __VA_ARGS__)

static const char *home(size_t server)
{
    return fixture->servers[server].home;
}

static const char *query(size_t server, const char *sql)
{
    return postgres_fixture_query(fixture, server, sql);
}

/* In the directory that holds the server's data directory, `data`. */
static void as_root(size_t server, const char *script)
{
    must_shell("set -e; cd %s; %s", home(server), script);
}

static void as_owner(size_t server, const char *script)
{
    as_root(server, TEXT("runuser -u postgres -- sh -ec '%s'", script));
}

static void call(size_t server, const char *method, json_t *params)
{
    json_decref(postgres_fixture_call(fixture, server, method, params));
}

static json_t *from(size_t source)
{
    return json_pack("{s:s}", "source", fixture->servers[source].name);
}

static void refused(size_t server, const char *method, json_t *params, const char *words)
{
    OWNED_JSON json_t *result = NULL;
    struct error err = {0};

    ck_assert_int_ne(postgres_fixture_try(fixture, server, method, params, &result, &err),
                     STATUS_OK);
    ck_assert_msg(strstr(err.message, words) != NULL, "%s", err.message);
}

static void volume(size_t server, const char *name, const char *size)
{
    as_root(server, TEXT("mkdir -p %s; mount -t tmpfs -o size=%s,mode=700 none %s;"
                         "chown postgres %s; mkdir -m 700 %s/lost+found",
                         name, size, name, name, name));
}

static void setup(void)
{
    ck_assert_int_eq(unshare(CLONE_NEWNS), 0);
    ck_assert_int_eq(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    fixture = postgres_fixture_new(2);
    query(N1, "CREATE TABLE public.rows AS SELECT 0 AS n");
    postgres_fixture_wait(fixture, N2, "SELECT count(*) FROM pg_class WHERE relname = 'rows'", "1");
}

static void teardown(void)
{
    must_shell("findmnt -rno TARGET | grep ^%s/ | sort -r | xargs -r umount -l", fixture->folder);
    postgres_fixture_free(fixture);
}

static void starts_and_follows(size_t server, size_t primary)
{
    call(server, "postgres.start", NULL);
    query(primary, "INSERT INTO public.rows VALUES (1)");
    postgres_fixture_wait(fixture, server, "SELECT sum(n) FROM public.rows",
                          query(primary, "SELECT sum(n) FROM public.rows"));
    as_root(server, "test -z \"$(find . -name '*ordeal-new*' -o -name '*.keep*' -o -name "
                    "'*ordeal-restoring')\"");
}

static void record_layout(size_t server)
{
    call(server, "postgres.start", NULL);
    call(server, "postgres.preflight", NULL);
    call(server, "postgres.stop", NULL);
}

/* Both servers are on one host, so n2 gets the tablespace in a location of its own. */
static void add_tablespace(const char *on_n1, const char *on_n2)
{
    call(N2, "postgres.stop", NULL);
    as_owner(N1, TEXT("mkdir -p %s", on_n1));
    query(N1, TEXT("CREATE TABLESPACE extra LOCATION '%s/%s'", home(N1), on_n1));
    query(N1, "ALTER TABLE public.rows SET TABLESPACE extra");
    as_owner(N2, TEXT("mkdir -p %s/PG_%d_stale; ln -s %s/%s data/pg_tblspc/%s", on_n2,
                      fixture->version, home(N2), on_n2,
                      query(N1, "SELECT oid FROM pg_tablespace WHERE spcname = 'extra'")));
}

static void fail_over(void)
{
    call(N2, "postgres.receiver", NULL);
    query(N1, "INSERT INTO public.rows VALUES (666)");
    call(N1, "postgres.fence", NULL);
    call(N2, "postgres.promote", NULL);
}

START_TEST(a_tablespace_on_its_own_volume_outlives_the_data_directory)
{
    volume(N2, "a=b", "64M");
    add_tablespace("extra", "a=b");
    as_owner(N2, "mkdir a=b/PG_9.6_201608131 data.ordeal-new");
    refused(N2, "postgres.rewind", from(N1), "pg_rewind would delete or fail on");
    call(N2, "postgres.rebuild", from(N1));
    record_layout(N2);
    as_owner(N2, "rm -r data");
    call(N2, "postgres.rebuild", from(N1));
    as_owner(N2, "test -d a=b/PG_9.6_201608131; test ! -e a=b/*stale");
    starts_and_follows(N2, N1);
    ck_assert_str_eq(
        query(N2, "SELECT pg_tablespace_location(oid) FROM pg_tablespace WHERE spcname = 'extra'"),
        TEXT("%s/a=b", home(N2)));
    call(N2, "postgres.stop", NULL);
    as_root(N2, "umount a=b");
    refused(N2, "postgres.rebuild", from(N1),
            "a=b, which holds data of the server, is not mounted");
}
END_TEST

START_TEST(a_tablespace_inside_the_data_directory)
{
    add_tablespace("data/more/extra", "data/more/extra");
    call(N2, "postgres.rebuild", from(N1));
    starts_and_follows(N2, N1);
}
END_TEST

START_TEST(the_tablespace_of_another_server_is_not_touched)
{
    add_tablespace("extra", "extra");
    as_owner(N2, "rm data/pg_tblspc/*");
    refused(N2, "postgres.rebuild", from(N1), "is not known to be this member's");
    ck_assert_str_eq(query(N1, "SELECT count(*) FROM public.rows"), "1");
    as_owner(N2, "test -f data/PG_VERSION");
}
END_TEST

START_TEST(links_come_back_on_an_erased_volume)
{
    call(N2, "postgres.stop", NULL);
    as_owner(N2,
             "mkdir -p volume/15 volume/logs; mv data volume/15/main; ln -s volume/15/main data;"
             "mv data/pg_wal wal; ln -s ../../../wal data/pg_wal; ln -s ../../logs data/log");
    call(N2, "postgres.rebuild", from(N1));
    record_layout(N2);
    as_root(N2, "rm -r volume; mkdir volume");
    call(N2, "postgres.rebuild", from(N1));
    as_owner(N2, "test -L data; test -L data/pg_wal; touch data/log/new;"
                 "test -f volume/logs/new; test -d wal/archive_status");
    starts_and_follows(N2, N1);
}
END_TEST

START_TEST(pg_wal_as_a_mount_point)
{
    call(N2, "postgres.stop", NULL);
    volume(N2, "data/pg_wal", "64M");
    volume(N2, "data/dumps", "1M");
    as_root(N2, "touch data/dumps/monday");
    call(N2, "postgres.rebuild", from(N1));
    as_root(N2, "test -d data/pg_wal/lost+found; test -f data/dumps/monday");
    starts_and_follows(N2, N1);
}
END_TEST

static void move_to_volume(const char *size)
{
    call(N2, "postgres.stop", NULL);
    as_owner(N2, "mv data/pg_wal wal; ln -s $PWD/wal data/pg_wal; mv data before");
    volume(N2, "data", size);
    as_owner(N2, "cp -a before/. data");
}

START_TEST(without_room_for_two_copies_it_checks_first)
{
    json_t *hurried = json_pack("{s:s, s:b}", "source", "n1", "keep_old", true);

    move_to_volume("50M");
    refused(N2, "postgres.rebuild", hurried, "too short for the copy");
    as_owner(N2, "test -f data/PG_VERSION");
    call(N2, "postgres.rebuild", from(N1));
    starts_and_follows(N2, N1);
    call(N2, "postgres.stop", NULL);
    query(N1, "CREATE TABLE public.big WITH (fillfactor = 10) AS SELECT repeat('x', 900)"
              " FROM generate_series(1, 4000)");
    refused(N2, "postgres.rebuild", from(N1), "even without the old data");
    as_owner(N1, "sed -i /replication/d data/pg_hba.conf");
    query(N1, "DROP TABLE public.big");
    call(N1, "postgres.stop", NULL);
    call(N1, "postgres.start", NULL);
    refused(N2, "postgres.rebuild", from(N1), "replication connections");
    as_owner(N2, "test -f data/PG_VERSION");
}
END_TEST

static void add_own_files(size_t server, int megabytes)
{
    as_owner(server,
             TEXT("cd data; mkdir conf.d ../logs; echo work_mem=%dMB >conf.d/n%zu.conf;"
                  "echo temp_buffers=%dMB >local.settings; echo %d >../own.key; echo >ca.crt;"
                  "chmod 400 ca.crt; ln -s ../own.key server.key; ln -s ../logs log;"
                  "echo \"include_dir = \\047conf.d\\047\" >>postgresql.conf;"
                  "echo \"include = \\047local.settings\\047\" >>postgresql.conf",
                  megabytes, server + 1, megabytes, megabytes));
    call(server, "postgres.preflight", NULL);
}

static void has_own_files(void)
{
    starts_and_follows(N1, N2);
    ck_assert_str_eq(query(N1, "SHOW work_mem"), "11MB");
    ck_assert_str_eq(query(N1, "SHOW temp_buffers"), "11MB");
    as_owner(N1, "test -L data/log; test -L data/server.key; grep -qx 11 data/server.key;"
                 "test ! -w data/ca.crt");
}

START_TEST(no_copy_deletes_a_file_that_is_not_the_servers)
{
    static const char *const methods[] = {"postgres.rewind", "postgres.rebuild"};

    as_owner(N2, "mkdir data/scripts; echo theirs >data/scripts/run");
    fail_over();
    for (size_t i = 0; i < countof(methods); i++) {
        as_owner(N1, "cd data; rm -rf scripts; mkdir scripts; echo own >scripts/run;"
                     "echo only >scripts/other; echo only >notes");
        call(N1, methods[i], from(N2));
        as_owner(N1, "cd data/scripts; grep -qx theirs run; grep -qx own run.before-*;"
                     "test -s other; test -s ../notes; test ! -e ../../ordeal-aside.n1");
    }
}
END_TEST

START_TEST(links_and_included_files_stay_the_nodes_own)
{
    add_own_files(N1, 11);
    add_own_files(N2, 22);
    fail_over();
    call(N1, "postgres.rewind", from(N2));
    has_own_files();
    call(N1, "postgres.stop", NULL);
    call(N1, "postgres.rebuild", from(N2));
    has_own_files();
    call(N1, "postgres.stop", NULL);
    as_owner(N1, "rm -r data");
    call(N1, "postgres.rebuild", from(N2));
    has_own_files();
}
END_TEST

START_TEST(a_killed_standby_is_rewound)
{
    call(N2, "postgres.fence", NULL);
    call(N2, "postgres.rewind", from(N1));
    starts_and_follows(N2, N1);
}
END_TEST

static void start_as_debian_does(void)
{
    as_owner(N1, TEXT("%s/pg_ctl start -w -s -D data -l log -o \"-c config_file=$PWD/main.conf\""
                      " >/dev/null 2>&1",
                      fixture->bin));
}

/* Its restore_command provides WAL that the rewind needs. */
START_TEST(a_rewind_with_the_configuration_elsewhere)
{
    call(N1, "postgres.stop", NULL);
    as_owner(N1, "mv data/postgresql.conf main.conf; mkdir archive;"
                 "echo \"hba_file = \\047$PWD/data/pg_hba.conf\\047\ndata_directory = "
                 "\\047$PWD/data\\047\nrestore_command = \\047test x\\$WALG_DOWNLOAD_CONCURRENCY = "
                 "x1 && cp $PWD/archive/%f %p\\047\" >>main.conf");
    start_as_debian_does();
    query(N1, "CHECKPOINT");
    const char *needed = query(N1, "SELECT pg_walfile_name(pg_current_wal_lsn())");
    query(N1, "INSERT INTO public.rows VALUES (5)");
    postgres_fixture_wait(fixture, N2, "SELECT sum(n) FROM public.rows", "5");
    call(N2, "postgres.receiver", NULL);
    query(N1, "SELECT pg_switch_wal()");
    query(N1, "CHECKPOINT");
    fail_over();
    as_owner(N1, TEXT("mv data/pg_wal/%s archive", needed));
    call(N1, "postgres.rewind", from(N2));
    as_owner(N1, "test ! -e data/postgresql.conf");
    start_as_debian_does();
    starts_and_follows(N1, N2);
}
END_TEST

START_TEST(an_invalidated_slot_is_replaced)
{
    static const char status[] = "SELECT wal_status FROM pg_replication_slots";

    call(N2, "postgres.stop", NULL);
    query(N1, "ALTER SYSTEM SET max_slot_wal_keep_size = '1MB'");
    query(N1, "ALTER SYSTEM SET wal_keep_size = 0");
    call(N1, "postgres.stop", NULL);
    call(N1, "postgres.start", NULL);
    query(N1, "CREATE TABLE public.big AS SELECT generate_series(1, 100000)");
    query(N1, "CHECKPOINT");
    postgres_fixture_wait(fixture, N1, status, "lost");
    query(N1, "ALTER SYSTEM RESET ALL");
    query(N1, "SELECT pg_reload_conf()");
    OWNED_JSON json_t *state = postgres_fixture_call(fixture, N1, "postgres.state", NULL);
    call(N1, "postgres.slots", json_pack("{s:[s]}", "ensure", "n2"));
    ck_assert_str_eq(query(N1, status), "reserved");
    ck_assert(json_flag(json_object_get(state, "lost_slots"), "n2", false));
    call(N2, "postgres.rebuild", from(N1));
    starts_and_follows(N2, N1);
}
END_TEST

START_TEST(the_preflight_names_what_cannot_be_copied)
{
    volume(N2, "extra", "64M");
    add_tablespace("extra", "extra");
    call(N2, "postgres.rebuild", from(N1));
    as_owner(N2, "mv data/pg_xact xact; ln -s ../xact data/pg_xact");
    as_root(N2, "install -m 600 /dev/null data/postgresql.conf.bak");
    call(N2, "postgres.start", NULL);
    OWNED_JSON json_t *facts = postgres_fixture_call(fixture, N2, "postgres.preflight", NULL);
    OWNED_MEMORY char *text = json_dumps(json_object_get(facts, "layout"), 0);
    ck_assert_ptr_nonnull(text);
    ck_assert_ptr_nonnull(strstr(text, "data/pg_xact is a symbolic link"));
    ck_assert_ptr_nonnull(strstr(text, "data/postgresql.conf.bak cannot be read"));
    ck_assert_ptr_nonnull(strstr(text, TEXT("[\"the tablespace in %s/extra\"]", home(N2))));
}
END_TEST

/* As WAL-G's backup of a server whose pg_wal is a link. */
START_TEST(a_backup_without_pg_wal)
{
    json_t *params = from(N1);

    call(N2, "postgres.stop", NULL);
    call(N2, "postgres.rebuild", from(N1));
    as_owner(N2, "cp -a data backup; rm -r backup/pg_wal");
    json_object_set_new(params, "argv",
                        json_pack("[s, s, s, s]", "cp", "-a", TEXT("%s/backup/.", home(N2)),
                                  fixture->servers[N2].data));
    call(N2, "postgres.rebuild", params);
    as_owner(N2, "test -d data/pg_wal/archive_status");
}
END_TEST

static void back_up_with_pgbackrest(const struct archiver *archiver, const struct archive_use *use)
{
    as_owner(N1, TEXT("echo \"[global]\nrepo1-path=$PWD/repo\nlock-path=$PWD\nlog-level-file=off\n"
                      "start-fast=y\ncompress-type=none\n[main]\npg1-path=$PWD/data\n"
                      "pg1-socket-path=$PWD\npg1-port=%d\npg1-user=ordeal_admin\" >backrest.conf;"
                      "mv data/pg_wal wal; ln -s $PWD/wal data/pg_wal;"
                      "sed -i /^local/s/scram-sha-256/trust/ data/pg_hba.conf;"
                      "echo archive_mode=on >>data/postgresql.conf",
                      fixture->port));
    call(N1, "postgres.start", NULL);
    query(N1, TEXT("ALTER SYSTEM SET archive_command = '%s'",
                   archiver_text(fixture->arena, archiver->archive_command, use)));
    query(N1, "ALTER SYSTEM SET work_mem = '13MB'");
    query(N1, "SELECT pg_reload_conf()");
    as_owner(N1, "for step in stanza-create backup; do "
                 "pgbackrest --config=$PWD/backrest.conf --stanza=main $step; done");
}

START_TEST(a_restore_keeps_alter_system_and_the_wal_volume)
{
    const struct archiver *archiver = archiver_find("pgbackrest");
    const struct archive_use use = {.program = "pgbackrest",
                                    .config = TEXT("%s/backrest.conf", home(N1)),
                                    .stanza = "main",
                                    .data = fixture->servers[N1].data};

    call(N1, "postgres.stop", NULL);
    back_up_with_pgbackrest(archiver, &use);
    as_owner(N1, "mv backrest.conf away");
    query(N1, "INSERT INTO public.rows VALUES (7)");
    query(N1, "SELECT pg_switch_wal()");
    call(N1, "postgres.preflight", NULL);
    call(N1, "postgres.fence", NULL);
    as_owner(N1, "rm -r data; mv away backrest.conf; ls wal/archive_status/*.ready");
    must_shell("rm -f %s/.own-*",
               fixture->servers[N1].spool); /* only the backup has the settings */
    call(N1, "postgres.restore",
         json_pack("{s:o, s:s}", "argv", archiver_argv(archiver->fetch, &use), "restore_command",
                   archiver_text(fixture->arena, archiver->restore_command, &use)));
    as_owner(N1, "! ls wal/archive_status/*.ready");
    call(N1, "postgres.start", NULL);
    postgres_fixture_wait(fixture, N1, "SELECT pg_is_in_recovery()", "f");
    ck_assert_str_eq(query(N1, "SHOW work_mem"), "13MB");
    ck_assert_str_eq(query(N1, "SELECT sum(n) FROM public.rows"), "7");
    as_owner(N1, "test -L data/pg_wal");
}
END_TEST

/* Only postmaster.opts tells where that configuration is, and it goes with the data. */
START_TEST(a_restore_keeps_the_restore_command_of_a_configuration_elsewhere)
{
    json_t *params =
        json_pack("{s:[s, s, s, s], s:s}", "argv", "cp", "-a", TEXT("%s/backup/.", home(N1)),
                  fixture->servers[N1].data, "restore_command", "false");

    call(N1, "postgres.stop", NULL);
    as_owner(N1, "mv data/postgresql.conf main.conf; cp -a data backup; rm backup/postmaster.opts;"
                 "echo \"hba_file = \\047$PWD/data/pg_hba.conf\\047\ndata_directory = "
                 "\\047$PWD/data\\047\nrestore_command = own\" >>main.conf");
    start_as_debian_does();
    call(N1, "postgres.preflight", NULL);
    call(N1, "postgres.fence", NULL);
    as_owner(N1, "rm -r data; touch data");
    refused(N1, "postgres.restore", json_incref(params), "could not list");
    as_owner(N1, "rm data; mv main.conf away");
    refused(N1, "postgres.restore", json_incref(params),
            "could not read the setting restore_command");
    as_owner(N1, "mv away main.conf");
    call(N1, "postgres.restore", params);
    as_owner(N1, "test -e data/recovery.signal; ! grep restore_command data/postgresql.auto.conf");
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {a_tablespace_on_its_own_volume_outlives_the_data_directory,
                                  a_tablespace_inside_the_data_directory,
                                  the_tablespace_of_another_server_is_not_touched,
                                  links_come_back_on_an_erased_volume,
                                  pg_wal_as_a_mount_point,
                                  without_room_for_two_copies_it_checks_first,
                                  no_copy_deletes_a_file_that_is_not_the_servers,
                                  links_and_included_files_stay_the_nodes_own,
                                  a_killed_standby_is_rewound,
                                  a_rewind_with_the_configuration_elsewhere,
                                  an_invalidated_slot_is_replaced,
                                  the_preflight_names_what_cannot_be_copied,
                                  a_backup_without_pg_wal,
                                  a_restore_keeps_the_restore_command_of_a_configuration_elsewhere,
                                  a_restore_keeps_alter_system_and_the_wal_volume};

    postgres_fixture_reap();
    return run_suite("postgres rebuild", 120, setup, teardown, tests, countof(tests));
}
