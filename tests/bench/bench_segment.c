/* SPDX-License-Identifier: MIT */
/*
 * How fast archived WAL is proved whole, on one core: unpacked by lz4, then every page's header and
 * every record's checksum, over and over the same segments of a real server.
 *
 * usage: bench_segment
 */
#include <check.h>
#include <fcntl.h>
#include <lz4frame.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/pg/pg.h"
#include "lib/pg/unpack.h"
#include "lib/pg/wal_segment.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

enum { SEGMENT = 16 * 1024 * 1024, FIRST = 2, LAST = 5, ROUNDS = 20 };

static struct throwaway server;

static double processor_seconds(void)
{
    struct timespec now;

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return (double) now.tv_sec + (double) now.tv_nsec / 1e9;
}

/* Rows as a business writes them, and an index: records of 50 to 8000 bytes. */
static void write_wal(void)
{
    OWNED_PG PGconn *session = throwaway_connect(&server);

    PQclear(PQexec(session, "CREATE TABLE t (i int PRIMARY KEY, x text)"));
    for (int i = 0; i < LAST; i++)
        PQclear(PQexec(session, "INSERT INTO t SELECT i + (SELECT count(*) FROM t), md5(i::text)"
                                " FROM generate_series(1, 100000) AS i"));
}

static void bench_one(int number, double *unpacked_s, double *checked_s)
{
    char name[WAL_NAME_SIZE], path[200], object[WAL_NAME_SIZE + 4];
    struct wal_segment segment;
    struct error err = {0};
    size_t room = LZ4F_compressFrameBound(SEGMENT, NULL), length = 0;
    OWNED_MEMORY unsigned char *data = malloc(SEGMENT), *packed = malloc(room);

    wal_name(1, (uint64_t) number * SEGMENT, SEGMENT, name);
    snprintf(path, sizeof path, "%s/pg_wal/%s", server.data, name);
    snprintf(object, sizeof object, "%s.lz4", name);
    OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
    ck_assert_int_eq(read(fd, data, SEGMENT), SEGMENT);
    size_t size = LZ4F_compressFrame(packed, room, data, SEGMENT, NULL);
    ck_assert(!LZ4F_isError(size));
    for (int i = 0; i < ROUNDS; i++) {
        double begun = processor_seconds();
        ck_assert_int_eq(unpack(object, packed, size, data, SEGMENT, &length, &err), STATUS_OK);
        double between = processor_seconds();
        ck_assert_msg(wal_segment_check(name, data, length, &segment, &err) == STATUS_OK, "%s",
                      err.message);
        *unpacked_s += between - begun;
        *checked_s += processor_seconds() - between;
    }
}

START_TEST(bench_segments)
{
    double mb = (double) (LAST - FIRST + 1) * ROUNDS * SEGMENT / 1e6;
    double unpacked_s = 0, checked_s = 0;

    throwaway_start(&server);
    write_wal();
    for (int number = FIRST; number <= LAST; number++)
        bench_one(number, &unpacked_s, &checked_s);
    throwaway_stop(&server);
    printf("segments unpacked %5.0f MB/s, proved %5.0f MB/s, both %5.0f MB/s a core\n",
           mb / unpacked_s, mb / checked_s, mb / (unpacked_s + checked_s));
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {bench_segments};

    return run_suite_unless(throwaway_isolate(), "segments", 300, NULL, NULL, tests, 1);
}
