/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* A file that cannot be examined is not taken for an absent one. */
#include <errno.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/stat.h>

#include "agents/postgres/copy/pending_wal.h"
#include "agents/postgres/postgres_files.h"
#include "lib/protocol/kept_copy.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

#define DATA "/tmp/home/data"

static struct arena *arena;
static const char *failing;
static const struct session session = {
    .run = "r",
    .node = "n1",
    .spool = "/tmp/home",
    .database = {.data = DATA, .bin = "/nonexistent", .owner = "postgres"}};

static void setup(void)
{
    arena = arena_new();
    failing = NULL;
    must_shell("rm -rf /tmp/home; install -d -o postgres /tmp/home " DATA);
}

static void teardown(void)
{
    arena_free(arena);
}

START_TEST(a_copy_counts_as_complete)
{
    must_shell("mkdir -m 700 " DATA KEPT_COPY_SUFFIX);
    ck_assert(!kept_copy_is_at(DATA KEPT_COPY_SUFFIX));
    setfsuid(65534); /* root would need no permission */
    bool is_there = kept_copy_is_at(DATA KEPT_COPY_SUFFIX);
    setfsuid(0);
    ck_assert(is_there);
}
END_TEST

/* The disk fails between the listing of archive_status and the look at the segment. */
int lstat(const char *restrict path, struct stat *restrict info)
{
    if (failing != NULL && strcmp(path, failing) == 0) {
        errno = EIO;
        return -1;
    }
    return fstatat(AT_FDCWD, path, info, AT_SYMLINK_NOFOLLOW);
}

START_TEST(a_segment_still_waits_for_the_archiver)
{
    struct pending_wal left = {0};
    struct error err = {0};

    must_shell("cd " DATA
               "; mkdir -p pg_wal/archive_status; touch pg_wal/1 pg_wal/archive_status/1.ready");
    failing = DATA "/pg_wal/1";
    ck_assert_int_eq(
        pending_wal_save(arena, &session, (struct wal_push){0}, INT64_MAX, &left, &err), STATUS_OK);
    ck_assert_int_eq(left.left, 1);
    must_shell("test -e %s/1", left.kept_in);
}
END_TEST

START_TEST(the_settings_of_a_standby_are_not_replaced)
{
    struct error err = {0};

    must_shell("ln -s postgresql.auto.conf " DATA "/postgresql.auto.conf");
    ck_assert_int_eq(postgres_files_make_standby(arena, &session, "host=n2", INT64_MAX, &err),
                     STATUS_SYSTEM);
    must_shell("test -L " DATA "/postgresql.auto.conf");
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {a_copy_counts_as_complete, a_segment_still_waits_for_the_archiver,
                                  the_settings_of_a_standby_are_not_replaced};

    return run_suite_unless(throwaway_isolate(), "unreadable", 60, setup, teardown, tests,
                            countof(tests));
}
