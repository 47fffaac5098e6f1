/* SPDX-License-Identifier: MIT */
/* tier: full */
/*
 * archive.restore and postgres.restore on what a real server has archived through the stand-in for
 * WAL-G: to the end, to a point, and each way in which an archive leads less far than it should.
 */
#include <check.h>
#include <fcntl.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agents/postgres/postgres_methods.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/work.h"
#include "lib/pg/pg.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/agents/direct_call.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

#define PROGRAM "/tmp/wal-g" /* the tree may be nobody's but root's */
#define CONFIG "/tmp/wal-g.yaml"
#define ARCHIVE "/tmp/archive"
#define CALL PROGRAM " --config " CONFIG " "

static struct throwaway server;
static char folder[80], point[PG_LSN_TEXT_SIZE], last[PG_LSN_TEXT_SIZE];
static struct session session;
static struct error problem;
static const char *library; /* for the restored server to preload */
static json_t *changes;     /* to the next request, which takes them */

static void say(const char *sql)
{
    OWNED_PG PGconn *connection = throwaway_connect(&server);
    struct error err = {0};

    ck_assert_msg(pg_query(connection, sql, deadline_in_ms(20000), NULL, &err) == STATUS_OK, "%s",
                  err.message);
}

static void ask(const char *sql, char answer[PG_LSN_TEXT_SIZE])
{
    OWNED_PG PGconn *connection = throwaway_connect(&server);
    struct error err = {0};

    ck_assert_msg(pg_query_text(connection, sql, deadline_in_ms(20000), answer, PG_LSN_TEXT_SIZE,
                                &err) == STATUS_OK,
                  "%s", err.message);
}

/* A backup, one segment behind it, a position, and two more segments. */
static void setup(void)
{
    char tree[512];

    ck_assert_ptr_nonnull(getcwd(tree, sizeof tree));
    throwaway_start(&server);
    must_shell("install -m 755 %s/tests/doubles/wal-g " PROGRAM "; rm -rf " ARCHIVE
               "; install -d -o postgres " ARCHIVE "; printf 'WALG_FILE_PREFIX: \"" ARCHIVE
               "\"\\nPGHOST: \"%s\"\\nPGPORT: \"%d\"\\nPGUSER: \"postgres\"\\n' >" CONFIG,
               tree, server.folder, THROWAWAY_PORT);
    say("ALTER SYSTEM SET archive_command = '" CALL "wal-push %p'");
    say("ALTER SYSTEM SET restore_command = '" CALL "wal-fetch %f %p'");
    say("ALTER SYSTEM SET wal_keep_size = '128MB'");
    say("SELECT pg_reload_conf()");
    say("CREATE TABLE t (i int)");
    must_shell("runuser -u postgres -- " CALL "backup-push x");
    say("INSERT INTO t VALUES (1)");
    say("SELECT pg_switch_wal()");
    say("INSERT INTO t VALUES (2)");
    ask("SELECT pg_current_wal_lsn()", point);
    say("SELECT pg_switch_wal()");
    say("INSERT INTO t VALUES (3)");
    ask("SELECT pg_switch_wal()", last);
    must_shell("for i in $(seq 400); do ls %s/pg_wal/archive_status | grep -q 0000005.done && exit;"
               " sleep 0.05; done; ls " ARCHIVE "/wal_005 >&2; exit 1",
               server.data);
    snprintf(folder, sizeof folder, "%s/restored", server.folder);
    session = (struct session){.run = "r",
                               .node = "c1",
                               .spool = server.folder,
                               .database = {.version = test_postgres_version(),
                                            .port = THROWAWAY_PORT,
                                            .data = server.data,
                                            .bin = test_postgres_bin(),
                                            .owner = "postgres",
                                            .superuser = "postgres"}};
}

static void teardown(void)
{
    throwaway_stop(&server);
}

static enum status restore(const char *target, json_t **ret_result)
{
    json_t *params = json_pack("{s:s, s:[s, s, s, s, s, s], s:s, s:s, s:b, s:i}", "run", "r",
                               "argv", PROGRAM, "--config", CONFIG, "backup-fetch", folder,
                               "LATEST", "data", folder, "restore_command", CALL "wal-fetch %f %p",
                               "examine", target == NULL, "within_ms", 180000);
    struct method_call call = {
        .session = &session, .params = params, .deadline_ns = deadline_in_ms(180000)};

    if (target != NULL)
        json_object_set_new(params, "target", json_pack("{s:s}", "lsn", target));
    if (library != NULL)
        json_object_set_new(params, "libraries", json_pack("[s]", library));
    json_object_update_new(params, changes);
    changes = NULL;
    memset(&problem, 0, sizeof problem);
    enum status status = direct_call(method_find("archive.restore"), call, ret_result, &problem);
    json_decref(params);
    ck_assert_int_ne(access(folder, F_OK), 0);
    return status;
}

static uint64_t end_of(const json_t *result)
{
    const json_t *history = json_object_get(result, "history");

    return pg_lsn_parse(
        json_text(json_array_get(history, json_array_size(history) - 1), "lsn", ""));
}

START_TEST(to_the_end_and_used)
{
    static const char *const methods[] = {"write", "amcheck", "pages", "checksums"};
    OWNED_JSON json_t *result = NULL;

    ck_assert_msg(restore(NULL, &result) == STATUS_OK, "%s\n%s", problem.message, problem.detail);
    ck_assert_uint_ge(end_of(result), pg_lsn_parse(last));
    const json_t *examined = json_object_get(result, "examined");
    for (size_t i = 0; i < 4; i++) {
        const json_t *one = json_array_get(examined, i);
        const json_t *error = json_object_get(one, "error");
        if (i == 3 && error != NULL) /* the throwaway server has none */
            continue;
        ck_assert_str_eq(json_text(one, "method", ""), methods[i]);
        ck_assert_msg(json_flag(one, "ok", false), "%s: %s", methods[i],
                      json_text(error, "message", "?"));
    }
}
END_TEST

START_TEST(other_databases_are_named_or_checked)
{
    OWNED_JSON json_t *one = NULL, *all = NULL, *names = json_pack("[s]", "template1");

    ck_assert_int_eq(restore(NULL, &one), STATUS_OK);
    ck_assert(json_equal(json_object_get(one, "unchecked_databases"), names));
    changes = json_pack("{s:s}", "scope", "all");
    ck_assert_int_eq(restore(NULL, &all), STATUS_OK);
    json_array_clear(names);
    ck_assert(json_equal(json_object_get(all, "unchecked_databases"), names));
}
END_TEST

START_TEST(progress_replaces_the_fixed_limit)
{
    OWNED_JSON json_t *result = NULL;
    OWNED_FD int reports = open("/tmp/reports", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    changes = json_pack("{s:i, s:i, s:s}", "within_ms", 1, "stall_ms", 60000, "restore_command",
                        "sleep 0.3; " CALL "wal-fetch %f %p");
    work_report_to(reports);
    ck_assert_msg(restore(NULL, &result) == STATUS_OK, "%s", problem.message);
    work_report_to(-1);
    must_shell(
        "for text in fetching 'archive, [2-9] WAL files' amcheck checkpoint verifying removing;"
        " do grep -q \"$text\" /tmp/reports || exit; done");
}
END_TEST

START_TEST(replay_does_not_chase_a_growing_archive)
{
    OWNED_JSON json_t *result = NULL, *consistent = NULL;

    for (int segment = 6; segment <= 7; segment++) { /* more than recovery reads ahead */
        say("INSERT INTO t SELECT generate_series(1, 30000)");
        say("SELECT pg_switch_wal()");
    }
    must_shell("until ls %s/pg_wal/archive_status | grep -q 07.done; do sleep 0.05; done",
               server.data);
    changes = json_pack("{s:s, s:b}", "last_segment", "000000020000000000000006", "examine", 0);
    ck_assert_msg(restore(NULL, &result) == STATUS_OK, "%s", problem.message);
    ck_assert_uint_eq(end_of(result), pg_lsn_parse("0/7000000"));
    /* from before the backup */
    changes = json_pack("{s:s, s:b}", "last_segment", "000000010000000000000001", "examine", 0);
    ck_assert_msg(restore(NULL, &consistent) == STATUS_OK, "%s", problem.message);
}
END_TEST

/* As WAL-G does, this archiver waits for room: first in the fetch, then in the replay. */
START_TEST(a_volume_that_fills_ends_it)
{
    static const char fill[] = "cat /dev/zero >/tmp/small/restored/filler; sleep 1000";
    OWNED_JSON json_t *result = NULL;

    must_shell("mkdir /tmp/small && mount -t tmpfs -o size=100m tmpfs /tmp/small");
    snprintf(folder, sizeof folder, "/tmp/small/restored");
    changes = json_pack("{s:[s, s, s]}", "argv", "sh", "-c", fill);
    ck_assert_int_eq(restore(NULL, &result), STATUS_REFUSED);
    ck_assert_ptr_nonnull(
        strstr(problem.message, "backup latest: not enough free space in /tmp/small"));
    changes = json_pack("{s:s}", "restore_command", fill);
    ck_assert_int_eq(restore(NULL, &result), STATUS_REFUSED);
    ck_assert_ptr_nonnull(strstr(problem.message, "c1: not enough free space in /tmp/small"));
    must_shell("umount -l /tmp/small");
}
END_TEST

START_TEST(to_a_point)
{
    OWNED_JSON json_t *result = NULL;

    ck_assert_msg(restore(point, &result) == STATUS_OK, "%s\n%s", problem.message, problem.detail);
    ck_assert_uint_ge(end_of(result), pg_lsn_parse(point));
    ck_assert_uint_lt(end_of(result), pg_lsn_parse(last));
}
END_TEST

START_TEST(a_backup_of_a_server_with_linked_directories)
{
    OWNED_JSON json_t *result = NULL;

    must_shell("mkdir /tmp/linked; ln -s /nowhere /tmp/linked/pg_wal; ln -s /nowhere "
               "/tmp/linked/pg_notify;"
               " runuser -u postgres -- " CALL "backup-push /tmp/linked; rm -r /tmp/linked");
    ck_assert_msg(restore(NULL, &result) == STATUS_OK, "%s\n%s", problem.message, problem.detail);
    ck_assert_uint_ge(end_of(result), pg_lsn_parse(last));
}
END_TEST

START_TEST(a_point_that_the_archive_does_not_reach)
{
    OWNED_JSON json_t *result = NULL;

    ck_assert_int_eq(restore("7/0", &result), STATUS_FAILED);
    ck_assert_ptr_nonnull(strstr(problem.detail, "before configured recovery target"));
}
END_TEST

/* What a restore_command that fails says is "there is no more": the server comes up without a word.
 */
START_TEST(a_hole_reads_as_the_end)
{
    OWNED_JSON json_t *result = NULL;

    must_shell("rm " ARCHIVE "/wal_005/*4.lz4");
    ck_assert_msg(restore(NULL, &result) == STATUS_OK, "%s\n%s", problem.message, problem.detail);
    ck_assert_uint_lt(end_of(result), pg_lsn_parse(point));
}
END_TEST

START_TEST(a_backup_without_its_wal)
{
    OWNED_JSON json_t *result = NULL;

    must_shell("rm " ARCHIVE "/wal_005/*.lz4");
    ck_assert_int_eq(restore(NULL, &result), STATUS_FAILED);
    ck_assert_msg(strstr(problem.message, "could not locate required checkpoint record") != NULL,
                  "%s", problem.message);
}
END_TEST

START_TEST(a_library_that_is_missing_says_nothing_about_the_archive)
{
    OWNED_JSON json_t *result = NULL;

    library = "no_such_library";
    ck_assert_int_eq(restore(point, &result), STATUS_UNSUPPORTED);
    ck_assert_ptr_nonnull(strstr(problem.message, "could not access file \"no_such_library\""));
    ck_assert_ptr_nonnull(strstr(problem.hint, "restore-libraries"));
    library = "pg_stat_statements";
    ck_assert_msg(restore(point, &result) == STATUS_OK, "%s\n%s", problem.message, problem.detail);
}
END_TEST

static void back_up_and_restore(void)
{
    OWNED_JSON json_t *result = NULL;

    must_shell("runuser -u postgres -- " CALL "backup-push x");
    ck_assert_msg(restore(NULL, &result) == STATUS_OK, "%s\n%s", problem.message, problem.detail);
}

static void stop_server(void)
{
    ck_assert_int_eq(kill(pg_postmaster(server.data), SIGINT), 0);
    while (pg_postmaster(server.data) != 0)
        usleep(5000);
}

START_TEST(more_prepared_transactions_and_origins_than_usual)
{
    say("ALTER SYSTEM SET max_prepared_transactions = 300");
    say("ALTER SYSTEM SET max_replication_slots = 20");
    stop_server();
    throwaway_restart(&server);
    say("SELECT pg_replication_origin_create('o' || n) FROM generate_series(1, 15) AS n");
    say("SELECT pg_replication_origin_advance(roname, '0/1') FROM pg_replication_origin");
    OWNED_PG PGconn *connection = throwaway_connect(&server);
    for (int i = 0; i < 210; i++) {
        char sql[64];
        snprintf(sql, sizeof sql, "BEGIN; PREPARE TRANSACTION 'p%d'", i);
        ck_assert_int_eq(pg_query(connection, sql, deadline_in_ms(20000), NULL, NULL), STATUS_OK);
    }
    back_up_and_restore();
}
END_TEST

/* The default min_wal_size is less than two of them. */
START_TEST(large_wal_segments)
{
    say("ALTER SYSTEM SET min_wal_size = '128MB'");
    say("ALTER SYSTEM SET max_wal_size = '128MB'");
    stop_server();
    must_shell("rm -rf " ARCHIVE "/*; runuser -u postgres -- %s/pg_resetwal --wal-segsize=64 %s",
               session.database.bin, server.data);
    throwaway_restart(&server);
    back_up_and_restore();
}
END_TEST

/* ---- in place ---- */

static enum status restore_in_place(void)
{
    OWNED_JSON json_t *result = NULL;
    OWNED_JSON json_t *params =
        json_pack("{s:s, s:[s, s, s, s, s, s], s:i, s:s}", "run", "r", "argv", PROGRAM, "--config",
                  CONFIG, "backup-fetch", server.data, "LATEST", "missing", 74, "restore_command",
                  CALL "wal-fetch %f %p");
    struct method_call call = {
        .session = &session, .params = params, .deadline_ns = deadline_in_ms(40000)};

    memset(&problem, 0, sizeof problem);
    return direct_call(method_find("postgres.restore"), call, &result, &problem);
}

START_TEST(a_node_without_data_gets_them_back)
{
    char answer[PG_LSN_TEXT_SIZE] = "";

    ck_assert_int_eq(kill(pg_postmaster(server.data), SIGINT), 0);
    while (pg_postmaster(server.data) != 0)
        continue;
    ck_assert_int_eq(restore_in_place(), STATUS_REFUSED); /* there is a database */
    must_shell("rm -rf %s", server.data);
    ck_assert_msg(restore_in_place() == STATUS_OK, "%s", problem.message);
    throwaway_restart(&server);
    do
        ask("SELECT pg_is_in_recovery()::text", answer);
    while (strcmp(answer, "true") == 0);
    ask("SELECT count(*) FROM t", answer);
    ck_assert_str_eq(answer, "3");
}
END_TEST

/* As a standby has it whose primary died while it was padding a switched segment. */
START_TEST(a_timeline_that_ends_with_a_segment_leaves_no_hole)
{
    struct method_call call = {.session = &session, .deadline_ns = deadline_in_ms(40000)};
    OWNED_JSON json_t *result = NULL;

    ck_assert_int_eq(kill(pg_postmaster(server.data), SIGQUIT), 0);
    while (pg_postmaster(server.data) != 0)
        continue;
    must_shell("cd %s; rm -f " ARCHIVE "/wal_005/*5.lz4 pg_wal/archive_status/*5.* pg_wal/*6;"
               " install -o postgres /dev/null standby.signal",
               server.data);
    throwaway_restart(&server);
    session.address = server.folder;
    session.is_database = true;
    ck_assert_msg(postgres_promote(&call, &result, &problem) == STATUS_OK, "%s", problem.message);
    ck_assert_str_eq(json_text(result, "fork_lsn", ""), "0/6000000");
    say("SELECT txid_current()");
    say("SELECT pg_switch_wal()");
    must_shell("cd " ARCHIVE
               "/wal_005; until [ -e 000000020000000000000006.lz4 ]; do sleep 0.05; done;"
               " ls 000000010000000000000005.lz4");
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {to_the_end_and_used,
                                  other_databases_are_named_or_checked,
                                  progress_replaces_the_fixed_limit,
                                  replay_does_not_chase_a_growing_archive,
                                  a_volume_that_fills_ends_it,
                                  to_a_point,
                                  a_backup_of_a_server_with_linked_directories,
                                  a_point_that_the_archive_does_not_reach,
                                  a_hole_reads_as_the_end,
                                  a_backup_without_its_wal,
                                  a_library_that_is_missing_says_nothing_about_the_archive,
                                  more_prepared_transactions_and_origins_than_usual,
                                  large_wal_segments,
                                  a_timeline_that_ends_with_a_segment_leaves_no_hole,
                                  a_node_without_data_gets_them_back};

    return run_suite_unless(throwaway_isolate(), "archive.restore", 100, setup, teardown, tests,
                            countof(tests));
}
