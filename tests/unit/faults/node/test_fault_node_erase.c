/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* takes: 180 s */
/*
 * node.erase on a real standby, whose volume also holds a stopped cluster, an old archive and a
 * user's files. Its primary is on another file system. Some cases first exchange the two roles.
 */
#include <check.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agents/fault/fault_wal.h"
#include "faults/database.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/commands.h"
#include "tests/support/faults/disk_volume.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

#define TOP "/tmp/volume-xfs"
#define DATA TOP "/15/main"
#define ASIDE TOP "/ordeal-aside.test-erase/files"
#define AS_POSTGRES "setpriv --reuid postgres --regid postgres --init-groups "
#define ON_PRIMARY "psql -qAt -h 127.0.0.2 -U postgres -c "
#define ON_MEMBER "psql -qAt -h 127.0.0.1 -U postgres -c "
#define IS_BLOCKED "! " AS_POSTGRES "ls " DATA " 2>/dev/null"
#define UNTIL(test) "for i in $(seq 300); do " test " && break; sleep 0.1; done; " test

/* Of all that is not the member's data: type, owner, mode, and a checksum of the content. */
#define INVENTORY                                                                                  \
    "cd " TOP " && L='15/reports old-archive home .walg.json link 15/main/server.key "             \
    "15/main/scripts wal/notes space/PG_14_202107181' && "                                         \
    "{ find $L 15 -maxdepth 0; find $L -printf '%%p %%y %%U %%G %%m %%l\\n'; "                     \
    "stat -c '%%U %%a' 15 15/main wal space; find $L -type f -exec cksum {} +; } | sort"

extern const struct fault fault_node_erase;

static const struct fault *const fault = &fault_node_erase;
static const struct fault_volume volumes[] = {{"data", TOP}, {"spare", "/tmp/volume-ext4"}};
static const struct fault_peer peers[] = {
    {.name = "n1", .address = "127.0.0.2"},
    {.name = "n2", .address = "127.0.0.1"},
    {.name = "c1", .address = "127.0.0.3", .lacks_database = true}};
static struct fault_database database = {.port = THROWAWAY_PORT,
                                         .superuser = {.user = "postgres", .database = "postgres"}};
static struct disk_volume xfs, ext4;
static struct throwaway primary;
static struct fault_context context;

static void pg_ctl(const char *data, const char *arguments)
{
    must_shell(AS_POSTGRES "%s -s -D %s -l /tmp/server.log %s", test_postgres_program("pg_ctl"),
               data, arguments);
}

/* As an HA manager does it, so it needs empty directories. */
static void copy_from_primary(void)
{
    must_shell(AS_POSTGRES "%s -h 127.0.0.2 -c fast -N -R -D " DATA " --waldir " TOP "/wal "
                           "-T /tmp/space=" TOP "/space",
               test_postgres_program("pg_basebackup"));
}

static void start_member(void)
{
    pg_ctl(DATA, "-o '-h 127.0.0.1 -k /tmp -c archive_mode=off' start");
    must_shell(UNTIL("psql -At -h 127.0.0.1 -U postgres -c 'TABLE pg_stat_wal_receiver' | "
                     "grep -q streaming"));
}

static void add_other_files(void)
{
    must_shell("cd " TOP " && mkdir -p 15/reports/base old-archive/wal_005 home 15/main/scripts "
               "space/PG_14_202107181 && echo 15 >15/reports/PG_VERSION && "
               "for f in 15/reports/base/1 old-archive/wal_005/000000010000000000000001.lz4 "
               "home/notes .walg.json 15/main/server.key 15/main/scripts/run wal/notes "
               "space/PG_14_202107181/1; do head -c 999 /dev/urandom >$f; done && "
               "chown -R 1234:4321 home && chmod 2710 home && chmod 400 15/main/server.key && "
               "chown root 15 && chmod 751 15 && ln -s /etc link");
    must_shell(INVENTORY " >/tmp/before");
}

static void setup(void)
{
    disk_volume_up(&xfs);
    disk_volume_up(&ext4);
    throwaway_start(&primary);
    pg_ctl(primary.data, "-o '-h 127.0.0.2 -c archive_mode=on' restart");
    must_shell("rm -rf /tmp/space; install -d -o postgres /tmp/space && " ON_PRIMARY
               "\"CREATE TABLESPACE space LOCATION '/tmp/space'\" -c "
               "'CREATE TABLE t TABLESPACE space AS SELECT 1'");
    copy_from_primary();
    start_member();
    add_other_files();
    database.version = test_postgres_version();
    database.bin = test_postgres_bin();
    context = (struct fault_context){.node = "n2",
                                     .uid = "test-erase",
                                     .deadline_ns = deadline_in_ms(60000),
                                     .data_directory = DATA,
                                     .database = &database,
                                     .peer_count = 3,
                                     .save_wal = fault_wal_save,
                                     .peers = peers,
                                     .volume_count = 2,
                                     .volumes = volumes};
}

static void teardown(void)
{
    struct throwaway member = {.folder = TOP "/15", .data = DATA};

    drive_done();
    throwaway_stop(&member);
    throwaway_stop(&primary);
    must_shell("rm -rf " TOP "/* " TOP "/.walg.json && chown postgres " TOP);
    disk_volume_down(&xfs);
    disk_volume_down(&ext4);
}

/* The member cannot be rebuilt yet. */
static json_t *begin_erase(const char *params)
{
    json_t *record = drive_prepare(fault, &context, params);

    drive_expect(fault, &context, record, EFFECT_ABSENT);
    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    must_shell("! find " TOP " -path '*/ordeal-aside.*' -prune -o ! -type d -print | grep . >&2 && "
               "! pg_isready -h 127.0.0.1");
    return record;
}

static void await_unblocked(void)
{
    must_shell(UNTIL(AS_POSTGRES "ls " DATA " 2>/dev/null"));
}

static json_t *erase(void)
{
    json_t *record = begin_erase("{}");

    await_unblocked();
    return record;
}

/* The helper asks the members four times a second. */
static void expect_blocked_with_data(void)
{
    must_shell("sleep 1; " IS_BLOCKED " && test -d " ASIDE "/15/main/base/1");
}

static void fill_volume(void)
{
    must_shell("cd " TOP
               " && fallocate -l $(($(df -B1 --output=avail . | tail -n 1) - 20000000)) full");
}

/* Its archive_command needs a file of the volume and a variable, and fails until /tmp/open exists.
 */
static void make_member_primary(void)
{
    must_shell("rm -rf /tmp/archive /tmp/open; install -d -o postgres /tmp/archive && "
               "echo 'test -e /tmp/open && cp $1 ${STORE:?}/$2' >" TOP "/push && " ON_MEMBER
               "\"ALTER SYSTEM SET archive_command = 'sh " TOP "/push %%p %%f'\" "
               "-c \"ALTER SYSTEM SET restore_command = 'cp /tmp/archive/%%f %%p'\"");
    pg_ctl(primary.data, "stop");
    must_shell("STORE=/tmp/archive " AS_POSTGRES "%s -s -D " DATA " -l /tmp/server.log "
               "-o '-h 127.0.0.1 -k /tmp -c archive_mode=on' restart",
               test_postgres_program("pg_ctl"));
    pg_ctl(DATA, "promote");
    must_shell(AS_POSTGRES "touch %s/standby.signal", primary.data);
    pg_ctl(primary.data, "-o '-h 127.0.0.2 -c primary_conninfo=host=127.0.0.1' start");
    must_shell(UNTIL(ON_MEMBER "'TABLE pg_stat_replication' | grep -q streaming"));
}

/* Appends the name of a complete segment to the file. */
static void complete_segment(const char *file)
{
    must_shell(ON_MEMBER "'INSERT INTO t VALUES (3)' -c 'SELECT pg_walfile_name(pg_switch_wal())' "
                         ">>%s",
               file);
}

/* /tmp/early gets the names of two segments that the standby has, /tmp/late that of one it lacks.
 */
static void fall_behind(void)
{
    must_shell("rm -f /tmp/early /tmp/late");
    complete_segment("/tmp/early");
    complete_segment("/tmp/early");
    must_shell(ON_MEMBER
               "'INSERT INTO t VALUES (4)' && " UNTIL(ON_PRIMARY "'TABLE t' | grep -q 4"));
    pg_ctl(primary.data, "-o '-h 127.0.0.2' restart");
    complete_segment("/tmp/late");
}

static void expect_waiting(const json_t *record)
{
    struct error err = {0};

    ck_assert_int_eq(fault_call_undo(fault, &context, record, &err), STATUS_CONFLICT);
    ck_assert_msg(strstr(err.message, ASIDE) != NULL, "%s", err.message);
    must_shell("test -s " TOP "/home/notes && test -s " TOP "/15/reports/PG_VERSION");
}

static void expect_all_back(const json_t *record)
{
    context.undone = true;
    for (int turn = 0; turn < 2; turn++) {
        drive_undo(fault, &context, record);
        drive_expect(fault, &context, record, EFFECT_ABSENT);
        must_shell(INVENTORY " | diff /tmp/before - >&2 && test ! -e ordeal-aside.test-erase");
    }
}

START_TEST(only_the_members_data_is_deleted_and_only_once_it_streams)
{
    must_shell("echo '# its own' >>" DATA "/pg_hba.conf && touch " DATA "/base/old " TOP
               "/wal/0000000100000000000000F0 && touch $(echo " TOP "/space/PG_%d_*)/old",
               database.version);
    OWNED_JSON json_t *record = erase();

    copy_from_primary();
    expect_waiting(record);
    must_shell("test -e " ASIDE "/15/main/base/old && test -s " DATA "/server.key");
    start_member();
    expect_all_back(record);
    must_shell("! find " TOP " -name 'old' -o -name '*F0' -o -name 'PG_VERSION.*' | grep . >&2");
    must_shell("grep -q 'its own' " DATA "/pg_hba.conf.before-test-erase && "
               "! grep -q 'its own' " DATA "/pg_hba.conf");
    ck_assert_int_eq(drive_number("displaced_files"), 1);
    ck_assert_msg(strstr(drive_text(), "15/main/pg_hba.conf") != NULL, "%s", drive_text());
    pg_ctl(DATA, "restart");
}
END_TEST

START_TEST(an_early_undo_leaves_an_ha_manager_its_empty_directories)
{
    OWNED_JSON json_t *record = erase();

    expect_waiting(record);
    copy_from_primary();
    start_member();
    expect_all_back(record);
}
END_TEST

START_TEST(without_a_manager_an_early_undo_returns_all_but_the_data)
{
    context.ha.may_restart = true;
    OWNED_JSON json_t *record = erase();

    expect_waiting(record);
    must_shell("test -s " DATA "/server.key && test -s " DATA "/postgresql.conf && test -s " TOP
               "/wal/notes && test ! -e " DATA "/PG_VERSION && test -s " ASIDE
               "/15/main/PG_VERSION");
}
END_TEST

START_TEST(a_rollback_gives_the_member_its_data_back)
{
    OWNED_JSON json_t *record = begin_erase("{'rollback': true}");

    expect_all_back(record);
    ck_assert_int_eq(drive_number("displaced_files"), 0);
    start_member();
}
END_TEST

START_TEST(nothing_is_rolled_back_once_a_rebuild_may_have_begun)
{
    OWNED_JSON json_t *record = erase();

    pg_ctl(primary.data, "stop");
    expect_waiting(record);
}
END_TEST

START_TEST(a_rebuild_needs_no_right_to_the_top_of_the_volume)
{
    must_shell("chown root " TOP " && chmod 755 " TOP);
    OWNED_JSON json_t *record = erase();

    copy_from_primary();
    start_member();
    expect_all_back(record);
}
END_TEST

START_TEST(a_server_that_could_not_be_asked_must_stream_again)
{
    pg_ctl(DATA, "-o '-h 127.0.0.9 -k /tmp' restart");
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");

    drive_inject(fault, &context, record);
    await_unblocked();
    copy_from_primary();
    pg_ctl(DATA, "-o '-h 127.0.0.1 -k /tmp -c primary_conninfo=' start");
    expect_waiting(record);
    must_shell("test -d " ASIDE "/15/main/base");
}
END_TEST

START_TEST(without_room_the_data_goes_before_the_rebuild)
{
    fill_volume();
    OWNED_JSON json_t *record = erase();

    must_shell("test ! -e " ASIDE "/15/main/base && test -s " ASIDE "/15/main/server.key");
    copy_from_primary();
    start_member();
    expect_all_back(record);
}
END_TEST

START_TEST(without_a_promotion_the_primary_gets_all_its_data_back)
{
    make_member_primary();
    fall_behind();
    fill_volume();
    OWNED_JSON json_t *record = begin_erase("{}");

    ck_assert_int_eq(drive_number("unarchived_wal_bytes"), 3 << 24);
    expect_blocked_with_data();
    expect_all_back(record);
    ck_assert_msg(strstr(drive_text(), "its old data") != NULL, "%s", drive_text());
    pg_ctl(DATA, "-o '-h 127.0.0.1 -k /tmp' start");
    must_shell("[ $(" ON_MEMBER "'SELECT count(*) FROM t') = 5 ]");
}
END_TEST

START_TEST(a_member_that_does_not_answer_may_have_been_promoted)
{
    struct error err = {0};

    make_member_primary();
    OWNED_JSON json_t *record = begin_erase("{}");

    pg_ctl(primary.data, "stop");
    ck_assert_int_eq(fault_call_undo(fault, &context, record, &err), STATUS_CONFLICT);
    ck_assert_msg(strstr(err.message, "n1 does not answer") != NULL, "%s", err.message);
    expect_blocked_with_data();
    pg_ctl(primary.data, "-o '-h 127.0.0.2' start");
    expect_all_back(record);
}
END_TEST

START_TEST(after_a_promotion_the_data_neither_returns_nor_goes_without_a_commit)
{
    struct error err = {0};

    make_member_primary();
    must_shell("touch /tmp/open && " ON_PRIMARY "'ALTER SYSTEM SET synchronous_standby_names = n3' "
               "-c 'SELECT pg_reload_conf()'");
    fill_volume();
    OWNED_JSON json_t *record = begin_erase("{}");

    pg_ctl(primary.data, "promote");
    ck_assert_int_ne(fault_call_undo(fault, &context, record, &err), STATUS_OK);
    ck_assert_msg(strstr(err.message, "not acknowledged a commit") != NULL, "%s", err.message);
    expect_blocked_with_data();
    must_shell(ON_PRIMARY "'ALTER SYSTEM RESET synchronous_standby_names' "
                          "-c 'SELECT pg_reload_conf()'");
    expect_waiting(record);
    must_shell("test ! -e " ASIDE "/15/main/base");
}
END_TEST

static json_t *erase_and_promote(const char *before_promotion)
{
    json_t *record = begin_erase("{}");

    must_shell("%s", before_promotion);
    pg_ctl(primary.data, "promote");
    await_unblocked();
    return record;
}

START_TEST(only_wal_from_before_the_fork_is_archived)
{
    make_member_primary();
    fall_behind();
    OWNED_JSON json_t *record = erase_and_promote("touch /tmp/open");

    must_shell("echo 00000002.history | cat - /tmp/early >/tmp/wanted && "
               "ls /tmp/archive | diff /tmp/wanted - >&2");
    copy_from_primary();
    start_member();
    expect_all_back(record);
    must_shell("! ls " TOP "/15 | grep unarchived");
}
END_TEST

START_TEST(no_archived_file_is_overwritten_and_the_rest_is_kept)
{
    make_member_primary();
    fall_behind();
    OWNED_JSON json_t *record = erase_and_promote(
        "cd /tmp/archive && cp " ASIDE "/wal/$(head -n 1 /tmp/early) . && "
        "echo other >$(tail -n 1 /tmp/early) && chown postgres * && touch -d 2001-01-01 * && "
        "touch /tmp/open");

    must_shell("[ $(find /tmp/archive -type f -mtime +9 | wc -l) = 2 ]");
    copy_from_primary();
    start_member();
    expect_all_back(record);
    must_shell("[ $(ls " TOP "/15/unarchived-wal-n2-test-erase) = $(tail -n 1 /tmp/early) ]");
    ck_assert_msg(strstr(drive_text(), "unarchived WAL is kept in") != NULL, "%s", drive_text());
}
END_TEST

START_TEST(no_file_returns_into_a_link_or_a_directory_of_another_user)
{
    OWNED_JSON json_t *record = begin_erase("{'rollback': true}");

    must_shell("rm -rf /tmp/victim; mkdir /tmp/victim && ln -s /tmp/victim " TOP "/home");
    must_shell(AS_POSTGRES "mkdir " TOP "/old-archive");
    drive_undo(fault, &context, record);
    must_shell("rmdir /tmp/victim && test -s " TOP "/home.before-test-erase/notes && rmdir " TOP
               "/old-archive");
}
END_TEST

START_TEST(a_volume_without_the_members_data_only_has_its_files_set_aside)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'volume': 'spare'}");

    must_shell("echo text >/tmp/volume-ext4/file");
    drive_inject(fault, &context, record);
    must_shell("cd /tmp/volume-ext4 && test ! -e file && test -d lost+found");
    drive_undo(fault, &context, record);
    must_shell("test -s /tmp/volume-ext4/file && pg_isready -q -h 127.0.0.1");
}
END_TEST

START_TEST(an_erase_that_could_never_be_finished_is_refused)
{
    context.holds_quorum = true;
    json_decref(drive_prepare(fault, &context, "{}"));
    fill_volume();
    drive_expect_unsupported(fault, &context, "{}", "no room for two copies");
    context.holds_quorum = false;
    must_shell("ln -s 15 " TOP "/current");
    context.data_directory = TOP "/current/main";
    drive_expect_unsupported(fault, &context, "{}", "a symbolic link to the data directory");
    context.data_directory = DATA;
    database.superuser.password_file = TOP "/home/notes";
    drive_expect_unsupported(fault, &context, "{}", "needs to log in");
    database.superuser.password_file = NULL;
    pg_ctl(primary.data, "stop");
    drive_expect_unsupported(fault, &context, "{}", "no other member accepts");
}
END_TEST

/* That release left neither empty directories nor the server's environment. */
static json_t *erase_as_release_1_5(void)
{
    static const char *const added[] = {"timeline", "standby", "copy_kept", "archives_alone",
                                        "had_room", "inode",   "helper"};
    json_t *record = drive_prepare(fault, &context, "{'rollback': true}");

    for (size_t i = 0; i < countof(added); i++)
        json_object_del(json_object_get(record, "erase"), added[i]);
    pg_ctl(DATA, "-m immediate stop");
    must_shell("cd " TOP " && all=$(ls -A) && install -d -m 700 ordeal-aside.test-erase " ASIDE
               " && mv $all " ASIDE);
    return record;
}

START_TEST(a_primary_that_release_1_5_has_erased_gets_its_data_back)
{
    make_member_primary();
    OWNED_JSON json_t *record = erase_as_release_1_5();

    expect_all_back(record);
    must_shell("test -d " DATA "/base/1");
}
END_TEST

START_TEST(the_wal_of_a_primary_that_release_1_5_has_erased_is_saved)
{
    make_member_primary();
    fall_behind();
    OWNED_JSON json_t *record = erase_as_release_1_5();

    pg_ctl(primary.data, "promote");
    expect_waiting(record);
    must_shell("test -s " TOP "/15/unarchived-wal-n2-test-erase/$(tail -n 1 /tmp/early)");
}
END_TEST

START_TEST(a_configuration_outside_the_data_directory_is_found)
{
    make_member_primary();
    must_shell("mv " DATA "/postgresql.conf " TOP "/15 && STORE=/tmp/archive " AS_POSTGRES
               "%s -s -D " DATA " -l /tmp/server.log -o '-h 127.0.0.1 -k /tmp -c archive_mode=on "
               "--config-file=" TOP "/15/postgresql.conf' restart",
               test_postgres_program("pg_ctl"));
    fall_behind();
    OWNED_JSON json_t *record = erase_and_promote("touch /tmp/open");

    must_shell("test -s /tmp/archive/$(tail -n 1 /tmp/early)");
    expect_waiting(record);
}
END_TEST

START_TEST(another_running_server_is_refused_even_for_a_tablespace)
{
    must_shell("install -d -o postgres " TOP "/theirs && " ON_PRIMARY
               "\"CREATE TABLESPACE theirs LOCATION '" TOP "/theirs'\"");
    drive_expect_unsupported(fault, &context, "{}", "another running server");
}
END_TEST

static void archive_to(const char *directory)
{
    must_shell("install -d -o postgres %s && " ON_PRIMARY
               "\"ALTER SYSTEM SET archive_command = 'gzip <%%p >%s/%%f.gz'\" "
               "-c 'SELECT pg_reload_conf(), pg_sleep(0.3)' -c 'INSERT INTO t VALUES (2)' && "
               "wal=$(" ON_PRIMARY "'SELECT pg_walfile_name(pg_switch_wal())') && " UNTIL(
                   ON_PRIMARY "'TABLE pg_stat_archiver' | grep -q \"^[0-9]*|$wal|\""),
               directory, directory);
}

START_TEST(an_archive_is_refused_only_while_it_is_in_use)
{
    const struct fault_archive stated = {.files = TOP "/old-archive"};

    archive_to(TOP "/backups");
    drive_expect_unsupported(fault, &context, "{}", "an archive that is in use: " TOP "/backups/");
    archive_to("/tmp/elsewhere");
    json_decref(drive_prepare(fault, &context, "{}"));
    context.archive = &stated;
    drive_expect_unsupported(fault, &context, "{}", "an archive that is in use");
}
END_TEST

START_TEST(a_layout_that_could_not_be_set_aside_or_rebuilt_is_refused)
{
    must_shell("cd /tmp/volume-ext4 && mkdir -p pg_tblspc global");
    context.data_directory = "/tmp/volume-ext4";
    drive_expect_unsupported(fault, &context, "{'volume': 'spare'}", "no complete data directory");
    must_shell("touch /tmp/volume-ext4/global/pg_control");
    drive_expect_unsupported(fault, &context, "{'volume': 'spare'}", "is its mount point");
    pg_ctl(DATA, "stop");
    must_shell("ln -s " TOP "/space /tmp/volume-ext4/pg_tblspc/1");
    drive_expect_unsupported(fault, &context, "{}", "without the tablespace");
}
END_TEST

START_TEST(an_injection_that_stops_half_way_is_rolled_back)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");

    must_shell("touch " TOP "/zz && chattr +i " TOP "/zz");
    enum status status = fault_call_inject(fault, &context, record, &(struct error){0});
    must_shell("chattr -i " TOP "/zz");
    ck_assert_int_eq(status, STATUS_SYSTEM);
    drive_expect(fault, &context, record, EFFECT_PARTIAL);
    expect_all_back(record);
    start_member();
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    const TTest *const tests[] = {
        only_the_members_data_is_deleted_and_only_once_it_streams,
        an_early_undo_leaves_an_ha_manager_its_empty_directories,
        without_a_manager_an_early_undo_returns_all_but_the_data,
        a_rollback_gives_the_member_its_data_back,
        nothing_is_rolled_back_once_a_rebuild_may_have_begun,
        a_rebuild_needs_no_right_to_the_top_of_the_volume,
        a_server_that_could_not_be_asked_must_stream_again,
        without_room_the_data_goes_before_the_rebuild,
        without_a_promotion_the_primary_gets_all_its_data_back,
        a_member_that_does_not_answer_may_have_been_promoted,
        after_a_promotion_the_data_neither_returns_nor_goes_without_a_commit,
        only_wal_from_before_the_fork_is_archived,
        no_archived_file_is_overwritten_and_the_rest_is_kept,
        no_file_returns_into_a_link_or_a_directory_of_another_user,
        a_volume_without_the_members_data_only_has_its_files_set_aside,
        an_erase_that_could_never_be_finished_is_refused,
        a_primary_that_release_1_5_has_erased_gets_its_data_back,
        the_wal_of_a_primary_that_release_1_5_has_erased_is_saved,
        a_configuration_outside_the_data_directory_is_found,
        another_running_server_is_refused_even_for_a_tablespace,
        an_archive_is_refused_only_while_it_is_in_use,
        a_layout_that_could_not_be_set_aside_or_rebuilt_is_refused,
        an_injection_that_stops_half_way_is_rolled_back};

    if (why == NULL) {
        disk_volume_make("xfs", &xfs);
        disk_volume_make("ext4", &ext4);
    }
    return run_suite_unless(why, "node.erase", 90, setup, teardown, tests, countof(tests));
}
