/* SPDX-License-Identifier: MIT */
/* tier: full */
/* archive.scan on a repository that a real server filled, and on each way in which it can be wrong.
 */
#include <check.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg_version.h"
#include "tests/support/agents/direct_call.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

enum { SEGMENT = 16 * 1024 * 1024 };

#define SPOOL "/tmp/spool"
#define FOLDER "/tmp/wal_005"

static struct throwaway server;
static json_t *result;
static int version;

/* Two finished segments, one packed and one as it is. */
static void setup(void)
{
    version = test_postgres_version();
    throwaway_start(&server);
    OWNED_PG PGconn *session = throwaway_connect(&server);
    PQclear(PQexec(session, "SELECT pg_switch_wal()"));
    PQclear(PQexec(session, "CREATE TABLE t AS SELECT generate_series(1, 500000) AS i"));
    PQclear(PQexec(session, "SELECT pg_switch_wal()"));
    must_shell("rm -rf " SPOOL " " FOLDER "; mkdir " SPOOL " " FOLDER "; cd %s/pg_wal;"
               " lz4 -q 000000010000000000000001 " FOLDER "/000000010000000000000001.lz4;"
               " cp 000000010000000000000002 " FOLDER,
               server.data);
}

static void teardown(void)
{
    json_decref(result);
    result = NULL;
    throwaway_stop(&server);
}

static enum status ask(json_t *params, struct error *err)
{
    struct session session = {.run = "r",
                              .node = "c1",
                              .spool = SPOOL,
                              .database = {.owner = "postgres", .version = version}};
    struct method_call call = {
        .session = &session, .params = params, .deadline_ns = deadline_in_ms(20000)};

    json_decref(result);
    result = NULL;
    return direct_call(method_find("archive.scan"), call, &result, err);
}

static json_int_t scan(const char *last)
{
    OWNED_JSON json_t *params = json_pack(
        "{s:s, s:s, s:i, s:s, s:[s], s:i}", "run", "r", "folder", FOLDER, "segment_bytes",
        (int) SEGMENT, "first", "000000010000000000000001", "names", last, "wait_ms", 300);
    struct error err = {0};

    ck_assert_msg(ask(params, &err) == STATUS_OK, "%s", err.message);
    return json_number(result, "wrong", -1);
}

static void expect_problem(const char *words)
{
    char text[4096] = "";
    OWNED_FILE FILE *file = fopen(SPOOL "/archive.jsonl", "re");

    ck_assert_ptr_nonnull(file);
    ck_assert_uint_gt(fread(text, 1, sizeof text - 1, file), 0);
    ck_assert_msg(strstr(text, words) != NULL, "no \"%s\" in: %s", words, text);
}

START_TEST(whole_files_are_whole)
{
    ck_assert_int_eq(scan("000000010000000000000002"), 0);
    ck_assert_int_eq(json_number(result, "segments", 0), 2);
    ck_assert_int_ge(json_number(result, "waited_ms", -1), 0);
    expect_problem("\"lsn\":\"0/2000000\"");
    must_shell("gzip " FOLDER "/000000010000000000000002");
    ck_assert_int_eq(scan("000000010000000000000002"), 0);
    must_shell("gunzip " FOLDER "/000000010000000000000002.gz");
    /* one that never comes is told, whatever another timeline has at its place */
    scan("000000070000000000000002");
    ck_assert_int_eq(json_number(result, "waited_ms", 0), -1);
}
END_TEST

#define SUMMED FOLDER "/000000010000000000000002-0123456789abcdef0123456789abcdef01234567"

START_TEST(an_upload_that_goes_on_is_not_there_yet)
{
    must_shell("mv " FOLDER "/000000010000000000000002 " SUMMED ".pgbackrest.tmp");
    ck_assert_int_eq(scan("000000010000000000000002"), 0);
    ck_assert_int_eq(json_number(result, "waited_ms", 0), -1);
    must_shell("mv " SUMMED ".pgbackrest.tmp " SUMMED);
    ck_assert_int_eq(scan("000000010000000000000002"), 0);
    ck_assert_int_ge(json_number(result, "waited_ms", -1), 0);
}
END_TEST

START_TEST(damaged_ones_are_named)
{
    static const struct {
        const char *damage, *words;
    } cases[] = {
        {": > 000000010000000000000002", "the file has only 0 bytes"},
        {": > 000000010000000000000001.lz4", "could not decompress"},
        {"truncate -s 100000 000000010000000000000001.lz4", "the data is truncated"},
        {"openssl rand 4000 > 000000010000000000000001.lz4", "the file is not in lz4 format"},
        {"truncate -s 8M 000000010000000000000002", "the file has 8388608 of 16777216 bytes"},
        {"printf X | dd of=000000010000000000000002 bs=1 seek=5000000 conv=notrunc", "at 0/24"},
        {"cp 000000010000000000000002 000000010000000000000003", "unexpected WAL address"},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        must_shell("rm -rf /tmp/kept; cp -r " FOLDER " /tmp/kept; cd " FOLDER "; %s",
                   cases[i].damage);
        ck_assert_int_eq(scan("000000010000000000000002"), 1);
        expect_problem(cases[i].words);
        must_shell("rm -rf " FOLDER "; mv /tmp/kept " FOLDER);
    }
}
END_TEST

#define SECOND "000000010000000000000002"

static json_t *params_for(const char *folder, int wait_ms)
{
    return json_pack("{s:s, s:s, s:i, s:s, s:[s, s], s:i}", "run", "r", "folder", folder,
                     "segment_bytes", (int) SEGMENT, "first", "000000010000000000000001", "names",
                     "000000010000000000000001", SECOND, "wait_ms", wait_ms);
}

static void expect_counts(json_t *params, int64_t intact, int64_t damaged, int64_t foreign)
{
    struct error err = {0};

    ck_assert_msg(ask(params, &err) == STATUS_OK, "%s", err.message);
    json_decref(params);
    ck_assert_int_eq(json_number(result, "foreign", -1), foreign);
    ck_assert_int_eq(json_number(result, "wrong", -1), damaged + foreign);
    ck_assert_int_eq(json_number(result, "damaged", -1), damaged);
    ck_assert_int_eq(json_number(result, "intact", -1), intact);
}

START_TEST(what_cannot_be_read_is_neither_missing_nor_damaged)
{
    OWNED_JSON json_t *params = params_for(FOLDER, 0);
    struct error err = {0};

    must_shell("chmod 777 " SPOOL "; cd " FOLDER "; mkdir below; chmod 644 *.lz4; mv " SECOND
               " below");
    setfsuid(65534); /* root would need no permission */
    expect_counts(json_incref(params), 1, 0, 1);
    setfsuid(0);
    must_shell("chmod 700 " FOLDER "/below");
    setfsuid(65534);
    enum status status = ask(params, &err);
    setfsuid(0);
    ck_assert_int_eq(status, STATUS_SYSTEM);
    ck_assert_ptr_nonnull(strstr(err.message, "below/: Permission denied"));
}
END_TEST

START_TEST(a_range_stands_for_its_segments)
{
    OWNED_JSON json_t *params = params_for(FOLDER, 0);

    json_object_set_new(params, "names", json_pack("[s]", "000000010000000000000001-" SECOND));
    expect_counts(json_incref(params), 2, 0, 0);
    ck_assert_int_ge(json_number(result, "waited_ms", -1), 0);
    /* more than a request could name */
    json_object_set_new(params, "names", json_pack("[s]", SECOND "-000000010000060000000000"));
    expect_counts(json_incref(params), 1, 0, 0);
    ck_assert_int_eq(json_number(result, "waited_ms", 0), -1);
    json_object_set_new(params, "names", json_pack("[s]", SECOND "-00000001FFFFFFFF00000000"));
    ck_assert_int_eq(ask(params, &(struct error){0}), STATUS_INVALID);
}
END_TEST

START_TEST(a_file_that_is_being_written_is_read_again)
{
    must_shell("cd " FOLDER "; mv " SECOND " ../whole; head -c 99999 ../whole >" SECOND ";"
               " (sleep 1; cat ../whole >" SECOND ") >/dev/null 2>&1 &");
    expect_counts(params_for(FOLDER, 10000), 2, 0, 0);
}
END_TEST

/* Neither has a magic number. The byte 6 is a complete, empty brotli stream. */
START_TEST(encryption_without_a_magic_number_is_not_damage)
{
    must_shell("cd " FOLDER "; rm *; printf '\\006 and more' >000000010000000000000001.br;"
               " head -c %d /dev/urandom >" SECOND,
               SEGMENT + 600);
    expect_counts(params_for(FOLDER, 300), 0, 0, 2);
}
END_TEST

START_TEST(a_segment_that_the_server_has_differently_is_not_intact)
{
    json_t *params = params_for(FOLDER, 300);

    json_object_set_new(params, "sums", json_pack("{s:i}", SECOND, 1));
    expect_counts(params, 1, 0, 0);
}
END_TEST

static json_t *fetching_with(const char *command)
{
    json_t *params = params_for("/tmp/fetched", 300);

    json_object_set_new(params, "fetch", json_string(command));
    json_object_set_new(params, "missing", json_integer(74));
    return params;
}

#define COPY "lz4 -qdcf " FOLDER "/%f* >%p"

START_TEST(no_child_outlives_the_scan)
{
    must_shell("chmod -R a+rX " FOLDER "; install -m 666 /dev/null /tmp/lock");
    expect_counts(fetching_with("exec 9</tmp/lock; flock -s 9; setsid sh -c 'while :; do mkdir -p"
                                " /tmp/fetched/.wal-g; sleep 0.1; done' >/dev/null 2>&1 & " COPY),
                  2, 0, 0);
    must_shell("flock -n /tmp/lock test ! -e /tmp/fetched");
}
END_TEST

START_TEST(an_object_that_the_archiver_alone_cannot_fetch_is_damaged)
{
    must_shell("chmod -R a+rX " FOLDER);
    expect_counts(fetching_with("set -C; " COPY " || exit 9; [ %f = " SECOND
                                " ] || { echo bad MDC >&2; exit 1; }"),
                  1, 1, 0);
    expect_problem("bad MDC");
}
END_TEST

START_TEST(histories_are_read)
{
    must_shell("printf '1\\t0/3000000\\tno recovery target specified\\n' | lz4 -q > " FOLDER
               "/00000002.history.lz4");
    ck_assert_int_eq(scan("000000010000000000000002"), 0);
    ck_assert_int_eq(json_number(result, "histories", 0), 1);
    expect_problem("\"history\":\"1\\t0/3000000");
}
END_TEST

#define SEALED "/tmp/sealed" /* a repository that only its archiver can read */

static enum status fetch(struct error *err)
{
    static const char command[] = "[ -d " SEALED " ] || exit 3; openssl enc -d -aes-128-cbc -pbkdf2"
                                  " -pass pass:word -in " SEALED "/%f -out %p";
    OWNED_JSON json_t *params = json_pack(
        "{s:s, s:s, s:i, s:s, s:i, s:s, s:[s, s], s:i, s:s}", "run", "r", "folder", "/tmp/fetched",
        "segment_bytes", (int) SEGMENT, "first", "000000010000000000000001", "wait_ms", 300,
        "fetch", command, "names", "000000010000000000000001", "000000010000000000000002",
        "missing", 1, "stranger", "00000002.history");

    return ask(params, err);
}

START_TEST(a_name_is_neither_a_path_nor_a_command)
{
    static const char *const names[] = {"../kept", "0; rm /tmp/kept", ""};

    must_shell("install -o postgres /dev/null /tmp/kept");
    for (size_t i = 0; i < countof(names); i++) {
        struct error err = {0};
        OWNED_JSON json_t *params =
            json_pack("{s:s, s:i, s:s, s:i, s:s, s:s, s:[s]}", "run", "r", "wait_ms", 0, "folder",
                      "/tmp/fetched", "segment_bytes", (int) SEGMENT, "first",
                      "000000010000000000000001", "fetch", "false %f", "names", names[i]);
        enum status status = ask(params, &err);

        ck_assert_int_eq(access("/tmp/kept", F_OK), 0);
        ck_assert_int_eq(status, STATUS_INVALID);
        ck_assert_ptr_nonnull(strstr(err.message, "is not the name of"));
    }
}
END_TEST

START_TEST(what_is_encrypted_comes_through_its_archiver)
{
    struct error err = {0};

    must_shell("rm -rf " SEALED "; mkdir " SEALED "; cd %s/pg_wal; for i in 1 2; do openssl enc"
               " -aes-128-cbc -pbkdf2 -pass pass:word -in 00000001000000000000000$i"
               " -out " SEALED "/00000001000000000000000$i; done; chmod -R a+rX " SEALED,
               server.data);
    ck_assert_msg(fetch(&err) == STATUS_OK, "%s", err.message);
    ck_assert_int_eq(json_number(result, "segments", 0), 2);
    ck_assert_int_eq(json_number(result, "wrong", -1), 0);
    ck_assert_int_ge(json_number(result, "waited_ms", -1), 0);
    expect_problem("\"lsn\":\"0/2000000\"");
    ck_assert_int_eq(json_number(result, "histories", -1), 0);
    ck_assert_int_ne(access("/tmp/fetched", F_OK), 0);
    /* somebody else's timeline: a restore would follow it */
    must_shell("echo 1 | openssl enc -aes-128-cbc -pbkdf2 -pass pass:word -out " SEALED
               "/00000002.history; chmod a+r " SEALED "/*");
    ck_assert_msg(fetch(&err) == STATUS_OK, "%s", err.message);
    ck_assert_int_eq(json_number(result, "histories", -1), 1);
    /* one that does not come is missing; if none comes, nobody knows */
    must_shell("rm " SEALED "/000000010000000000000001");
    ck_assert_msg(fetch(&err) == STATUS_OK, "%s", err.message);
    ck_assert_int_eq(json_number(result, "segments", 0), 1);
    ck_assert_int_eq(json_number(result, "waited_ms", 0), -1);
    must_shell("rm " SEALED "/000000010000000000000002");
    ck_assert_int_eq(fetch(&err), STATUS_NOT_FOUND);
    /* nor if it fails */
    must_shell("rm -r " SEALED);
    ck_assert_int_eq(fetch(&err), STATUS_FAILED);
}
END_TEST

START_TEST(wal_of_an_unknown_version_is_neither_intact_nor_damaged)
{
    OWNED_JSON json_t *params =
        json_pack("{s:s, s:s, s:i, s:s, s:[], s:i}", "run", "r", "folder", FOLDER, "segment_bytes",
                  (int) SEGMENT, "first", "000000010000000000000001", "names", "wait_ms", 0);

    version = PG_NEWEST_FORMAT + 1;
    ck_assert_int_eq(ask(params, &(struct error){0}), STATUS_UNSUPPORTED);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {whole_files_are_whole,
                                  an_upload_that_goes_on_is_not_there_yet,
                                  damaged_ones_are_named,
                                  what_cannot_be_read_is_neither_missing_nor_damaged,
                                  a_range_stands_for_its_segments,
                                  a_file_that_is_being_written_is_read_again,
                                  encryption_without_a_magic_number_is_not_damage,
                                  a_segment_that_the_server_has_differently_is_not_intact,
                                  no_child_outlives_the_scan,
                                  an_object_that_the_archiver_alone_cannot_fetch_is_damaged,
                                  histories_are_read,
                                  wal_of_an_unknown_version_is_neither_intact_nor_damaged,
                                  a_name_is_neither_a_path_nor_a_command,
                                  what_is_encrypted_comes_through_its_archiver};

    return run_suite_unless(throwaway_isolate(), "archive.scan", 60, setup, teardown, tests,
                            countof(tests));
}
