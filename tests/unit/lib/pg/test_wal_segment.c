/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* Files of WAL that a real server wrote: whole ones, and each way of being not. */
#include <check.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/crc32c.h"
#include "lib/base/owned.h"
#include "lib/pg/pg.h"
#include "lib/pg/wal_segment.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

enum { SEGMENT = 16 * 1024 * 1024, PAGE = 8192 };

static struct throwaway server;
static unsigned char *data;
static struct wal_segment segment;

static void say(const char *sql)
{
    OWNED_PG PGconn *session = throwaway_connect(&server);
    struct error err = {0};

    if (pg_query(session, sql, deadline_in_ms(20000), NULL, &err) != STATUS_OK)
        ck_abort_msg("%s", err.message);
}

/* Three files and a part of a fourth: a record over the end of the first, a switch in the third. */
static void setup(void)
{
    throwaway_start(&server);
    say("SELECT pg_switch_wal()");
    say("CREATE TABLE t AS SELECT i, repeat('x', 900) AS x FROM generate_series(1, 30000) AS i");
    say("SELECT pg_switch_wal()");
    data = malloc(SEGMENT);
}

static void teardown(void)
{
    free(data);
    throwaway_stop(&server);
}

static const char *read_file(int number)
{
    static char name[WAL_NAME_SIZE];
    char path[160];

    wal_name(1, (uint64_t) number * SEGMENT, SEGMENT, name);
    snprintf(path, sizeof path, "%s/pg_wal/%s", server.data, name);
    OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
    ck_assert_msg(fd >= 0, "%s", path);
    ck_assert_int_eq(read(fd, data, SEGMENT), SEGMENT);
    return name;
}

static void expect_whole(int number)
{
    struct error err = {0};
    const char *name = read_file(number);

    ck_assert_msg(wal_segment_check(name, data, SEGMENT, &segment, &err) == STATUS_OK, "%s: %s",
                  name, err.message);
    ck_assert_uint_eq(segment.timeline, 1);
    ck_assert_uint_eq(segment.lsn, (uint64_t) number * SEGMENT);
    ck_assert_uint_gt(segment.records, 0);
}

static void expect_broken(const char *name, size_t length, const char *words)
{
    struct error err = {0};

    ck_assert_int_eq(wal_segment_check(name, data, length, &segment, &err), STATUS_FAILED);
    ck_assert_msg(strstr(err.message, words) != NULL, "no \"%s\" in: %s", words, err.message);
}

START_TEST(files_of_a_server_are_whole_and_follow_each_other)
{
    struct wal_segment before;

    expect_whole(2);
    ck_assert(!segment.switched && segment.owed > 0);
    before = segment;
    expect_whole(3);
    ck_assert_uint_eq(segment.carried, before.owed);
    ck_assert_int_eq(wal_segment_follows(&before, &segment, NULL), STATUS_OK);
    ck_assert_int_eq(wal_segment_follows(&segment, &before, NULL), STATUS_FAILED);
    before.owed += 8;
    ck_assert_int_eq(wal_segment_follows(&before, &segment, NULL), STATUS_FAILED);
    expect_whole(1);
    ck_assert(segment.switched && segment.owed == 0);
}
END_TEST

/* Neither file alone can tell. */
START_TEST(a_record_over_two_files_has_its_checksum)
{
    struct wal_segment before;
    struct error err = {0};

    expect_whole(2);
    before = segment;
    const char *name = read_file(3);
    ck_assert_int_eq(wal_segment_check_after(&before, name, data, SEGMENT, &segment, NULL),
                     STATUS_OK);
    data[40] ^= 1;
    ck_assert_int_eq(wal_segment_check(name, data, SEGMENT, &segment, NULL), STATUS_OK);
    ck_assert_int_eq(wal_segment_check_after(&before, name, data, SEGMENT, &segment, &err),
                     STATUS_FAILED);
    ck_assert_msg(strstr(err.message, "continued from the previous segment") != NULL, "%s",
                  err.message);
}
END_TEST

/* Over the headers of pages. */
static size_t advance(size_t at, size_t length)
{
    for (; length > 0; at++, length--)
        if (at % PAGE == 0)
            at += 24;
    return (at + 7) / 8 * 8;
}

static uint32_t number_at(size_t at)
{
    uint32_t number;

    memcpy(&number, data + at, sizeof number);
    return number;
}

/*
 * A server died in the middle of a record, at the end of a page: it goes on at the next one with a
 * record that says so. Made by hand of a page of the middle, with a switch behind it.
 */
START_TEST(a_record_that_a_crash_cut_off_is_no_damage)
{
    const char *name = read_file(2);
    size_t at = advance(40, number_at(16)), before = 0;

    while (at / PAGE < 6 || (at + number_at(at)) / PAGE == at / PAGE) {
        before = at;
        at = advance(at, number_at(at));
    }
    size_t page = (at / PAGE + 1) * PAGE;
    uint64_t lsns[] = {2 * SEGMENT + before, 2 * SEGMENT + page + 24};
    data[page + 2] = 8; /* XLP_FIRST_IS_OVERWRITE_CONTRECORD */
    memset(data + page + 16, 0, SEGMENT - page - 16);
    for (size_t i = 0; i < 2; i++) { /* any record, and a switch */
        unsigned char *record = data + page + 24 + 24 * i;
        uint32_t length = 24;
        memcpy(record, &length, sizeof length);
        memcpy(record + 8, &lsns[i], sizeof lsns[i]);
        record[16] = i == 0 ? 0x10 : 0x40;
        uint32_t crc = crc32c_end(crc32c_add(CRC32C_BEGIN, record, 20));
        memcpy(record + 20, &crc, sizeof crc);
    }
    ck_assert_int_eq(wal_segment_check(name, data, SEGMENT, &segment, NULL), STATUS_OK);
    ck_assert(segment.switched && segment.owed == 0);
    data[page + 2] = 1;
    expect_broken(name, SEGMENT, "the page continues a different record");
}
END_TEST

/* One bit anywhere that counts is found; behind a switch nothing does. */
START_TEST(a_bit_that_flipped_is_found)
{
    const char *name = read_file(2);

    for (size_t at = 100; at < SEGMENT; at += SEGMENT / 50 + 13) {
        data[at] ^= 4;
        ck_assert_msg(wal_segment_check(name, data, SEGMENT, &segment, NULL) == STATUS_FAILED,
                      "not at %zu", at);
        data[at] ^= 4;
    }
    data[5 * PAGE + 8] ^= 1;
    expect_broken(name, SEGMENT, "at 0/200A000: the page has an unexpected WAL address");
}
END_TEST

START_TEST(a_file_that_is_not_what_it_says_is_found)
{
    const char *name = read_file(2);

    expect_broken("000000010000000000000003", SEGMENT, "unexpected WAL address");
    expect_broken("backup_label", SEGMENT, "not a WAL segment name");
    expect_broken(name, SEGMENT - PAGE, "the file has 16769024 of 16777216 bytes");
    expect_broken(name, 0, "the file has only 0 bytes");
    memset(data + SEGMENT / 2, 0, SEGMENT / 2);
    expect_broken(name, SEGMENT, "at 0/2800000: invalid page header");
    /* sizes of the segment and of a page with which headers and records would end beyond the file
     */
    memcpy(data + 32, (const uint32_t[]){48, 24}, 8);
    expect_broken(name, 48, "does not start with a WAL segment header");
    memcpy(data + 32, (const uint32_t[]){43, 43}, 8);
    expect_broken(name, 43, "does not start with a WAL segment header");
    memset(data, 0, SEGMENT);
    expect_broken(name, SEGMENT, "does not start with a WAL segment header");
}
END_TEST

START_TEST(names_are_positions)
{
    uint32_t timeline = 0;
    uint64_t lsn = 0;
    char name[WAL_NAME_SIZE];

    ck_assert(wal_name_parse("0000000A00000012000000FF", SEGMENT, &timeline, &lsn));
    ck_assert_uint_eq(timeline, 10);
    ck_assert_uint_eq(lsn, UINT64_C(0x12FF000000));
    wal_name(timeline, lsn, SEGMENT, name);
    ck_assert_str_eq(name, "0000000A00000012000000FF");
    ck_assert(!wal_name_parse("0000000A0000001200000100", SEGMENT, &timeline, &lsn));
    ck_assert(!wal_name_parse("0000000A.history", SEGMENT, &timeline, &lsn));
    ck_assert(!wal_name_parse("0000000A00000012000000FF.partial", SEGMENT, &timeline, &lsn));
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {files_of_a_server_are_whole_and_follow_each_other,
                                  a_record_that_a_crash_cut_off_is_no_damage,
                                  a_record_over_two_files_has_its_checksum,
                                  a_bit_that_flipped_is_found,
                                  a_file_that_is_not_what_it_says_is_found,
                                  names_are_positions};

    return run_suite_unless(throwaway_isolate(), "files of WAL", 60, setup, teardown, tests,
                            countof(tests));
}
